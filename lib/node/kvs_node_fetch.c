/* One question of a member that repairs itself. The copy is written from the loop, which has
 * nothing else to do: so the disk sets the pace, and one chunk is in memory. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "node/kvs_node_repair.h"
#include "node/repair_files.h"

enum { FETCH_SILENCE_MS = 5000, FETCH_SIZE_KNOWN_MS = 300000 };

struct fetch {
    struct repair *r;
    struct peer_info_request request;
    struct repair_reply *reply;
    int fd;
    bool done;
    int status;
    int disk_status; /* of this member's disk */
};

int repair_note(struct repair *r, const struct net_addr *addr, int code, const char *format, ...)
{
    char url[NET_TEXT_MAX];
    char text[320];
    char note[NET_TEXT_MAX + sizeof text + 2];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    (void)snprintf(note, sizeof note, "%s%s%s", addr != NULL ? net_addr_url(addr, url) : "",
                   addr != NULL ? ": " : "", text);
    if (r->why.len == 0 || memmem(r->why.data, r->why.len, note, strlen(note)) == NULL) {
        buf_printf(&r->why, "%s%s", r->why.len > 0 ? "; " : "", note);
    }
    return code;
}

bool repair_parse_url(struct kvs_view url, struct net_addr *ret_addr)
{
    char text[NET_TEXT_MAX];

    if (url.len == 0 || url.len >= sizeof text) {
        return false;
    }
    memcpy(text, url.data, url.len);
    text[url.len] = '\0';
    return net_addr_parse(text, ret_addr) == 0;
}

static int fetch_code(int error)
{
    if (error == 0) {
        return 0;
    }
    return error == ENOSPC || error == EDQUOT ? KVS_E_FULL : KVS_E_IO;
}

static int fetch_begin(struct fetch *f, uint64_t size_bytes)
{
    const struct kvs_node *k = f->r->k;
    char path[REPAIR_PATH_MAX];
    int err = repair_files_make_room(&k->paths, size_bytes);

    f->r->costly = true;
    f->r->copy_bytes = size_bytes;
    f->r->copy_until_ms = loop_now_ms(k->loop) + FETCH_SIZE_KNOWN_MS;
    f->reply->file_bytes = size_bytes;
    if (err != 0) {
        return err;
    }
    log_info(k->log, "receiving a copy of the store", LOG_U64("bytes", size_bytes));
    f->fd = open(repair_path(path, k->paths.store, REPAIR_PART),
                 O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return f->fd < 0 ? fetch_code(errno) : 0;
}

static int fetch_write(void *ctx, uint64_t size_bytes, struct kvs_view data)
{
    struct fetch *f = ctx;
    int err = f->fd < 0 ? fetch_begin(f, size_bytes) : 0;

    f->disk_status = err != 0 ? err : fetch_code(file_write_all(f->fd, data));
    return f->disk_status;
}

static void fetch_answered_cb(struct peer_info_request *request)
{
    struct fetch *f = container_of(request, struct fetch, request);

    f->done = true;
    f->status = request->status;
    if (f->status == 0) {
        f->reply->member_id = request->member_id;
        f->status = request->cluster_id == f->r->k->cluster_id
                        ? repair_answer_decode(request->info, &f->r->arena, &f->reply->answer)
                        : KVS_E_CLUSTER_ID_MISMATCH;
    }
}

static int fetch_run(struct fetch *f, const struct net_addr *addr, uint64_t index_min)
{
    struct kvs_node *k = f->r->k;
    const struct peer_copy_question question = {k->cluster_id, k->member_id, index_min, fetch_write,
                                                f};
    int err = peer_copy_fetch(k->loop, addr, k->peer_client_tls, FETCH_SILENCE_MS, &question,
                              &f->request);

    while (err == 0 && !f->done) {
        if (atomic_load(&k->stop_requested)) {
            peer_info_cancel(&f->request);
        }
        (void)loop_turn(k->loop, true);
    }
    if (f->fd >= 0 && close(f->fd) != 0 && f->status == 0) {
        f->disk_status = fetch_code(errno);
    }
    return err != 0 ? err : f->status;
}

static const char *fetch_refusal_text(int status)
{
    switch (status) {
    case KVS_E_AGAIN:
        return "it has not applied enough of the log yet";
    case KVS_E_BUSY:
        return "it is busy with another copy, or its disk is stalled";
    case KVS_E_CORRUPT:
        return "it has the CORRUPT alarm";
    case KVS_E_FULL:
        return "it has no disk space for a copy of its store";
    default:
        return kvs_strerror(status);
    }
}

static bool fetch_was_removed(const struct repair *r, uint64_t id)
{
    for (size_t i = 0; i < r->removed.n; i++) {
        if (r->removed.ids[i] == id) {
            return true;
        }
    }
    return false;
}

int repair_ask(struct repair *r,
               const struct net_addr *addr,
               uint64_t index_min,
               struct repair_reply *ret_reply)
{
    struct fetch f = {.r = r, .request.cb = fetch_answered_cb, .reply = ret_reply, .fd = -1};
    int err;

    *ret_reply = (struct repair_reply){0};
    if (index_min > 0 && loop_now_ms(r->k->loop) < r->copy_until_ms) {
        f.disk_status = repair_files_make_room(&r->k->paths, r->copy_bytes);
    }
    err = f.disk_status != 0 ? f.disk_status : fetch_run(&f, addr, index_min);
    if (atomic_load(&r->k->stop_requested)) {
        return KVS_E_CANCELED;
    }
    if (fetch_was_removed(r, f.request.member_id)) {
        return repair_note(r, addr, KVS_E_UNAVAILABLE, "it was removed from this cluster");
    }
    if (f.disk_status != 0) {
        return repair_note(r, NULL, f.disk_status, "cannot write the copy to %s: %s",
                           r->k->paths.store, kvs_strerror(f.disk_status));
    }
    if (f.request.removed) {
        return KVS_E_MEMBER_NOT_FOUND;
    }
    if (f.request.hung_up && err != KVS_E_TLS) {
        return repair_note(r, addr, KVS_E_CONNECT,
                           "it closed the connection: it runs an older release, does not accept "
                           "this member, or cannot copy its store");
    }
    if (err != 0) {
        return repair_note(r, addr, KVS_E_CONNECT, "%s",
                           f.request.text[0] != '\0' ? f.request.text : kvs_strerror(err));
    }
    err = ret_reply->answer.status;
    r->costly = r->costly || err == KVS_E_FULL || err == KVS_E_IO;
    return err == 0 ? 0
                    : repair_note(r, addr, err == KVS_E_AGAIN ? err : KVS_E_UNAVAILABLE, "%s",
                                  fetch_refusal_text(err));
}
