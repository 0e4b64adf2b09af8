#include "proxy.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/node/proxy/world.h"
#include "kube/storage/client/reflect.h"

struct proxy_source {
    struct proxy *proxy;
    enum proxy_kind kind;
    bool is_loaded;
};

struct proxy {
    struct proxy_world world;
    struct proxy_settings settings;
    struct proxy_source sources[PROXY_KIND_COUNT];
    bool has_written;
};

static struct kube_keymap kernel; /* strings by "namespace/name:port"; it outlives the proxy */

const char *proxy_targets_of(const char *namespace, const char *service, int port)
{
    return kube_keymap_get(&kernel, view_str(sim_text("%s/%s:%d", namespace, service, port)));
}

size_t proxy_count_rules(void)
{
    return kernel.count;
}

static void table_describe(const struct proxy_port *port,
                           const struct proxy_settings *settings,
                           struct proxy_draft *to)
{
    const struct proxy_targets *targets = proxy_port_inside(port);
    char ip[KUBE_IP_TEXT_MAX];

    (void)settings;
    if (port->is_six) {
        return;
    }
    buf_printf(&to->name, "%.*s:%u", PRINT_VIEW(port->service_name), port->port);
    buf_append_str(&to->text, " ");
    for (size_t i = 0; i < targets->n; i++) {
        (void)kube_ip_print(&targets->all[i].ip, ip);
        buf_printf(&to->text, "%s ", ip);
    }
    proxy_draft_add(to, 0, false);
}

static void table_script(const struct proxy_change *changes,
                         size_t n,
                         bool is_six,
                         const struct proxy_settings *settings,
                         const struct proxy_found *found,
                         struct buf *to)
{
    (void)settings;
    (void)to;
    if (!is_six && found != NULL) {
        kube_keymap_init(&kernel);
    }
    for (const struct proxy_change *c = changes; !is_six && c < changes + n; c++) {
        void *old = kube_keymap_remove(&kernel, c->name);

        kvs_free(old);
        sim_trace("rule %.*s:%.*s", PRINT_VIEW(c->name), PRINT_VIEW(c->text));
        if (c->type != PROXY_REMOVED) {
            kvs_assert(kube_keymap_put(&kernel, view_str(kvs_strndup(c->name.data, c->name.len)),
                                       kvs_strndup(c->text.data, c->text.len), &old) == 0);
        }
    }
}

static void source_reset(void *ctx)
{
    struct proxy_source *s = ctx;

    proxy_world_list(&s->proxy->world, s->kind);
}

static int source_put(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_source *s = ctx;

    proxy_world_put(&s->proxy->world, s->kind, o->key, o->root);
    return 0;
}

static void source_loaded(void *ctx, uint64_t revision)
{
    struct proxy_source *s = ctx;

    (void)revision;
    s->is_loaded = true;
    proxy_world_listed(&s->proxy->world, s->kind);
}

static int source_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_source *s = ctx;

    proxy_world_remove(&s->proxy->world, s->kind, o->key);
    return 0;
}

static void source_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void source_wake(void *ctx)
{
    static const struct proxy_found found[2];
    struct proxy *p = ((struct proxy_source *)ctx)->proxy;
    struct buf scripts[2] = {{0}};

    if (p->sources[PROXY_SERVICES].is_loaded && p->sources[PROXY_SLICES].is_loaded &&
        (!p->has_written || proxy_world_is_dirty(&p->world))) {
        proxy_world_script(&p->world, p->has_written ? NULL : found, scripts);
        proxy_world_written(&p->world);
        p->has_written = true;
    }
}

void proxy_main(struct sim_process *p, void *program)
{
    static const struct proxy_mode mode = {"table", 0, table_describe, table_script};
    static const struct kube_reflect_ops ops = {.reset = source_reset,
                                                .put = source_put,
                                                .loaded = source_loaded,
                                                .changed = source_put,
                                                .deleted = source_deleted,
                                                .progress = source_progress,
                                                .wake = source_wake};
    struct proxy *proxy = sim_alloc(sizeof *proxy);
    struct kube_reflect *reflect;
    struct kube_https *https;

    (void)program;
    proxy_world_init(&proxy->world, &mode, &proxy->settings, "n0");
    kvs_assert(kube_https_open(p->loop, p->log, "kube-proxy", "kube-proxy", &https, NULL) == 0);
    for (enum proxy_kind kind = 0; kind < PROXY_KIND_COUNT; kind++) {
        const struct kube_resource *r =
            kube_resource_of(kind == PROXY_SERVICES ? KUBE_RES_SERVICE : KUBE_RES_ENDPOINT_SLICE);

        proxy->sources[kind] = (struct proxy_source){.proxy = proxy, .kind = kind};
        kvs_assert(kube_reflect_open(p->loop, p->log, https, r, NULL, &ops, &proxy->sources[kind],
                                     &reflect) == 0);
    }
}
