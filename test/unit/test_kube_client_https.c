/* The HTTPS transport against a server that does what API servers may do: pages that expire,
 * history that is gone, watches that end, connections that break. */
#include <inttypes.h>
#include <unistd.h>

#include "kube/storage/client/client_https.h"
#include "rpc_fixture.h"

enum { OBJECTS_MAX = 64, PAGE = 2 };

/* --- the server ------------------------------------------------------------------------------- */

struct object {
    char name[16];
    uint64_t revision;
};

struct api {
    struct object objects[OBJECTS_MAX]; /* ConfigMaps; revision 0: none */
    uint64_t revision;
    uint64_t compacted;     /* a watch from before is too old */
    struct rpc_call *watch; /* at most one is open */
    unsigned lists;         /* first pages */
    unsigned watches;
    bool bookmarks;          /* at the beginning of watches */
    uint64_t cached;         /* what they tell, if not 0, as upstream's watch cache */
    bool lists_refresh;      /* that cache */
    bool pages_expire;       /* once */
    const char *behind_list; /* sent once, after the last page */
    char token[80];          /* the Authorization of the last request */
    char body[80];
};

static struct fixture fx;
static struct api api;
static char kubeconfig[64];
static struct kube_client *client;

static void write_object(const struct object *o, bool kind, struct buf *to)
{
    buf_printf(
        to,
        "{%s\"metadata\":{\"name\":\"%s\",\"namespace\":\"ns\",\"resourceVersion\":\"%" PRIu64
        "\"}}",
        kind ? "\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\"," : "", o->name, o->revision);
}

static void tell(const char *type, const struct object *o)
{
    struct buf event;

    if (api.watch == NULL) {
        return;
    }
    buf_init(&event);
    buf_printf(&event, "{\"type\":\"%s\",\"object\":", type);
    write_object(o, true, &event);
    buf_append_str(&event, "}\n");
    assert_int_equal(rpc_http_write(api.watch, buf_view(&event)), 0);
    buf_fini(&event);
}

static struct object *find(const char *name)
{
    struct object *free = NULL;

    for (size_t i = OBJECTS_MAX; i-- > 0;) {
        if (strcmp(api.objects[i].name, name) == 0) {
            return &api.objects[i];
        }
        free = api.objects[i].revision == 0 ? &api.objects[i] : free;
    }
    assert_non_null(free);
    return free;
}

static void put(const char *name)
{
    struct object *o = find(name);
    bool existed = o->revision != 0;

    (void)snprintf(o->name, sizeof o->name, "%s", name);
    o->revision = ++api.revision;
    tell(existed ? "MODIFIED" : "ADDED", o);
}

static void drop(const char *name)
{
    struct object *o = find(name);

    o->revision = ++api.revision;
    tell("DELETED", o);
    *o = (struct object){0};
}

static void reply(struct rpc_call *c, unsigned code, struct buf *text)
{
    rpc_http_reply(c, code, "application/json", NULL, 0, buf_take(text));
}

static void refuse_old(struct rpc_call *c)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text,
                   "{\"kind\":\"Status\",\"metadata\":{},\"message\":\"too old\",\"code\":410}");
    reply(c, 410, &text);
}

static uint64_t number_in(struct kvs_view query, const char *name)
{
    const char *at = memmem(query.data, query.len, name, strlen(name));
    const char *end = (const char *)query.data + query.len;
    uint64_t number = 0;

    for (at = at == NULL ? end : at + strlen(name); at < end && *at >= '0' && *at <= '9'; at++) {
        number = number * 10 + (uint64_t)(*at - '0');
    }
    return number;
}

/* Without kind and apiVersion in the items, as upstream's. */
static void list(struct rpc_call *c, size_t from)
{
    const char *gap = "";
    struct buf text;
    size_t i = from;
    size_t n = 0;

    if (from > 0 && api.pages_expire) {
        api.pages_expire = false;
        refuse_old(c);
        return;
    }
    api.lists += from == 0;
    buf_init(&text);
    buf_append_str(&text, "{\"kind\":\"ConfigMapList\",\"items\":[");
    for (; i < OBJECTS_MAX && n < PAGE; i++) {
        if (api.objects[i].revision != 0) {
            buf_append_str(&text, gap);
            write_object(&api.objects[i], false, &text);
            gap = ",";
            n++;
        }
    }
    buf_printf(&text, "],\"metadata\":{\"resourceVersion\":\"%" PRIu64 "\"", api.revision);
    if (i < OBJECTS_MAX) {
        buf_printf(&text, ",\"continue\":\"%zu\"", i);
    }
    buf_append_str(&text, "}}");
    if (i == OBJECTS_MAX && api.behind_list != NULL) {
        buf_append_str(&text, api.behind_list);
        api.behind_list = NULL;
    }
    reply(c, 200, &text);
}

