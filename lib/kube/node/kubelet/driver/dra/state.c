/* The uses of claims, in memory and on disk. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/dra/dra_int.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

enum { STATE_BYTES_MAX = 64 << 20 };

static const char *const keys[DRA_TEXTS] = {"pod", "entry", "namespace", "name", "uid", "driver"};

struct dra_use *dra_use_new(struct dra *d, const struct kvs_view text[DRA_TEXTS])
{
    struct dra_use *u = kvs_calloc(1, sizeof *u);

    u->dra = d;
    arena_init(&u->arena, 0);
    list_push_back(&d->uses, &u->node);
    for (size_t i = 0; i < DRA_TEXTS; i++) {
        u->text[i] = arena_printf(&u->arena, "%.*s", PRINT_VIEW(text[i])).data;
    }
    return u;
}

void dra_use_free(struct dra_use *u)
{
    list_remove(&u->node);
    arena_fini(&u->arena);
    kvs_free(u);
}

bool dra_use_set(struct dra_use *u, Dra__Prepared *prepared)
{
    BUF(bytes);

    pbc_pack(&bytes, &dra__prepared__descriptor, prepared);
    u->prepared = pbc_unpack(&u->arena, &dra__prepared__descriptor, buf_view(&bytes));
    return u->prepared != NULL;
}

bool dra_use_shares(const struct dra_use *u, const struct dra_use *other)
{
    return u != other && strcmp(u->text[DRA_UID], other->text[DRA_UID]) == 0 &&
           strcmp(u->text[DRA_DRIVER], other->text[DRA_DRIVER]) == 0;
}

/* --- the file --------------------------------------------------------------------------------- */

static void state_path(const struct dra *d, char path[PATH_BYTES])
{
    (void)path_format(path, PATH_BYTES, "%s/dra_state.json", d->kubelet->options.root_dir);
}

static void write_use(const struct dra_use *u, struct buf *to)
{
    BUF(bytes);
    uint8_t *room;

    for (size_t i = 0; i < DRA_TEXTS; i++) {
        buf_printf(to, "%c\"%s\":", i == 0 ? '{' : ',', keys[i]);
        buf_append_json(to, view_str(u->text[i]));
    }
    if (u->prepared != NULL) {
        pbc_pack(&bytes, &dra__prepared__descriptor, u->prepared);
        buf_append_str(to, ",\"prepared\":\"");
        room = buf_reserve(to, base64_size(bytes.len) + 1);
        base64_encode((char *)room, buf_view(&bytes));
        to->len += base64_size(bytes.len);
        buf_append_u8(to, '"');
    }
    buf_append_u8(to, '}');
}

int dra_save(struct dra *d, struct kvs_error *error)
{
    char path[PATH_BYTES];
    BUF(text);

    if (!d->timer.active && !d->kubelet->stopping) {
        loop_timer_start(&d->timer, DRA_CHECK_MS);
    }
    buf_append_str(&text, "{\"drivers\":[");
    LIST_FOREACH(it, &d->drivers)
    {
        buf_append_str(&text, it == d->drivers.next ? "" : ",");
        buf_append_json(&text, view_str(list_entry(it, struct dra_driver, node)->name));
    }
    buf_append_str(&text, "],\"uses\":[");
    LIST_FOREACH(it, &d->uses)
    {
        buf_append_str(&text, it == d->uses.next ? "" : ",");
        write_use(list_entry(it, struct dra_use, node), &text);
    }
    buf_append_str(&text, "]}\n");
    state_path(d, path);
    errno = file_replace(path, buf_view(&text), &(struct file_options){.mode = 0600, .sync = true});
    return errno != 0 ? folder_fail(error, path) : 0;
}

void dra_save_or_warn(struct dra *d)
{
    struct kvs_error error = {0};

    if (dra_save(d, &error) != 0) {
        failure_note(d->kubelet, "FailedSaveState", "resource claims", error.msg);
    }
}

