/* What a container finds in its environment, and why it may not start for want of it. */
#include "kubelet_fixture.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/pod/environment.h"
#include "kube/node/kubelet/pod/service_variables.h"
#include "kube_expect.h"

static const char config_maps[] =
    "{'app':{'data':{'COLOR':'red','size.max':'10','2fa':'on','path':'$(HOME)'}},"
    " 'other':{'data':{'COLOR':'blue','EMPTY':''}},"
    " 'bytes':{'binaryData':{'x':'AAE='}}}";
static const char secrets[] = "{'login':{'data':{'USER':'YWRh','PASS':'cyRlY3JldA==','NONE':''}},"
                              " 'broken':{'data':{'X':'!!'}}}";
static const char services[] =
    "[{'metadata':{'name':'web-app','namespace':'shop'},'spec':{'clusterIP':'10.0.0.7','ports':["
    "   {'name':'http-main','port':80},{'name':'dns','port':53,'protocol':'UDP'}]}},"
    " {'metadata':{'name':'db','namespace':'shop'},'spec':{'clusterIP':'None','ports':[{'port':1}]}"
    "},"
    " {'metadata':{'name':'far','namespace':'else'},'spec':{'clusterIP':'10.0.0.8','ports':[{'port'"
    ":1}]}},"
    " {'metadata':{'name':'alias','namespace':'shop'},'spec':{'externalName':'example.com'}},"
    " {'metadata':{'name':'kubernetes','namespace':'own'},'spec':{'clusterIP':'10.0.0.9','ports':["
    "   {'port':1}]}},"
    " {'metadata':{'name':'kubernetes','namespace':'default'},'spec':{'clusterIP':'10.0.0.1','"
    "ports':["
    "   {'name':'https','port':443,'protocol':'TCP'}]}}]";

#define SERVER "KUBERNETES_SERVICE_HOST=10.0.0.1\n" SERVER_WITHOUT_HOST
#define SERVER_WITHOUT_HOST                                                                        \
    "KUBERNETES_SERVICE_PORT=443\n"                                                                \
    "KUBERNETES_SERVICE_PORT_HTTPS=443\nKUBERNETES_PORT=tcp://10.0.0.1:443\n"                      \
    "KUBERNETES_PORT_443_TCP=tcp://10.0.0.1:443\nKUBERNETES_PORT_443_TCP_PROTO=tcp\n"              \
    "KUBERNETES_PORT_443_TCP_PORT=443\nKUBERNETES_PORT_443_TCP_ADDR=10.0.0.1\n"
#define WEB                                                                                        \
    "WEB_APP_SERVICE_HOST=10.0.0.7\nWEB_APP_SERVICE_PORT=80\n"                                     \
    "WEB_APP_SERVICE_PORT_HTTP_MAIN=80\nWEB_APP_SERVICE_PORT_DNS=53\n"                             \
    "WEB_APP_PORT=tcp://10.0.0.7:80\nWEB_APP_PORT_80_TCP=tcp://10.0.0.7:80\n"                      \
    "WEB_APP_PORT_80_TCP_PROTO=tcp\nWEB_APP_PORT_80_TCP_PORT=80\n"                                 \
    "WEB_APP_PORT_80_TCP_ADDR=10.0.0.7\nWEB_APP_PORT_53_UDP=udp://10.0.0.7:53\n"                   \
    "WEB_APP_PORT_53_UDP_PROTO=udp\nWEB_APP_PORT_53_UDP_PORT=53\n"                                 \
    "WEB_APP_PORT_53_UDP_ADDR=10.0.0.7\n"

static const char pod_start[] =
    "{'metadata':{'name':'p','namespace':'shop','uid':'u-1','labels':{'b':'2','a':'x y\\n'},"
    "  'annotations':{'Team/Owner':'ada'}},"
    " 'spec':{'nodeName':'n1','serviceAccountName':'robot','enableServiceLinks':false,"
    "  'initContainers':[{'name':'first','resources':{'limits':{'cpu':'250m'}}}],"
    "  'containers':[{'name':'side','resources':{'requests':{'memory':'100Mi'}}},"
    "   {'name':'c','resources':{'requests':{'cpu':'1500m','memory':'1000'},"
    "    'limits':{'memory':'1Gi','hugepages-2Mi':'4Mi'}},";

