#include "kube/node/dns/cluster.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/must.h"
#include "kube/node/dns/cluster_int.h"

/* Replaces the head of a hash chain; `next` may be NULL. */
static void map_replace(struct map *m, uint64_t hash, void *next)
{
    (void)map_remove(m, hash);
    if (next != NULL) {
        must(map_put(m, hash, next));
    }
}

/* --- objects by key --------------------------------------------------------------------------- */

static uint64_t key_hash(struct kvs_view key)
{
    return checksum64(key.data, key.len, 0);
}

static struct dns_object *
cluster_find(const struct dns_cluster *c, enum dns_kind kind, struct kvs_view key)
{
    struct dns_object *o = map_get(&c->objects[kind], key_hash(key));

    while (o != NULL && !view_equal(view_make(o->key, o->key_len), key)) {
        o = o->next;
    }
    return o;
}

static void cluster_add(struct dns_cluster *c, enum dns_kind kind, struct dns_object *o)
{
    uint64_t hash = key_hash(view_make(o->key, o->key_len));

    o->next = map_get(&c->objects[kind], hash);
    must(map_put(&c->objects[kind], hash, o));
}

static void cluster_take_out(struct dns_cluster *c, enum dns_kind kind, struct dns_object *o)
{
    uint64_t hash = key_hash(view_make(o->key, o->key_len));
    struct dns_object *first = map_get(&c->objects[kind], hash);

    if (first != o) {
        while (first->next != o) {
            first = first->next;
        }
        first->next = o->next;
    } else {
        map_replace(&c->objects[kind], hash, o->next);
    }
}

struct kvs_view dns_object_namespace(const struct dns_object *o)
{
    const char *slash = memchr(o->key, '/', o->key_len);

    return view_make(o->key, slash != NULL ? (size_t)(slash - o->key) : 0);
}

struct kvs_view dns_object_name(const struct dns_object *o)
{
    const char *slash = memchr(o->key, '/', o->key_len);
    size_t at = slash != NULL ? (size_t)(slash - o->key) + 1 : 0;

    return view_make(o->key + at, o->key_len - at);
}

/* --- addresses -------------------------------------------------------------------------------- */

static uint64_t ip_hash(const uint8_t ip[KUBE_IP_BYTES])
{
    return checksum64(ip, KUBE_IP_BYTES, 0);
}

static void addresses_remove(struct dns_cluster *c, struct dns_address *all, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        uint64_t hash = ip_hash(all[i].ip);
        struct dns_address *first = map_get(&c->addresses, hash);

        if (first != &all[i]) {
            while (first->next != &all[i]) {
                first = first->next;
            }
            first->next = all[i].next;
        } else {
            map_replace(&c->addresses, hash, all[i].next);
        }
    }
}

static void addresses_add(struct dns_cluster *c, struct dns_address *all, unsigned n, void *owner)
{
    for (unsigned i = 0; i < n; i++) {
        uint64_t hash = ip_hash(all[i].ip);

        all[i].owner = owner;
        all[i].next = map_get(&c->addresses, hash);
        must(map_put(&c->addresses, hash, &all[i]));
    }
}

const struct dns_address *dns_cluster_same_address(const struct dns_address *next,
                                                   const uint8_t ip[KUBE_IP_BYTES])
{
    while (next != NULL && memcmp(next->ip, ip, KUBE_IP_BYTES) != 0) {
        next = next->next;
    }
    return next;
}

const struct dns_address *dns_cluster_address(const struct dns_cluster *c,
                                              const uint8_t ip[KUBE_IP_BYTES])
{
    return dns_cluster_same_address(map_get(&c->addresses, ip_hash(ip)), ip);
}

/* --- services --------------------------------------------------------------------------------- */

/* Finds or creates the service with this key. */
static struct dns_service *service_of(struct dns_cluster *c, struct kvs_view key)
{
    struct dns_service *s = (struct dns_service *)cluster_find(c, DNS_SERVICES, key);
    char *text;

    if (s != NULL) {
        return s;
    }
    s = kvs_calloc(1, sizeof *s + key.len);
    text = (char *)(s + 1);
    memcpy(text, key.data, key.len);
    s->object.key = text;
    s->object.key_len = (uint16_t)key.len;
    cluster_add(c, DNS_SERVICES, &s->object);
    return s;
}

