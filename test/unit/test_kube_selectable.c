/* Field selectors: what each kind can be selected by, in which version, and what that finds. */

#include "kube/storage/registry/filter.h"
#include "kube_json_text.h"

struct selection {
    const char *group;
    const char *version;
    const char *plural;
    const char *selector;
    bool matches;
    const char *refusal; /* NULL: it is taken */
};

static const struct kube_resource *resource_of(const struct selection *s)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(s->group), view_str(s->version), view_str(s->plural));

    assert_non_null(r);
    return r;
}

static void check_selection(const struct selection *s, const char *object)
{
    struct kube_route route = {.resource = resource_of(s)};
    struct kube_query query = {.field_selector = view_str(s->selector)};
    struct buf text = text_of(object);
    struct kube_status status;
    struct kube_filter filter;
    struct kube_item *item;
    int err;

    kube_status_init(&status);
    err = kube_filter_parse(&route, &query, NULL, &filter, &status);
    assert_int_equal(err, s->refusal == NULL ? 0 : KVS_E_INVALID);
    if (err != 0) {
        buf_append_u8(&status.message, 0);
        assert_string_equal((const char *)status.message.data, s->refusal);
    } else {
        assert_int_equal(
            kube_item_new(route.resource, VIEW_LITERAL("default/x"), buf_view(&text), 7, &item), 0);
        if (kube_filter_matches(&filter, item) != s->matches) {
            fail_msg("%s %s", s->plural, s->selector);
        }
        kube_item_unref(item);
        kube_filter_fini(&filter);
    }
    kube_status_fini(&status);
    buf_fini(&text);
}

static void run(const struct selection *selections, size_t n, const char *object)
{
    for (size_t i = 0; i < n; i++) {
        check_selection(&selections[i], object);
    }
}

#define UNSUPPORTED "field label not supported: "
#define ONLY_NAMES  " is not a known field selector: only \"metadata.name\", \"metadata.namespace\""

TEST(test_events)
{
    static const char event[] =
        "{'metadata':{'name':'x','namespace':'default'},'involvedObject':{'kind':'Pod','namespace':"
        "'default','name':'p','uid':'u','apiVersion':'v1','resourceVersion':'5','fieldPath':'spec'}"
        ",'reason':'Started','type':'Normal','source':{'component':'kubelet','host':'n'},"
        "'reportingComponent':'node'}";
    static const char new_event[] =
        "{'metadata':{'name':'x','namespace':'default'},'involvedObject':{},'source':{},"
        "'reportingComponent':'scheduler'}";
    static const struct selection old_names[] = {
        {"", "v1", "events", "involvedObject.kind=Pod,involvedObject.name=p", true, NULL},
        {"", "v1", "events", "involvedObject.uid=u,involvedObject.namespace=default", true, NULL},
        {"", "v1", "events", "involvedObject.apiVersion=v1,involvedObject.fieldPath=spec", true,
         NULL},
        {"", "v1", "events", "involvedObject.resourceVersion=6", false, NULL},
        {"", "v1", "events", "source=kubelet,reportingComponent=node", true, NULL},
        {"", "v1", "events", "source=node", false, NULL},
        {"", "v1", "events", "reason=Started,type!=Warning", true, NULL},
        {"", "v1", "events", "regarding.kind=Pod", false, UNSUPPORTED "regarding.kind"},
        {"", "v1", "events", "source.component=x", false, UNSUPPORTED "source.component"},
    };
    static const struct selection new_names[] = {
        {"events.k8s.io", "v1", "events", "regarding.kind=Pod,regarding.name=p", true, NULL},
        {"events.k8s.io", "v1", "events", "regarding.uid=u,regarding.namespace=default", true,
         NULL},
        {"events.k8s.io", "v1", "events", "regarding.apiVersion=v1,regarding.fieldPath=spec", true,
         NULL},
        {"events.k8s.io", "v1", "events", "regarding.resourceVersion=5", true, NULL},
        {"events.k8s.io", "v1", "events", "reportingController=node,reason=Started", true, NULL},
        {"events.k8s.io", "v1", "events", "reportingController=kubelet", false, NULL},
        {"events.k8s.io", "v1", "events", "type=Normal,metadata.namespace=default", true, NULL},
        {"events.k8s.io", "v1", "events", "involvedObject.kind=Pod", false,
         UNSUPPORTED "involvedObject.kind"},
        {"events.k8s.io", "v1", "events", "source=kubelet", false, UNSUPPORTED "source"},
    };
    static const struct selection without_source[] = {
        {"", "v1", "events", "source=scheduler", true, NULL},
        {"", "v1", "events", "involvedObject.kind=,source!=kubelet", true, NULL},
    };

    run(old_names, ARRAY_LEN(old_names), event);
    run(new_names, ARRAY_LEN(new_names), event);
    run(without_source, ARRAY_LEN(without_source), new_event);
}

TEST(test_others)
{
    static const char object[] =
        "{'metadata':{'name':'x','namespace':'default'},'type':'Opaque','spec':{'nodeName':'n',"
        "'clusterIP':'10.0.0.1','type':'ClusterIP','signerName':'a.b/c','unschedulable':true},"
        "'status':{'phase':'Running','replicas':3,'succeeded':2}}";
    static const struct selection selections[] = {
        {"", "v1", "pods", "spec.nodeName=n,status.phase=Running", true, NULL},
        {"", "v1", "pods", "spec.host=n", true, NULL},
        {"", "v1", "pods", "spec.host=m", false, NULL},
        {"", "v1", "pods", "spec.hostNetwork=false,status.podIP=", true, NULL},
        {"", "v1", "pods", "spec.node=n", false, UNSUPPORTED "spec.node"},
        {"", "v1", "nodes", "spec.unschedulable=true", true, NULL},
        {"", "v1", "nodes", "metadata.namespace=", false, UNSUPPORTED "metadata.namespace"},
        {"", "v1", "namespaces", "status.phase=Running", true, NULL},
        {"", "v1", "namespaces", "name=x", false, UNSUPPORTED "name"},
        {"", "v1", "secrets", "type=Opaque", true, NULL},
        {"", "v1", "services", "spec.clusterIP=10.0.0.1,spec.type=ClusterIP", true, NULL},
        {"", "v1", "replicationcontrollers", "status.replicas=3", true, NULL},
        {"apps", "v1", "replicasets", "status.replicas=3", false, "\"status.replicas\"" ONLY_NAMES},
        {"batch", "v1", "jobs", "status.successful=2", true, NULL},
        {"certificates.k8s.io", "v1", "certificatesigningrequests", "spec.signerName=a.b/c", true,
         NULL},
        {"", "v1", "configmaps", "metadata.name=x,metadata.namespace=default", true, NULL},
        {"", "v1", "configmaps", "data=x", false, "\"data\"" ONLY_NAMES},
        {"storage.k8s.io", "v1", "storageclasses", "metadata.namespace=", true, NULL},
        {"storage.k8s.io", "v1", "storageclasses", "metadata.namespace=default", false, NULL},
    };

    run(selections, ARRAY_LEN(selections), object);
}