/* A container of the pod above from the rest of its text; its environment as lines, or the error.
 */
struct world {
    struct kubelet_objects objects;
    bool with_services;
    yyjson_mut_doc *services;
    yyjson_mut_doc *allocatable;
    struct arena arena;
    struct buf text; /* what came out */
    struct buf why;
};

static void world_init(struct world *w)
{
    *w = (struct world){0};
    w->objects.doc[KUBELET_CONFIG_MAP] = doc_of(config_maps);
    w->objects.doc[KUBELET_SECRET] = doc_of(secrets);
    w->services = doc_of(services);
    w->allocatable = doc_of("{'cpu':'4','memory':'8Gi','ephemeral-storage':'10G'}");
}

static void world_fini(struct world *w)
{
    free_objects(&w->objects);
    yyjson_mut_doc_free(w->services);
    yyjson_mut_doc_free(w->allocatable);
    arena_fini(&w->arena);
    buf_fini(&w->text);
    buf_fini(&w->why);
}

static yyjson_mut_doc *pod_of(const char *container)
{
    BUF(text);
    yyjson_mut_doc *doc;

    buf_printf(&text, "%s%s}]}}", pod_start, container);
    buf_append_u8(&text, '\0');
    doc = doc_of((const char *)text.data);
    return doc;
}

static const struct kvs_view pod_ips[] = {{"10.1.0.5", 8}, {"fd00::5", 7}};
static const struct kvs_view host_ips[] = {{"192.168.1.2", 11}, {"fd01::2", 7}};

static struct kubelet_pod seen(struct world *w, yyjson_mut_val *pod)
{
    return (struct kubelet_pod){
        .pod = pod,
        .allocatable = yyjson_mut_doc_get_root(w->allocatable),
        .pod_ips = pod_ips,
        .n_pod_ips = ARRAY_LEN(pod_ips),
        .host_ips = host_ips,
        .n_host_ips = ARRAY_LEN(host_ips),
    };
}

static int run(struct world *w, yyjson_mut_val *pod, struct kubelet_environment *ret_environment)
{
    const struct kubelet_pod as_seen = seen(w, pod);
    yyjson_mut_val *list = yyjson_mut_doc_get_root(w->services);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *all[8];
    struct kubelet_environment_needs needs = {
        .pod = &as_seen,
        .container =
            yyjson_mut_arr_get_last(kube_json_get(kube_json_get(pod, "spec"), "containers")),
        .services = all,
        .objects = {find_object, &w->objects},
    };

    while (w->with_services && yyjson_mut_arr_iter_has_next(&it)) {
        all[needs.n_services++] = yyjson_mut_arr_iter_next(&it);
    }
    return kubelet_environment(&needs, &w->arena, ret_environment, &w->why);
}

static void print_variables(struct buf *to, const struct kubelet_environment *environment)
{
    for (size_t i = 0; i < environment->variables.n; i++) {
        buf_append_view(to, environment->variables.items[i].name);
        buf_append_u8(to, '=');
        buf_append_view(to, environment->variables.items[i].value);
        buf_append_u8(to, '\n');
    }
    for (const struct kubelet_warning *w = environment->warnings.first; w != NULL; w = w->next) {
        assert_string_equal(w->reason, "InvalidEnvironmentVariableNames");
        buf_append_view(to, w->message);
        buf_append_u8(to, '\n');
    }
}

static void assert_environment(struct world *w, const char *container, const char *expected)
{
    DOC(pod) = pod_of(container);
    struct kubelet_environment environment;

    print_message("%s\n", container);
    assert_int_equal(run(w, yyjson_mut_doc_get_root(pod), &environment), 0);
    print_variables(&w->text, &environment);
    assert_text(&w->text, expected);
    arena_reset(&w->arena);
}

