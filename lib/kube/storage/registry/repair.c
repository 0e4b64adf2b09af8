/* One round:
 *
 *   LIST keys -> WAIT until the cache of services is as new as they are -> compare -> FIX, one by
 * one
 *
 * Every fix is conditional: what has changed since is right already. */
#include "kube/storage/registry/repair.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/access/admission/address.h"
#include "kube/access/admission/ip_address.h"
#include "kube/object/cache/keymap.h"
#include "kube/storage/registry/registry_int.h"

enum { PERIOD_MS = 3 * 60 * 1000, FIXES_MAX = 1 << 20 };

/* A key that is there (expected is its revision), or is to be made (0). */
struct repair_fix {
    struct kvs_view key;   /* in the arena of the round */
    struct kvs_view value; /* empty: the key is deleted */
    uint64_t expected;
};

struct kube_repair {
    struct kube_registry *registry;
    struct loop_timer timer;
    struct arena arena; /* of a round */
    struct kube_store_list list;
    struct kube_cache_wait wait;
    struct kube_store_write write;
    struct kube_keymap wanted; /* key -> struct repair_fix: what services have */
    struct repair_fix *fixes;  /* keys that are there, then what is to be done */
    size_t n_fixes;
    size_t capacity;
    size_t at;
    uint64_t revision; /* of the listed keys */
    bool busy;
    bool waiting; /* for the cache */
    bool closing;
    void (*first)(void *ctx, int status); /* NULL: it has run */
    void *first_ctx;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static void repair_free(struct kube_repair *r)
{
    void (*cb)(void *ctx) = r->close_cb;
    void *ctx = r->close_ctx;

    loop_timer_stop(&r->timer);
    arena_fini(&r->arena);
    kvs_free(r->fixes);
    kvs_free(r);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void repair_end(struct kube_repair *r, int status)
{
    void (*first)(void *ctx, int status) = r->first;

    r->busy = false;
    r->first = NULL;
    kube_keymap_fini(&r->wanted);
    arena_reset(&r->arena);
    if (r->closing) {
        repair_free(r);
        return;
    }
    if (status != 0) {
        log_warn(r->registry->log, "cannot check the addresses of services",
                 LOG_STR("reason", kvs_strerror(status)));
    }
    loop_timer_start(&r->timer, PERIOD_MS);
    if (first != NULL) {
        first(r->first_ctx, status);
    }
}

/* --- comparing -------------------------------------------------------------------------------- */

static int repair_add_fix(struct kube_repair *r, struct repair_fix fix)
{
    if (r->n_fixes == r->capacity) {
        size_t capacity = r->capacity == 0 ? 64 : r->capacity * 2;
        struct repair_fix *fixes = kvs_realloc(r->fixes, capacity * sizeof *fixes);

        if (fixes == NULL || capacity > FIXES_MAX) {
            return KVS_E_NOMEM;
        }
        r->fixes = fixes;
        r->capacity = capacity;
    }
    r->fixes[r->n_fixes++] = fix;
    return 0;
}

static int
repair_key(struct kube_repair *r, const char *below, struct kvs_view name, struct kvs_view *ret_key)
{
    struct buf key;
    int err;

    buf_init(&key);
    buf_printf(&key, "%s%s%.*s", r->registry->prefix, below, PRINT_VIEW(name));
    err = key.failed ? KVS_E_NOMEM : arena_copy(&r->arena, buf_view(&key), ret_key);
    buf_fini(&key);
    return err;
}

static const struct kube_cache *repair_ips(const struct kube_repair *r)
{
    return kube_registry_cache(r->registry, kube_resource_of(KUBE_RES_IP_ADDRESS));
}

/* Creates the service's IPAddress, or replaces that of an earlier service. */
static int repair_want_ip(struct kube_repair *r,
                          const struct kube_item *service,
                          const struct kube_address *address)
{
    const struct clock *clock = r->registry->clock;
    char below[KUBE_ADDRESS_KEY_MAX];
    const struct kube_item *item =
        kube_cache_get(repair_ips(r), kube_ip_address_key(address, below));
    struct repair_fix fix = {.expected = item == NULL ? 0 : item->revision};
    int err;

    if (item != NULL && (item->revision > r->revision || !kube_ip_address_is_managed(item) ||
                         kube_ip_address_is_of(item, service->key))) {
        return 0;
    }
    err = repair_key(r, below, view_str(""), &fix.key);
    if (err == 0) {
        err = kube_ip_address_make(address, service->key, clock->wall_ns(clock->ctx),
                                   &r->registry->rng, &r->arena, &fix.value);
    }
    return err == 0 ? repair_add_fix(r, fix) : err;
}

/* Deletes the IPAddresses of services that have gone. */
static int repair_sweep_ips(struct kube_repair *r)
{
    struct kube_keymap_at at = kube_cache_seek(repair_ips(r), view_str(""));
    const struct kube_item *item;
    int err = 0;

    while (err == 0 && (item = kube_cache_next(repair_ips(r), &at, view_str(""))) != NULL) {
        struct repair_fix fix = {.expected = item->revision};

        if (item->revision > r->revision || !kube_ip_address_is_managed(item)) {
            continue;
        }
        err = repair_key(r, "ranges/serviceips/", item->name, &fix.key);
        if (err == 0 && kube_keymap_get(&r->wanted, fix.key) == NULL) {
            err = repair_key(r, KUBE_IP_ADDRESS_PREFIX, item->name, &fix.key);
            err = err == 0 ? repair_add_fix(r, fix) : err;
        }
    }
    return err;
}

/* Remembers that the service has the address; of two, the first by name. */
static int repair_want(struct kube_repair *r,
                       const struct kube_item *service,
                       const struct kube_address *address)
{
    struct repair_fix *fix = arena_calloc(&r->arena, 1, sizeof *fix);
    char below[KUBE_ADDRESS_KEY_MAX];
    void *old;
    int err;

    kube_address_key(address, below);
    err = fix == NULL ? KVS_E_NOMEM : repair_key(r, below, view_str(""), &fix->key);
    if (err == 0 && kube_keymap_get(&r->wanted, fix->key) != NULL) {
        log_error(r->registry->log,
                  "two services have the same address; delete and recreate one of them",
                  LOG_STR("address", below));
        return 0;
    }
    if (err == 0) {
        err = arena_copy(&r->arena, service->key, &fix->value);
    }
    if (err == 0 && r->registry->ranges.has_cidrs && address->kind != KUBE_ADDRESS_PORT) {
        err = repair_want_ip(r, service, address);
    }
    return err == 0 ? kube_keymap_put(&r->wanted, fix->key, fix, &old) : err;
}

static int repair_read_service(struct kube_repair *r, const struct kube_item *service)
{
    const struct kube_json_limits limits = {KUBE_JSON_BYTES_MAX * 8, KUBE_JSON_DEPTH_MAX};
    struct kube_address_list held;
    yyjson_mut_doc *doc;
    int err = kube_json_read(kube_item_json(service), &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    err = kube_addresses_held(&r->arena, yyjson_mut_doc_get_root(doc), &held);
    for (size_t i = 0; err == 0 && i < held.n; i++) {
        err = repair_want(r, service, &held.items[i]);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

static int repair_read_services(struct kube_repair *r, const struct kube_cache *services)
{
    struct kube_keymap_at at = kube_keymap_seek(&services->objects, view_str(""));
    const struct kube_item *item;
    int err = 0;

    while (err == 0 && (item = kube_keymap_next(&services->objects, &at, NULL)) != NULL) {
        err = repair_read_service(r, item);
    }
    return err;
}

/* Of the keys that are there those of nobody are left, and those that are missing join them. */
static int repair_compare(struct kube_repair *r, const struct kube_cache *services)
{
    struct kube_keymap_at at;
    const struct repair_fix *missing;
    size_t kept = 0;
    int err = repair_read_services(r, services);

    if (err == 0 && r->registry->ranges.has_cidrs) {
        err = repair_sweep_ips(r);
    }
    for (size_t i = 0; err == 0 && i < r->n_fixes; i++) {
        if (kube_keymap_remove(&r->wanted, r->fixes[i].key) == NULL) {
            r->fixes[kept++] = r->fixes[i];
        }
    }
    r->n_fixes = kept;
    at = kube_keymap_seek(&r->wanted, view_str(""));
    while (err == 0 && (missing = kube_keymap_next(&r->wanted, &at, NULL)) != NULL) {
        err = repair_add_fix(r, *missing);
    }
    return err;
}

/* --- the round -------------------------------------------------------------------------------- */

static void repair_fix_next(struct kube_repair *r);

static void repair_fixed(struct kube_store_write *w)
{
    struct kube_repair *r = container_of(w, struct kube_repair, write);

    if (w->status != 0) {
        repair_end(r, w->status);
    } else {
        repair_fix_next(r);
    }
}

static void repair_fix_next(struct kube_repair *r)
{
    const struct repair_fix *fix = &r->fixes[r->at];
    int err;

    if (r->at == r->n_fixes || r->closing) {
        repair_end(r, 0);
        return;
    }
    r->at++;
    r->write =
        (struct kube_store_write){.cb = repair_fixed,
                                  .op = fix->value.len > 0 ? KUBE_STORE_PUT : KUBE_STORE_DELETE,
                                  .key = fix->key,
                                  .value = fix->value,
                                  .expected = fix->expected};
    err = kube_store_write(r->registry->store, &r->write);
    if (err != 0) {
        repair_end(r, err);
    }
}

static const struct kube_resource *repair_services(void)
{
    return kube_resource_find(view_str(""), view_str("v1"), view_str("services"));
}

static void repair_waited(struct kube_cache_wait *w)
{
    struct kube_repair *r = container_of(w, struct kube_repair, wait);
    int err = repair_compare(r, kube_registry_cache(r->registry, repair_services()));

    r->waiting = false;
    if (err != 0) {
        repair_end(r, err);
        return;
    }
    if (r->n_fixes > 0) {
        log_info(r->registry->log, "repairing the address allocations of services",
                 LOG_I64("keys", (int64_t)r->n_fixes));
    }
    repair_fix_next(r);
}

/* The keys outlive the answer. */
static int repair_copy_keys(struct kube_repair *r, const struct kube_store_list *l)
{
    size_t prefix = strlen(r->registry->prefix);
    struct kube_address address;
    int err = 0;

    for (size_t i = 0; err == 0 && i < l->n; i++) {
        const struct kvs_kv *kv = &l->kvs[i];
        struct repair_fix fix = {.expected = (uint64_t)kv->mod_revision};

        if (kube_address_of_key(
                view_make((const char *)kv->key.data + prefix, kv->key.len - prefix), &address)) {
            err = arena_copy(&r->arena, kv->key, &fix.key);
            if (err == 0) {
                err = repair_add_fix(r, fix);
            }
        }
    }
    return err;
}

static void repair_listed(struct kube_store_list *l)
{
    struct kube_repair *r = container_of(l, struct kube_repair, list);
    int err = l->status == 0 ? repair_copy_keys(r, l) : l->status;

    if (err != 0 || r->closing) {
        repair_end(r, err);
        return;
    }
    r->revision = l->revision;
    r->wait.cb = repair_waited;
    r->waiting = true;
    kube_registry_wait(r->registry, kube_registry_cache(r->registry, repair_services()), &r->wait,
                       l->revision);
}

static int repair_begin(struct kube_repair *r)
{
    struct buf prefix;
    int err = KVS_E_NOMEM;

    r->n_fixes = 0;
    r->at = 0;
    r->list.cb = repair_listed;
    buf_init(&prefix);
    buf_append_str(&prefix, r->registry->prefix);
    buf_append_str(&prefix, "ranges/service");
    if (!prefix.failed) {
        err = kube_store_list(r->registry->store, buf_view(&prefix), &r->list);
    }
    buf_fini(&prefix);
    r->busy = err == 0;
    return err;
}

static void repair_again(struct loop_timer *t)
{
    struct kube_repair *r = container_of(t, struct kube_repair, timer);

    if (repair_begin(r) != 0) {
        loop_timer_start(&r->timer, PERIOD_MS);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

int kube_repair_open(struct kube_registry *registry,
                     void (*first)(void *ctx, int status),
                     void *ctx,
                     struct kube_repair **ret_repair)
{
    struct kube_repair *r = kvs_calloc(1, sizeof *r);
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->registry = registry;
    r->first = first;
    r->first_ctx = ctx;
    arena_init(&r->arena, 0);
    kube_keymap_init(&r->wanted);
    loop_timer_init(registry->loop, &r->timer, repair_again);
    err = repair_begin(r);
    if (err != 0) {
        repair_free(r);
        return err;
    }
    *ret_repair = r;
    return 0;
}

/* A wait for the cache is given up: it may never end. */
void kube_repair_close(struct kube_repair *r, void (*cb)(void *ctx), void *ctx)
{
    r->closing = true;
    r->close_cb = cb;
    r->close_ctx = ctx;
    if (r->waiting) {
        kube_cache_wait_cancel(&r->wait);
        repair_end(r, 0);
    } else if (!r->busy) {
        repair_free(r);
    }
}