static void watch_closed(struct rpc_call *c, bool canceled)
{
    (void)canceled;
    api.watch = api.watch == c ? NULL : api.watch;
}

static void watch(struct rpc_call *c, uint64_t revision)
{
    static const struct rpc_stream_ops ops = {.on_closed = watch_closed};

    api.watches++;
    if (revision < api.compacted) {
        refuse_old(c);
        return;
    }
    api.watch = c;
    rpc_http_begin(c, 200, "application/json", NULL, 0, &ops);
    for (uint64_t r = revision + 1; r <= api.revision; r++) { /* deletions are not kept here */
        for (size_t i = 0; i < OBJECTS_MAX; i++) {
            if (api.objects[i].revision == r) {
                tell("MODIFIED", &api.objects[i]);
            }
        }
    }
    if (api.bookmarks) {
        tell("BOOKMARK", &(struct object){"", api.cached != 0 ? api.cached : api.revision});
    }
}

static void handle(void *ctx, struct rpc_call *c)
{
    struct kvs_view query = rpc_http_query(c);
    struct kvs_view token = {NULL, 0};
    struct buf text;

    (void)ctx;
    (void)rpc_call_header(c, "authorization", &token);
    (void)snprintf(api.token, sizeof api.token, "%.*s", (int)token.len, (const char *)token.data);
    if (!view_equal_str(rpc_http_method(c), "GET")) {
        struct object made = {"made", ++api.revision};

        (void)snprintf(api.body, sizeof api.body, "%.*s", (int)rpc_call_request(c).len,
                       (const char *)rpc_call_request(c).data);
        buf_init(&text);
        write_object(&made, true, &text);
        reply(c, 201, &text);
    } else if (number_in(query, "resourceVersion=") > 0) {
        watch(c, number_in(query, "resourceVersion="));
    } else if (number_in(query, "limit=") == 1) {
        api.cached = api.lists_refresh ? api.revision : api.cached;
        buf_init(&text);
        buf_append_str(&text, "{\"items\":[],\"metadata\":{}}");
        reply(c, 200, &text);
    } else {
        list(c, number_in(query, "continue="));
    }
}

/* --- the client ------------------------------------------------------------------------------- */

static const struct kube_resource *configmaps(void)
{
    return kube_resource_find(view_str(""), view_str("v1"), view_str("configmaps"));
}

static struct kube_cache *cache(void)
{
    return kube_client_cache(client, configmaps());
}

static bool cache_has(const char *key, uint64_t revision)
{
    struct kube_item *item = kube_cache_get(cache(), view_str(key));

    return item != NULL ? item->revision == revision : revision == 0;
}

static void open_client(void)
{
    struct kube_client_follow follow[] = {{.resource = configmaps()}, {.resource = configmaps()}};
    struct kube_client_https_options options = {.loop = fx.loop,
                                                .kubeconfig = kubeconfig,
                                                .agent = "test",
                                                .follow = follow,
                                                .n_follow = 2}; /* which is one */
    struct kvs_error error = {0};

    assert_int_equal(kube_client_open_https(&options, &client, &error), 0);
}

static int setup(void **state)
{
    int fd;
    FILE *f;

    (void)state;
    api = (struct api){.revision = 100, .compacted = 100};
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, handle, NULL);
    (void)snprintf(kubeconfig, sizeof kubeconfig, "/tmp/keelson-kubeconfig-XXXXXX");
    fd = mkstemp(kubeconfig);
    f = fdopen(fd, "w");
    (void)fprintf(f,
                  "current-context: c\ncontexts: [{name: c, context: {cluster: c, user: u}}]\n"
                  "clusters: [{name: c, cluster: {server: \"http://127.0.0.1:%u\"}}]\n"
                  "users: [{name: u, user: {token: secret}}]\n",
                  fx.addr.port);
    return fclose(f);
}

static void set_flag(void *ctx)
{
    *(bool *)ctx = true;
}

static int teardown(void **state)
{
    bool closed = false;

    (void)state;
    kube_client_close(client, set_flag, &closed);
    fixture_wait(&fx, closed);
    fixture_fini(&fx);
    return unlink(kubeconfig);
}