/* --- what comes out --------------------------------------------------------------------------- */

#define FIELD(path)  "'env':[{'name':'X','valueFrom':{'fieldRef':{'fieldPath':" path "}}}]"
#define AMOUNT(what) "'env':[{'name':'X','valueFrom':{'resourceFieldRef':{" what "}}}]"
#define KEY(what)    "'env':[{'name':'X','valueFrom':{" what "}}]"

TEST(environments)
{
    static const struct {
        const char *container;
        const char *expected;
    } cases[] = {
        {"'env':[]", ""},
        {"'env':[{'name':'A','value':'1'},{'name':'B'},{'name':'C','value':''}]", "A=1\nB=\nC=\n"},
        /* the last value wins, the first place stays */
        {"'env':[{'name':'A','value':'1'},{'name':'B','value':'2'},{'name':'A','value':'3'}]",
         "A=3\nB=2\n"},
        /* references see what stands above them */
        {"'env':[{'name':'B','value':'$(A)'},{'name':'A','value':'1'},{'name':'C','value':'$(A)'}]",
         "B=$(A)\nA=1\nC=1\n"},
        {"'env':[{'name':'A','value':'1'},{'name':'A','value':'$(A)$(A)'}]", "A=11\n"},
        {"'env':[{'name':'A','value':'$$(A) $(A $A $'}]", "A=$(A) $(A $A $\n"},
        /* envFrom, in order, below env; values of configMaps are not expanded */
        {"'envFrom':[{'configMapRef':{'name':'app'}}]",
         "COLOR=red\nsize.max=10\n2fa=on\npath=$(HOME)\n"},
        {"'envFrom':[{'configMapRef':{'name':'app'}},{'configMapRef':{'name':'other'}}]",
         "COLOR=blue\nsize.max=10\n2fa=on\npath=$(HOME)\nEMPTY=\n"},
        {"'envFrom':[{'configMapRef':{'name':'other'}}],'env':[{'name':'COLOR','value':'not "
         "$(COLOR)'}]",
         "COLOR=not blue\nEMPTY=\n"},
        {"'envFrom':[{'prefix':'P_','configMapRef':{'name':'other'}}]", "P_COLOR=blue\nP_EMPTY=\n"},
        {"'envFrom':[{'prefix':'P_','secretRef':{'name':'login'}}]",
         "P_USER=ada\nP_PASS=s$ecret\nP_NONE=\n"},
        {"'envFrom':[{'configMapRef':{'name':'bytes'}}]", ""},
        {"'envFrom':[{'configMapRef':{'name':'gone','optional':true}}]", ""},
        {"'envFrom':[{'secretRef':{'name':'gone','optional':true}}]", ""},
        {"'envFrom':[{'prefix':'a=','configMapRef':{'name':'other'}}]",
         "Keys [a=COLOR, a=EMPTY] from the EnvFrom configMap shop/other were skipped since they "
         "are "
         "considered invalid environment variable names.\n"},
        {"'envFrom':[{'prefix':'=','secretRef':{'name':'login'}}],'env':[{'name':'A','value':'1'}]",
         "A=1\nKeys [=NONE, =PASS, =USER] from the EnvFrom secret shop/login were skipped since "
         "they "
         "are considered invalid environment variable names.\n"},
        /* keys */
        {KEY("'configMapKeyRef':{'name':'app','key':'COLOR'}"), "X=red\n"},
        {KEY("'configMapKeyRef':{'name':'other','key':'EMPTY'}"), "X=\n"},
        {KEY("'configMapKeyRef':{'name':'app','key':'no','optional':true}"), ""},
        {KEY("'configMapKeyRef':{'name':'gone','key':'no','optional':true}"), ""},
        {KEY("'configMapKeyRef':{'name':'bytes','key':'x','optional':true}"), ""},
        {KEY("'secretKeyRef':{'name':'login','key':'PASS'}"), "X=s$ecret\n"},
        {KEY("'secretKeyRef':{'name':'login','key':'NONE'}"), "X=\n"},
        {KEY("'secretKeyRef':{'name':'login','key':'no','optional':true}"), ""},
        /* a variable that is left out does not hide that of envFrom */
        {"'envFrom':[{'prefix':'X','configMapRef':{'name':'other'}}],"
         "'env':[{'name':'XCOLOR','valueFrom':{'configMapKeyRef':{'name':'a','key':'b','optional':"
         "true}}}]",
         "XCOLOR=blue\nXEMPTY=\n"},
        {FIELD("'metadata.name'"), "X=p\n"},
        {FIELD("'spec.nodeName','apiVersion':'v1'"), "X=n1\n"},
        /* amounts, rounded up */
        {AMOUNT("'resource':'requests.cpu'"), "X=2\n"},
        {AMOUNT("'resource':'requests.cpu','divisor':'0'"), "X=2\n"},
        {AMOUNT("'resource':'requests.cpu','divisor':'1m'"), "X=1500\n"},
        {AMOUNT("'resource':'requests.memory'"), "X=1000\n"},
        {AMOUNT("'resource':'requests.memory','divisor':'1Ki'"), "X=1\n"},
        {AMOUNT("'resource':'limits.memory','divisor':'1Mi'"), "X=1024\n"},
        {AMOUNT("'resource':'limits.memory','divisor':'1G'"), "X=2\n"},
        /* the node stands in for limits, not for requests */
        {AMOUNT("'resource':'limits.cpu'"), "X=4\n"},
        {AMOUNT("'resource':'limits.ephemeral-storage','divisor':'1M'"), "X=10000\n"},
        {AMOUNT("'resource':'requests.ephemeral-storage'"), "X=0\n"},
        {AMOUNT("'resource':'limits.hugepages-2Mi'"), "X=4194304\n"},
        {AMOUNT("'resource':'requests.hugepages-2Mi'"), "X=0\n"},
        {AMOUNT("'resource':'limits.hugepages-1Gi'"), "X=0\n"},
        {AMOUNT("'resource':'requests.memory','containerName':'side','divisor':'1Mi'"), "X=100\n"},
        {AMOUNT("'resource':'limits.memory','containerName':'side','divisor':'1Gi'"), "X=8\n"},
        {AMOUNT("'resource':'limits.cpu','containerName':'first','divisor':'1m'"), "X=250\n"},
    };
    struct world w;

    world_init(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_environment(&w, cases[i].container, cases[i].expected);
    }
    world_fini(&w);
}

