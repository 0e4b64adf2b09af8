#include "user.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/object/json/yaml.h"
#include "kube/storage/client/https_call.h"
#include "objects.h"

struct user_request {
    struct kube_call call;
    struct buf path;
    struct buf body;
    struct buf answer;
    bool is_done;
};

static struct sim_process *process;
static struct kube_https *https;

static void user_main(struct sim_process *p, void *ctx)
{
    (void)ctx;
    kvs_assert(kube_https_open(p->loop, p->log, "user", "user", &https, NULL) == 0);
}

void user_start(void)
{
    process = sim_spawn("user", NULL, user_main, NULL);
}

const struct kube_resource *user_resource(const char *plural)
{
    static const struct kube_resource widgets = {.group = "example.com",
                                                 .version = "v1",
                                                 .kind = "Widget",
                                                 .plural = "widgets",
                                                 .namespaced = true};

    for (size_t i = 0; i < kube_resource_count(); i++) {
        if (same(kube_resource_at(i)->plural, plural)) {
            return kube_resource_of(kube_resource_at(i)->id);
        }
    }
    if (!same(plural, widgets.plural)) {
        sim_fail("story", "there is no resource \"%s\"", plural);
    }
    return &widgets;
}

static const char *api_version(const struct kube_resource *r)
{
    return r->group[0] == '\0' ? r->version : sim_text("%s/%s", r->group, r->version);
}

const char *user_path(const struct kube_resource *r, const char *namespace, const char *name)
{
    return sim_text("/%s/%s%s%s/%s%s%s", r->group[0] == '\0' ? "api" : "apis", api_version(r),
                    r->namespaced ? "/namespaces/" : "", r->namespaced ? namespace : "", r->plural,
                    name[0] == '\0' ? "" : "/", name);
}

void user_json(const char *yaml, const struct kube_resource *r, struct buf *to)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error error = {0};
    yyjson_mut_val *value;

    if (kube_yaml_read_into(doc, view_str(yaml), &limits, &value, NULL, &error) != 0) {
        sim_fail("story", "%s: %s", error.msg, yaml);
    }
    if (r != NULL) {
        (void)yyjson_mut_obj_add_str(doc, value, "kind", r->kind);
        (void)yyjson_mut_obj_add_str(doc, value, "apiVersion", api_version(r));
    }
    kvs_assert(kube_json_write(to, value) == 0);
    yyjson_mut_doc_free(doc);
}

static void request_send(void *ctx)
{
    static const bool closing = false;
    struct user_request *r = ctx;

    r->call.path = buf_view(&r->path);
    r->call.body = buf_view(&r->body);
    if (same(r->call.method, "PATCH")) {
        r->call.content_type =
            r->body.data[0] == '[' ? "application/json-patch+json" : "application/merge-patch+json";
    }
    kvs_assert(kube_https_call(https, &closing, NULL, &r->call) == 0);
}

static void request_answered(struct kube_call *call)
{
    struct user_request *r = container_of(call, struct user_request, call);

    /* kubectl also repeats a request after 429 with a time to wait. */
    if (call->status != 0 || call->code > 500 ||
        (call->code == 429 && view_contains(call->json, "loading its caches"))) {
        sim_after(process, 2000, request_send, r);
        return;
    }
    buf_append_view(&r->answer, call->json);
    r->is_done = true;
}

unsigned
user_call(const char *method, const char *path, struct kvs_view json, struct kvs_view *ret_body)
{
    static struct user_request r;

    r.call = (struct kube_call){.cb = request_answered, .method = method};
    r.is_done = false;
    buf_clear(&r.path);
    buf_clear(&r.body);
    buf_clear(&r.answer);
    buf_append_str(&r.path, path);
    buf_append_view(&r.body, json);
    sim_after(process, 0, request_send, &r);
    sim_run_until(&r.is_done);
    *ret_body = buf_view(&r.answer);
    return r.call.code;
}

static void request_forget(struct kube_call *call)
{
    struct user_request *r = container_of(call, struct user_request, call);

    buf_fini(&r->path);
    buf_fini(&r->body);
    kvs_free(r);
}

void user_send(const char *method, const char *path, const char *yaml)
{
    struct user_request *r = sim_alloc(sizeof *r);

    r->call = (struct kube_call){.cb = request_forget, .method = method};
    buf_append_str(&r->path, path);
    user_json(yaml, NULL, &r->body);
    sim_after(process, 0, request_send, r);
}