static void service_free_if_unused(struct dns_cluster *c, struct dns_service *s)
{
    if (s->spec == NULL && s->slices == NULL) {
        cluster_take_out(c, DNS_SERVICES, &s->object);
        kvs_free(s);
    }
}

static void service_drop_spec(struct dns_cluster *c, struct dns_service *s)
{
    if (s->spec != NULL) {
        addresses_remove(c, s->spec->ips, s->spec->n_ips);
        kvs_free(s->spec);
    }
    s->spec = NULL;
    s->type = DNS_SERVICE_ABSENT;
}

static void service_put(struct dns_cluster *c, struct kvs_view key, yyjson_val *object)
{
    struct dns_service *s = service_of(c, key);
    enum dns_service_type type;
    struct dns_service_spec *spec = dns_read_service(object, &type);

    addresses_add(c, spec->ips, spec->n_ips, s);
    service_drop_spec(c, s);
    s->spec = spec;
    s->type = type;
    s->object.list = c->list[DNS_SERVICES];
}

const struct dns_service *
dns_cluster_service(const struct dns_cluster *c, struct kvs_view namespace, struct kvs_view name)
{
    char key[2 * DNS_LABEL_MAX + 1];
    const struct dns_service *s;

    memcpy(key, namespace.data, namespace.len);
    key[namespace.len] = '/';
    memcpy(key + namespace.len + 1, name.data, name.len);
    s = (const struct dns_service *)cluster_find(c, DNS_SERVICES,
                                                 view_make(key, namespace.len + 1 + name.len));
    return s != NULL && s->spec != NULL ? s : NULL;
}

/* --- slices ----------------------------------------------------------------------------------- */

static void slice_free(struct dns_cluster *c, struct dns_slice *slice)
{
    struct dns_service *s = slice->service;

    if (s != NULL) {
        struct dns_slice **at = &s->slices;

        while (*at != slice) {
            at = &(*at)->next_of_service;
        }
        *at = slice->next_of_service;
        s->n_endpoints -= slice->n_endpoints;
        service_free_if_unused(c, s);
    }
    addresses_remove(c, slice->endpoints, slice->n_endpoints);
    cluster_take_out(c, DNS_SLICES, &slice->object);
    kvs_free(slice);
}

static void slice_join(struct dns_cluster *c, struct dns_slice *slice, yyjson_val *object)
{
    struct kvs_view namespace = dns_object_namespace(&slice->object);
    struct kvs_view name = dns_read_slice_service(object);
    char key[DNS_KEY_MAX];
    struct dns_service *s;

    if (name.len == 0 || namespace.len + 1 + name.len > sizeof key) {
        return;
    }
    memcpy(key, namespace.data, namespace.len);
    key[namespace.len] = '/';
    memcpy(key + namespace.len + 1, name.data, name.len);
    s = service_of(c, view_make(key, namespace.len + 1 + name.len));
    slice->service = s;
    slice->next_of_service = s->slices;
    s->slices = slice;
    s->n_endpoints += slice->n_endpoints;
}

static void slice_put(struct dns_cluster *c, struct kvs_view key, yyjson_val *object)
{
    struct dns_slice *old = (struct dns_slice *)cluster_find(c, DNS_SLICES, key);
    struct dns_slice *slice = dns_read_slice(key, object, c->keep_pod_names);

    addresses_add(c, slice->endpoints, slice->n_endpoints, slice);
    cluster_add(c, DNS_SLICES, &slice->object);
    slice->object.list = c->list[DNS_SLICES];
    slice_join(c, slice, object);
    if (old != NULL) {
        slice_free(c, old);
    }
}

/* --- namespaces and pods ---------------------------------------------------------------------- */

static void namespace_put(struct dns_cluster *c, struct kvs_view key)
{
    struct dns_object *o = cluster_find(c, DNS_NAMESPACES, key);

    if (o == NULL) {
        o = kvs_malloc(sizeof *o + key.len);
        memcpy(o + 1, key.data, key.len);
        o->key = (const char *)(o + 1);
        o->key_len = (uint16_t)key.len;
        cluster_add(c, DNS_NAMESPACES, o);
    }
    o->list = c->list[DNS_NAMESPACES];
}