static void lists_in_pages_then_follows(void **state)
{
    bool ready = false;

    (void)state;
    put("a");
    put("b");
    put("c");
    open_client();
    assert_false(kube_client_is_ready(client));
    kube_client_on_ready(client, set_flag, &ready);
    fixture_wait(&fx, ready && api.watch != NULL);
    assert_true(kube_client_is_ready(client));
    assert_true(cache_has("ns/a", 101) && cache_has("ns/b", 102) && cache_has("ns/c", 103));
    assert_string_equal(api.token, "Bearer secret");
    assert_int_equal(api.lists, 1);
    put("d");
    put("a");
    drop("b");
    fixture_wait(&fx, cache()->revision == 106);
    assert_true(cache_has("ns/a", 105) && cache_has("ns/b", 0) && cache_has("ns/d", 104));
    /* An item of a list is what an item of a watch is. */
    assert_non_null(memmem(kube_cache_get(cache(), view_str("ns/c"))->json.bytes->data, 40,
                           "\"kind\":\"ConfigMap\"", 18));
    kube_cache_check(cache());
}

static void a_page_may_expire(void **state)
{
    (void)state;
    put("a");
    put("b");
    put("c");
    api.pages_expire = true;
    open_client();
    fixture_wait(&fx, kube_client_is_ready(client));
    assert_int_equal(cache()->objects.count, 3);
    assert_int_equal(api.lists, 2);
}

static void a_watch_that_ends_goes_on(void **state)
{
    (void)state;
    put("a");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    rpc_http_end(api.watch);
    fixture_wait(&fx, api.watch == NULL);
    put("b");
    fixture_wait(&fx, cache_has("ns/b", 102));
    assert_int_equal(api.lists, 1);
}

/* Also what was deleted while nobody watched. */
static void lists_again_when_history_is_gone(void **state)
{
    (void)state;
    put("a");
    put("b");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    rpc_http_end(api.watch);
    fixture_wait(&fx, api.watch == NULL);
    drop("a");
    put("c");
    api.compacted = api.revision;
    fixture_wait(&fx, cache_has("ns/c", 104));
    assert_true(cache_has("ns/a", 0) && cache_has("ns/b", 102));
    assert_int_equal(api.lists, 2);
    fixture_wait(&fx, kube_client_is_ready(client));
    kube_cache_check(cache());
}

static void an_error_in_a_watch_is_the_same(void **state)
{
    (void)state;
    put("a");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    assert_int_equal(rpc_http_write(api.watch, view_str("{\"type\":\"ERROR\",\"object\":{\"kind\":"
                                                        "\"Status\",\"code\":410}}\n")),
                     0);
    rpc_http_end(api.watch);
    fixture_wait(&fx, api.lists == 2 && api.watch != NULL);
}

static void nonsense_is_answered_with_a_list(void **state)
{
    static const char *const texts[] = {
        "]",
        "{\"type\":\"ADDED\",\"object\":{\"metadata\":{}}}",
        "{\"type\":\"ADDED\",\"object\":{\"metadata\":{\"name\":\"x\",\"resourceVersion\":\"-1\"}}"
        "}",
        "{\"type\":\"ADDED\",\"object\":{,}}",
    };

    (void)state;
    put("a");
    open_client();
    for (unsigned i = 0; i < ARRAY_LEN(texts); i++) {
        fixture_wait(&fx, api.watch != NULL);
        assert_int_equal(rpc_http_write(api.watch, view_str(texts[i])), 0);
        fixture_wait(&fx, api.lists == i + 2);
    }
    fixture_wait(&fx, kube_client_is_ready(client));
    assert_true(cache_has("ns/a", 101));
}

static void text_behind_a_list_is_invalid(void **state)
{
    (void)state;
    put("a");
    api.behind_list = "{\"items\":[],\"metadata\":{\"resourceVersion\":\"101\"}}";
    open_client();
    fixture_wait(&fx, api.lists == 2 && api.watch != NULL);
    assert_true(cache_has("ns/a", 101));
}

static void a_server_may_go_and_come_back(void **state)
{
    (void)state;
    put("a");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    rpc_server_free(fx.server);
    api.watch = NULL;
    put("b");
    assert_int_equal(rpc_server_new(fx.loop, NULL, NULL, &fx.server), 0);
    assert_int_equal(rpc_listen(fx.server, &fx.addr, NULL, RPC_LISTEN_ALL, 7, &fx.addr.port, NULL),
                     0);
    rpc_http(fx.server, handle, NULL);
    fixture_wait(&fx, cache_has("ns/b", 102));
    assert_int_equal(api.lists, 1);
}