/* The API server is known without links, services stand last, and the container's own win. */
TEST(with_services)
{
    static const struct {
        const char *container;
        const char *expected;
    } cases[] = {
        {"'env':[]", SERVER},
        {"'env':[{'name':'A','value':'$(KUBERNETES_SERVICE_HOST)'}]", "A=10.0.0.1\n" SERVER},
        {"'env':[{'name':'A','value':'$(WEB_APP_SERVICE_HOST)'}]",
         "A=$(WEB_APP_SERVICE_HOST)\n" SERVER},
        {"'env':[{'name':'KUBERNETES_SERVICE_HOST','value':'my.$(KUBERNETES_SERVICE_HOST)'}]",
         "KUBERNETES_SERVICE_HOST=my.10.0.0.1\n" SERVER_WITHOUT_HOST},
    };
    struct world w;

    world_init(&w);
    w.with_services = true;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_environment(&w, cases[i].container, cases[i].expected);
    }
    world_fini(&w);
}

/* Paths stand here as they are: they have quotes of their own. */
TEST(fields)
{
    static const struct {
        const char *path;
        const char *value; /* NULL: refused */
        const char *why;
    } cases[] = {
        {"metadata.name", "p", NULL},
        {"metadata.namespace", "shop", NULL},
        {"metadata.uid", "u-1", NULL},
        {"metadata.labels", "a=\"x y\\n\"\nb=\"2\"", NULL},
        {"metadata.annotations", "Team/Owner=\"ada\"", NULL},
        {"metadata.labels['b']", "2", NULL},
        {"metadata.labels['none']", "", NULL},
        {"metadata.annotations['Team/Owner']", "ada", NULL},
        {"spec.nodeName", "n1", NULL},
        {"spec.host", "n1", NULL},
        {"spec.serviceAccountName", "robot", NULL},
        {"status.podIP", "10.1.0.5", NULL},
        {"status.podIPs", "10.1.0.5,fd00::5", NULL},
        {"status.hostIP", "192.168.1.2", NULL},
        {"status.hostIPs", "192.168.1.2,fd01::2", NULL},
        {"spec.restartPolicy", NULL, "unsupported fieldPath: spec.restartPolicy"},
        {"metadata.", NULL, "unsupported fieldPath: metadata."},
        {"", NULL, "unsupported fieldPath: "},
        {"metadata.labels['b'", NULL, "unsupported fieldPath: metadata.labels['b'"},
        {"metadata.name['b']", NULL, "field label does not support subscript: metadata.name['b']"},
        {"metadata.labels['']", "", NULL},
    };
    struct world w;
    DOC(pod) = pod_of("'env':[]");
    struct kubelet_pod as_seen;

    world_init(&w);
    as_seen = seen(&w, yyjson_mut_doc_get_root(pod));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_val *reference = yyjson_mut_obj(pod);
        struct kvs_view value = {0};
        int err;

        print_message("%s\n", cases[i].path);
        assert_true(yyjson_mut_obj_add_str(pod, reference, "fieldPath", cases[i].path));
        err = kubelet_downward_field(&as_seen, reference, &w.arena, &value, &w.why);
        assert_int_equal(err, cases[i].value != NULL ? 0 : KVS_E_INVALID);
        buf_append_view(&w.text, value);
        assert_text(&w.text, cases[i].value != NULL ? cases[i].value : "");
        assert_text(&w.why, cases[i].why != NULL ? cases[i].why : "");
    }
    world_fini(&w);
}