bool dns_cluster_has_namespace(const struct dns_cluster *c, struct kvs_view name)
{
    return cluster_find(c, DNS_NAMESPACES, name) != NULL;
}

static void pod_free(struct dns_cluster *c, struct dns_pod *pod)
{
    addresses_remove(c, pod->ips, pod->n_ips);
    cluster_take_out(c, DNS_PODS, &pod->object);
    kvs_free(pod);
}

static void pod_put(struct dns_cluster *c, struct kvs_view key, yyjson_val *object)
{
    struct dns_pod *old = (struct dns_pod *)cluster_find(c, DNS_PODS, key);
    struct dns_pod *pod = dns_read_pod(key, object);

    addresses_add(c, pod->ips, pod->n_ips, pod);
    cluster_add(c, DNS_PODS, &pod->object);
    pod->object.list = c->list[DNS_PODS];
    if (old != NULL) {
        pod_free(c, old);
    }
}

/* --- all kinds -------------------------------------------------------------------------------- */

static void object_remove(struct dns_cluster *c, enum dns_kind kind, struct dns_object *o)
{
    switch (kind) {
    case DNS_SERVICES:
        service_drop_spec(c, (struct dns_service *)o);
        service_free_if_unused(c, (struct dns_service *)o);
        break;
    case DNS_SLICES:
        slice_free(c, (struct dns_slice *)o);
        break;
    case DNS_PODS:
        pod_free(c, (struct dns_pod *)o);
        break;
    case DNS_NAMESPACES:
    case DNS_KIND_COUNT:
        cluster_take_out(c, kind, o);
        kvs_free(o);
        break;
    }
}

void dns_cluster_put(struct dns_cluster *c,
                     enum dns_kind kind,
                     struct kvs_view key,
                     yyjson_val *object)
{
    if (key.len > DNS_KEY_MAX) {
        return; /* too long for a DNS name */
    }
    switch (kind) {
    case DNS_SERVICES:
        service_put(c, key, object);
        return;
    case DNS_SLICES:
        slice_put(c, key, object);
        return;
    case DNS_PODS:
        pod_put(c, key, object);
        return;
    case DNS_NAMESPACES:
    case DNS_KIND_COUNT:
        break;
    }
    namespace_put(c, key);
}

void dns_cluster_remove(struct dns_cluster *c, enum dns_kind kind, struct kvs_view key)
{
    struct dns_object *o = cluster_find(c, kind, key);

    if (o != NULL) {
        object_remove(c, kind, o);
    }
}

void dns_cluster_begin_list(struct dns_cluster *c, enum dns_kind kind)
{
    c->list[kind]++;
}

/* The next object that was not in the last list. A removal moves others into its slot, so the
 * caller must revisit it. */
static struct dns_object *
cluster_next_old(const struct dns_cluster *c, enum dns_kind kind, size_t *at)
{
    struct dns_object *o;

    while ((o = map_next(&c->objects[kind], at)) != NULL) {
        for (; o != NULL; o = o->next) {
            bool is_known = kind != DNS_SERVICES || ((struct dns_service *)o)->spec != NULL;

            if (is_known && o->list != c->list[kind]) {
                return o;
            }
        }
    }
    return NULL;
}

void dns_cluster_end_list(struct dns_cluster *c, enum dns_kind kind)
{
    struct dns_object *o;
    size_t at = 0;

    while ((o = cluster_next_old(c, kind, &at)) != NULL) {
        object_remove(c, kind, o);
        at--;
    }
    c->loaded[kind] = true;
}

bool dns_cluster_is_loaded(const struct dns_cluster *c)
{
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        if (!c->loaded[i]) {
            return false;
        }
    }
    return true;
}

void dns_cluster_init(struct dns_cluster *c)
{
    *c = (struct dns_cluster){.serial = 0};
}

void dns_cluster_fini(struct dns_cluster *c)
{
    /* Slices and pods first: a service is freed with its last slice. */
    static const enum dns_kind order[] = {DNS_SLICES, DNS_PODS, DNS_SERVICES, DNS_NAMESPACES};

    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        struct map *m = &c->objects[order[i]];
        struct dns_object *o;
        size_t at = 0;

        while ((o = map_next(m, &at)) != NULL) {
            object_remove(c, order[i], o);
            at--;
        }
        map_fini(m);
    }
    map_fini(&c->addresses);
}
