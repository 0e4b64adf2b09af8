/* Keeps the table of extension servers in step with the APIServices. Status changes are our own
 * writes and are ignored. */
#include "kube/api/forward/extension_int.h"

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/openapi/extend.h"
#include "loop/isolated.h"

/* --- one server ------------------------------------------------------------------------------- */

/* A server without a TLS context is never contacted, and its condition says so. */
static int extension_tls(struct api_extension *e)
{
    yyjson_mut_val *spec = kube_json_get(yyjson_mut_doc_get_root(e->doc), "spec");
    const struct tls_options options = {.cert_file = e->set->cert_file,
                                        .key_file = e->set->key_file,
                                        .insecure_skip_verify =
                                            kube_json_get_bool(spec, "insecureSkipTLSVerify")};
    struct kvs_error error = {0};
    int err = api_backend_tls(&options, kube_json_get_str(spec, "caBundle"), &e->backend, &e->tls,
                              &error);

    return err == KVS_E_NOMEM ? err : 0;
}

/* As in Kubernetes, the last result holds until the next check has ended: that of the former spec,
 * or after a restart the stored one. */
static void extension_inherit(struct api_extension *e, struct api_extension *old)
{
    yyjson_mut_val *stored = kube_condition_find(yyjson_mut_doc_get_root(e->doc), "Available");

    if (old == NULL) {
        e->is_available =
            kube_json_is(stored, "status", "True") && kube_json_is(stored, "reason", "Passed");
    } else {
        e->is_available = old->is_available;
        e->resources = old->resources;
        e->document = old->document;
        buf_init(&old->resources);
        buf_init(&old->document);
    }
    e->is_available &= e->tls != NULL;
}

/* `old` has the former spec, or is NULL. */
static int extension_new(struct api_extensions *x, yyjson_mut_doc *doc, struct api_extension *old)
{
    struct api_extension *e = kvs_calloc(1, sizeof *e);
    yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *service = kube_json_get(spec, "service");
    int err;

    if (e == NULL) {
        yyjson_mut_doc_free(doc);
        return KVS_E_NOMEM;
    }
    e->set = x;
    e->doc = doc;
    e->name = kube_meta_name(object);
    e->group = kube_json_get_str(spec, "group");
    e->version = kube_json_get_str(spec, "version");
    e->backend = (struct api_backend){.namespace = kube_json_get_str(service, "namespace"),
                                      .name = kube_json_get_str(service, "name"),
                                      .port = kube_json_get_int(service, "port", 443)};
    e->is_seen = true;
    buf_init(&e->resources);
    buf_init(&e->document);
    list_push_back(&x->all, &e->node);
    extension_check(e);
    err = extension_tls(e);
    extension_inherit(e, old);
    return err;
}

/* --- all servers ------------------------------------------------------------------------------ */

static struct api_extension *extensions_named(struct api_extensions *x, struct kvs_view name)
{
    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);

        if (!e->gone && view_equal(e->name, name)) {
            return e;
        }
    }
    return NULL;
}

static int extensions_read(struct api_extensions *x, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct api_extension *old = extensions_named(x, item->name);
    yyjson_mut_doc *doc;
    yyjson_mut_val *spec;

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return KVS_E_NOMEM; /* it was JSON when it came */
    }
    spec = kube_json_get(yyjson_mut_doc_get_root(doc), "spec");
    if (old != NULL &&
        kube_json_equal(spec, kube_json_get(yyjson_mut_doc_get_root(old->doc), "spec"))) {
        old->is_seen = true;
    } else if (yyjson_mut_is_obj(kube_json_get(spec, "service"))) {
        return extension_new(x, doc, old);
    }
    yyjson_mut_doc_free(doc);
    return 0;
}

static void extensions_refresh(struct api_extensions *x)
{
    struct kube_keymap_at at = kube_cache_seek(x->cache, view_make(NULL, 0));
    const struct kube_item *item;
    int err = 0;

    if (loop_is_isolated(x->api->loop)) {
        return;
    }
    LIST_FOREACH(it, &x->all)
    {
        list_entry(it, struct api_extension, node)->is_seen = false;
    }
    while (err == 0 && (item = kube_cache_next(x->cache, &at, view_make(NULL, 0))) != NULL) {
        err = extensions_read(x, item);
    }
    if (err != 0) {
        log_warn(x->api->log, "cannot read the APIServices: out of memory");
        return;
    }
    LIST_FOREACH_SAFE(it, after, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);

        if (!e->is_seen && !e->gone) {
            extension_drop(e);
        }
    }
    extensions_write(x);
}

static void extensions_changed(struct api_follow *f)
{
    extensions_refresh(container_of(f, struct api_extensions, follow));
}

/* --- discovery -------------------------------------------------------------------------------- */

int api_extensions_tell(struct api_extensions *x, struct buf *json)
{
    struct kube_extension *list;
    size_t n = 0;
    int err;

    LIST_FOREACH(it, &x->all)
    {
        n += !list_entry(it, struct api_extension, node)->gone;
    }
    if (n == 0) {
        return 0;
    }
    list = kvs_calloc(n, sizeof *list);
    if (list == NULL) {
        return KVS_E_NOMEM;
    }
    n = 0;
    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);
        yyjson_mut_val *spec = kube_json_get(yyjson_mut_doc_get_root(e->doc), "spec");

        if (!e->gone) {
            list[n++] = (struct kube_extension){
                .group = e->group,
                .version = e->version,
                .group_priority = kube_json_get_int(spec, "groupPriorityMinimum", 0),
                .version_priority = kube_json_get_int(spec, "versionPriority", 0),
                .resources = buf_view(&e->resources),
                .hides_our_group = extension_hides_our_metrics(e),
                .is_current = e->is_available && e->resources.len > 0};
        }
    }
    err = kube_extend_discovery(json, list, n);
    kvs_free(list);
    return err;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int api_extensions_new(struct kube_api *api,
                       const struct kube_api_options *options,
                       struct api_extensions **ret_extensions)
{
    struct api_extensions *x = kvs_calloc(1, sizeof *x);

    if (x == NULL) {
        return KVS_E_NOMEM;
    }
    x->api = api;
    x->cert_file = options->proxy_cert_file;
    x->key_file = options->proxy_key_file;
    x->resource = kube_resource_find(view_str("apiregistration.k8s.io"), view_str("v1"),
                                     view_str("apiservices"));
    x->cache = kube_registry_cache(api->registry, x->resource);
    list_init(&x->all);
    rng_init(&x->chance, clock_ns(loop_clock(api->loop)));
    extensions_writer_init(x);
    api_follow_open(&x->follow, api->registry, x->cache, extensions_changed);
    extensions_refresh(x);
    *ret_extensions = x;
    return 0;
}

void api_extensions_stop(struct api_extensions *x)
{
    x->stopped = true;
    x->writer.closing = true;
    api_follow_close(&x->follow);
    LIST_FOREACH_SAFE(it, after, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);

        if (!e->gone) {
            extension_drop(e);
        }
    }
}

bool api_extensions_are_idle(const struct api_extensions *x)
{
    return x->n_checks == 0 && !x->writer.busy;
}

void api_extensions_free(struct api_extensions *x)
{
    if (x == NULL) {
        return;
    }
    if (!x->stopped) { /* the server could not be opened */
        api_extensions_stop(x);
    }
    metrics_family_fini(&x->outages);
    kvs_free(x);
}