/* A pod has no address before its sandbox; one in the node's network has the node's. */
TEST(addresses)
{
    static const struct {
        const char *pod;
        const char *path;
        size_t n_host_ips;
        const char *value;
    } cases[] = {
        {"{'spec':{}}", "status.podIP", 2, ""},
        {"{'spec':{}}", "status.podIPs", 2, ""},
        {"{'spec':{'hostNetwork':true}}", "status.podIP", 2, "192.168.1.2"},
        {"{'spec':{'hostNetwork':true}}", "status.podIPs", 2, "192.168.1.2,fd01::2"},
        {"{'spec':{}}", "status.hostIP", 0, NULL},
    };
    struct world w;

    world_init(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(pod) = doc_of(cases[i].pod);
        yyjson_mut_val *reference = yyjson_mut_obj(pod);
        struct kubelet_pod as_seen = {.pod = yyjson_mut_doc_get_root(pod),
                                      .host_ips = host_ips,
                                      .n_host_ips = cases[i].n_host_ips};
        struct kvs_view value = {0};
        int err;

        assert_true(yyjson_mut_obj_add_str(pod, reference, "fieldPath", cases[i].path));
        err = kubelet_downward_field(&as_seen, reference, &w.arena, &value, &w.why);
        assert_int_equal(err, cases[i].value != NULL ? 0 : KVS_E_INVALID);
        buf_append_view(&w.text, value);
        assert_text(&w.text, cases[i].value != NULL ? cases[i].value : "");
        assert_text(&w.why, err == 0 ? "" : "host IP unknown; known addresses: []");
    }
    world_fini(&w);
}