static void waited(struct kube_cache_wait *w)
{
    w->revision = 0;
}

/* Something else was written: no event of ours tells, so the server has to be asked. */
static void a_wait_asks_how_far_the_server_is(void **state)
{
    struct kube_cache_wait wait = {.cb = waited};

    (void)state;
    put("a");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    api.revision = 200;
    api.bookmarks = true;
    kube_client_wait(client, cache(), &wait, 150);
    fixture_wait(&fx, wait.revision == 0);
    assert_int_equal(cache()->revision, 200);
    put("b");
    fixture_wait(&fx, cache_has("ns/b", 201));
    assert_int_equal(api.lists, 1);
}

static void wait_behind_a_watch_cache(bool lists_refresh)
{
    struct kube_cache_wait wait = {.cb = waited};

    put("a");
    open_client();
    fixture_wait(&fx, api.watch != NULL);
    api.cached = api.revision;
    api.lists_refresh = lists_refresh;
    api.revision = 200;
    api.bookmarks = true;
    kube_client_wait(client, cache(), &wait, 150);
    fixture_wait(&fx, wait.revision == 0);
    assert_true(cache_has("ns/a", 101));
    put("b");
    fixture_wait(&fx, cache_has("ns/b", 201));
}

static void a_wait_makes_a_watch_cache_catch_up(void **state)
{
    (void)state;
    wait_behind_a_watch_cache(true);
    assert_int_equal(api.lists, 1);
}

static void a_wait_lists_again_if_nothing_else_tells(void **state)
{
    (void)state;
    wait_behind_a_watch_cache(false);
    assert_int_equal(api.lists, 2);
}

/* --- calls ------------------------------------------------------------------------------------ */

struct asked {
    struct kube_call call;
    bool done;
};

static void asked_done(struct kube_call *call)
{
    struct asked *a = container_of(call, struct asked, call);

    assert_false(a->done);
    a->done = true;
}

static void calls_tell_what_they_wrote(void **state)
{
    struct asked a = {.call = {.cb = asked_done,
                               .method = "POST",
                               .path = view_str("/api/v1/namespaces/ns/configmaps"),
                               .body = view_str("{}")}};

    (void)state;
    open_client();
    assert_int_equal(kube_client_call(client, &a.call), 0);
    assert_false(a.done);
    fixture_wait(&fx, a.done);
    assert_true(kube_call_is_ok(&a.call));
    assert_int_equal(a.call.code, 201);
    assert_int_equal(a.call.revision, 101);
    assert_string_equal(api.body, "{}");
}

static void closing_ends_calls(void **state)
{
    struct asked a = {
        .call = {.cb = asked_done, .method = "GET", .path = view_str("/x?resourceVersion=100")}};

    (void)state;
    open_client();
    fixture_wait(&fx, kube_client_is_ready(client));
    assert_int_equal(kube_client_call(client, &a.call), 0);
    fixture_wait(&fx, api.watches == 2); /* it never ends by itself */
    (void)teardown(NULL);
    assert_true(a.done);
    assert_int_equal(a.call.status, KVS_E_CANCELED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lists_in_pages_then_follows, setup, teardown),
        cmocka_unit_test_setup_teardown(a_page_may_expire, setup, teardown),
        cmocka_unit_test_setup_teardown(a_watch_that_ends_goes_on, setup, teardown),
        cmocka_unit_test_setup_teardown(lists_again_when_history_is_gone, setup, teardown),
        cmocka_unit_test_setup_teardown(an_error_in_a_watch_is_the_same, setup, teardown),
        cmocka_unit_test_setup_teardown(nonsense_is_answered_with_a_list, setup, teardown),
        cmocka_unit_test_setup_teardown(text_behind_a_list_is_invalid, setup, teardown),
        cmocka_unit_test_setup_teardown(a_server_may_go_and_come_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_wait_asks_how_far_the_server_is, setup, teardown),
        cmocka_unit_test_setup_teardown(a_wait_makes_a_watch_cache_catch_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_wait_lists_again_if_nothing_else_tells, setup, teardown),
        cmocka_unit_test_setup_teardown(calls_tell_what_they_wrote, setup, teardown),
        cmocka_unit_test_setup(closing_ends_calls, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