static bool read_use(struct dra *d, yyjson_mut_val *item)
{
    struct kvs_view text[DRA_TEXTS];
    struct kvs_view bytes;
    struct dra_use *u;
    BUF(why);

    for (size_t i = 0; i < DRA_TEXTS; i++) {
        text[i] = kube_json_get_str(item, keys[i]);
        if (text[i].len == 0) {
            return false;
        }
    }
    u = dra_use_new(d, text);
    if (kube_json_get(item, "prepared") == NULL) {
        return true;
    }
    if (kubelet_decode(&u->arena, kube_json_get_str(item, "prepared"), &bytes, &why) == 0) {
        u->prepared = pbc_unpack(&u->arena, &dra__prepared__descriptor, bytes);
    }
    return u->prepared != NULL;
}

static bool read_state(struct dra *d, yyjson_mut_val *root)
{
    yyjson_mut_arr_iter drivers = yyjson_mut_arr_iter_with(kube_json_get(root, "drivers"));
    yyjson_mut_arr_iter uses = yyjson_mut_arr_iter_with(kube_json_get(root, "uses"));
    bool ok = yyjson_mut_is_arr(kube_json_get(root, "uses"));
    yyjson_mut_val *item;

    while (ok && (item = yyjson_mut_arr_iter_next(&drivers)) != NULL) {
        ok = dra_driver_new(d, kube_json_str(item)) != NULL;
    }
    while (ok && (item = yyjson_mut_arr_iter_next(&uses)) != NULL) {
        ok = read_use(d, item);
    }
    return ok;
}

static int load(struct dra *d, struct kvs_error *error)
{
    const struct kube_json_limits limits = {.bytes_max = STATE_BYTES_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    char path[PATH_BYTES];
    BUF(text);
    bool ok;

    state_path(d, path);
    if (access(path, F_OK) != 0) {
        return 0;
    }
    ok = text_file_read(path, STATE_BYTES_MAX, &text, NULL) == 0 &&
         kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL) == 0 &&
         read_state(d, yyjson_mut_doc_get_root(doc));
    yyjson_mut_doc_free(doc);
    if (!ok) {
        return error_set(error, KVS_E_INVALID, "cannot read %s: drain the node and remove the file",
                         path);
    }
    loop_timer_start(&d->timer, DRA_CHECK_MS);
    return 0;
}

/* --- open and close --------------------------------------------------------------------------- */

static void check(struct loop_timer *t)
{
    struct dra *d = container_of(t, struct dra, timer);

    dra_check_drivers(d);
    dra_sweep(d);
    if (!list_empty(&d->drivers) || !list_empty(&d->uses)) {
        loop_timer_start(t, DRA_CHECK_MS);
    }
}

int dra_open(struct kubelet *k, struct kvs_error *error)
{
    struct dra *d = kvs_calloc(1, sizeof *d);

    k->dra = d;
    d->kubelet = k;
    d->beta = dra__draplugin__descriptor;
    d->beta.name = "k8s.io.kubelet.pkg.apis.dra.v1beta1.DRAPlugin";
    d->health_v1 = dh__draresource_health__descriptor;
    d->health_v1.name = "v1.DRAResourceHealth";
    list_init(&d->drivers);
    list_init(&d->uses);
    loop_timer_init(k->loop, &d->timer, check);
    return load(d, error);
}

void dra_close(struct kubelet *k)
{
    if (k->dra == NULL) {
        return;
    }
    LIST_FOREACH(it, &k->dra->drivers)
    {
        dra_unregister(k, list_entry(it, struct dra_driver, node)->socket);
    }
    loop_timer_stop(&k->dra->timer);
}

void dra_free(struct kubelet *k)
{
    if (k->dra == NULL) {
        return;
    }
    dra_close(k);
    LIST_FOREACH_SAFE(it, after, &k->dra->drivers)
    {
        kvs_free(list_entry(it, struct dra_driver, node));
    }
    LIST_FOREACH_SAFE(it, after, &k->dra->uses)
    {
        dra_use_free(list_entry(it, struct dra_use, node));
    }
    kvs_free(k->dra);
    k->dra = NULL;
}