TEST(refused)
{
    static const struct {
        const char *container;
        const char *why;
    } cases[] = {
        {"'envFrom':[{'configMapRef':{'name':'gone'}}]", "configmap \"gone\" not found"},
        {"'envFrom':[{'secretRef':{'name':'gone'}}]", "secret \"gone\" not found"},
        {"'envFrom':[{'secretRef':{'name':'unread','optional':true}}]",
         "timed out waiting for the condition"},
        {"'envFrom':[{'secretRef':{'name':'broken'}}]", "illegal base64 data at input byte 0"},
        {KEY("'configMapKeyRef':{'name':'gone','key':'a'}"), "configmap \"gone\" not found"},
        {KEY("'secretKeyRef':{'name':'gone','key':'a'}"), "secret \"gone\" not found"},
        {KEY("'configMapKeyRef':{'name':'app','key':'a'}"),
         "couldn't find key a in ConfigMap shop/app"},
        {KEY("'secretKeyRef':{'name':'login','key':'a'}"),
         "couldn't find key a in Secret shop/login"},
        {FIELD("'metadata.name','apiVersion':'v2'"), "unsupported pod version: v2"},
        {AMOUNT("'resource':'limits.gpu'"), "unsupported container resource : limits.gpu"},
        {AMOUNT("'resource':'cpu'"), "unsupported container resource : cpu"},
        {AMOUNT("'resource':'limits.cpu','containerName':'z'"), "container z not found"},
    };
    struct world w;

    world_init(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(pod) = pod_of(cases[i].container);
        struct kubelet_environment environment;

        print_message("%s\n", cases[i].container);
        assert_int_not_equal(run(&w, yyjson_mut_doc_get_root(pod), &environment), 0);
        assert_text(&w.why, cases[i].why);
        arena_reset(&w.arena);
    }
    world_fini(&w);
}

/* --- services --------------------------------------------------------------------------------- */

TEST(services_of_the_namespace)
{
    static const struct {
        const char *space;
        bool links;
        const char *expected;
    } cases[] = {
        {"shop", true, WEB SERVER}, {"shop", false, SERVER}, {"default", true, SERVER},
        {"default", false, SERVER}, {"empty", true, SERVER},
    };
    DOC(doc) = doc_of(services);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(yyjson_mut_doc_get_root(doc));
    yyjson_mut_val *all[8];
    size_t n = 0;

    while (yyjson_mut_arr_iter_has_next(&it)) {
        all[n++] = yyjson_mut_arr_iter_next(&it);
    }
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        ARENA(arena);
        struct kubelet_environment environment = {0};
        BUF(text);

        environment.variables = kubelet_variables_make(&arena);
        kubelet_service_variables(&environment.variables, all, n, view_str(cases[i].space),
                                  cases[i].links);
        print_variables(&text, &environment);
        assert_text(&text, cases[i].expected);
    }
}

TEST(services_of_six)
{
    DOC(doc) = doc_of("{'metadata':{'name':'six','namespace':'n'},'spec':"
                      "{'clusterIP':'fd00::1','ports':[{'port':80,'protocol':'SCTP'}]}}");
    yyjson_mut_val *service = yyjson_mut_doc_get_root(doc);
    ARENA(arena);
    struct kubelet_environment environment = {0};
    BUF(text);

    environment.variables = kubelet_variables_make(&arena);
    kubelet_service_variables(&environment.variables, &service, 1, view_str("n"), true);
    print_variables(&text, &environment);
    assert_text(&text,
                "SIX_SERVICE_HOST=fd00::1\nSIX_SERVICE_PORT=80\nSIX_PORT=sctp://[fd00::1]:80\n"
                "SIX_PORT_80_SCTP=sctp://[fd00::1]:80\nSIX_PORT_80_SCTP_PROTO=sctp\n"
                "SIX_PORT_80_SCTP_PORT=80\nSIX_PORT_80_SCTP_ADDR=fd00::1\n");
}

/* --- words and paths -------------------------------------------------------------------------- */

TEST(words)
{
    static const struct {
        const char *container;
        const char *expected; /* words with | behind each */
    } cases[] = {
        {"{}", ""},
        {"{'args':[]}", ""},
        {"{'args':['','a b']}", "|a b|"},
        {"{'args':['$\u00a3$(USER)']}", "$\u00a3ada|"},
        {"{'args':['--user=$(USER)','$(NONE)','$$(USER)','$(EMPTY)']}",
         "--user=ada|$(NONE)|$(USER)||"},
        {"{'args':['$()','$','$$','a$','$(USER','$(USER)$(USER)','$x$(USER)']}",
         "$()|$|$|a$|$(USER|adaada|$xada|"},
        {"{'args':['$$$(USER)','$$$$(USER)','$($(USER))','$(USER))']}",
         "$ada|$$(USER)|$($(USER))|ada)|"},
    };
    ARENA(arena);
    struct kubelet_variables variables;
    BUF(text);
    BUF(why);

    variables = kubelet_variables_make(&arena);
    kubelet_variables_set(&variables, view_str("USER"), view_str("ada"));
    kubelet_variables_set(&variables, view_str("EMPTY"), view_str(""));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].container);
        struct kubelet_words found;

        assert_int_equal(
            kubelet_words(yyjson_mut_doc_get_root(doc), "args", &variables, &arena, &found, &why),
            0);
        for (size_t k = 0; k < found.n; k++) {
            buf_append_view(&text, found.items[k]);
            buf_append_u8(&text, '|');
        }
        assert_text(&text, cases[i].expected);
    }
}

TEST(paths)
{
    static const struct {
        const char *path;
        const char *expected; /* NULL: refused */
        const char *why;
    } cases[] = {
        {"", "", ""},
        {"logs", "logs", ""},
        {"logs/$(USER)", "logs/ada", ""},
        {"$$(USER)", "$(USER)", ""},
        {"$(USER)/$(EMPTY)", NULL, "missing value for EMPTY"},
        {"$(Z)$(USER)$(B)$(Z)", NULL, "missing value for B, Z"},
    };
    ARENA(arena);
    struct kubelet_variables variables;
    BUF(text);
    BUF(why);

    variables = kubelet_variables_make(&arena);
    kubelet_variables_set(&variables, view_str("USER"), view_str("ada"));
    kubelet_variables_set(&variables, view_str("EMPTY"), view_str(""));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view path = {0};
        int err = kubelet_expand_path(&arena, view_str(cases[i].path), &variables, &path, &why);

        assert_int_equal(err, cases[i].expected != NULL ? 0 : KVS_E_INVALID);
        buf_append_view(&text, path);
        assert_text(&text, cases[i].expected != NULL ? cases[i].expected : "");
        assert_text(&why, cases[i].why);
    }
}

/* --- size and memory -------------------------------------------------------------------------- */

/* Thirty variables of which each is the last one twice. */
TEST(values_do_not_explode)
{
    struct world w;
    BUF(text);
    DOC(pod) = NULL;
    struct kubelet_environment environment;

    world_init(&w);
    buf_append_str(&text, "'env':[{'name':'A0','value':'0123456789'}");
    for (int i = 1; i < 30; i++) {
        buf_printf(&text, ",{'name':'A%d','value':'$(A%d)$(A%d)'}", i, i - 1, i - 1);
    }
    buf_append(&text, "]", 2);
    pod = pod_of((const char *)text.data);
    assert_int_equal(run(&w, yyjson_mut_doc_get_root(pod), &environment), KVS_E_TOO_LONG);
    assert_text(&w.why, "variables expand to more than 8388608 bytes");
    world_fini(&w);
}

TEST(many_variables_keep_their_order)
{
    ARENA(arena);
    struct kubelet_variables v;

    v = kubelet_variables_make(&arena);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 10000; i++) {
            char *name = arena_alloc(&arena, 16);

            (void)snprintf(name, 16, "V%d", i);
            kubelet_variables_set(&v, view_str(name), view_str(round == 0 ? "" : name));
        }
    }
    assert_int_equal(v.n, 10000);
    for (int i = 0; i < 10000; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "V%d", i);
        assert_true(view_equal_str(v.items[i].name, name));
        assert_true(view_equal_str(kubelet_variables_get(&v, view_str(name))->value, name));
    }
    assert_null(kubelet_variables_get(&v, view_str("V10000")));
}
