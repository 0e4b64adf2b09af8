#include "kube/api/relay/resets.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/relay/spdy.h"

enum { REPORT_MAX = 1024 };

struct relay_resets {
    uint8_t frame[SPDY_HEAD_BYTES + REPORT_MAX];
    size_t n_held;
    size_t n_passing; /* the remaining bytes of a frame that cannot be a report */
    char sandbox[];
};

struct relay_resets *relay_resets_new(const char *sandbox)
{
    struct relay_resets *r = kvs_calloc(1, sizeof *r + strlen(sandbox) + 1);

    if (r != NULL) {
        memcpy(r->sandbox, sandbox, strlen(sandbox));
    }
    return r;
}

void relay_resets_free(struct relay_resets *r)
{
    kvs_free(r);
}

/* Which stream is an error stream is said only in the client's compressed headers. But a report
 * names the sandbox, whose ID the pod's own data does not contain by chance. */
static bool is_reset(const struct relay_resets *r, struct kvs_view text)
{
    if (!view_cut_prefix(text, "error forwarding port ", &text)) {
        return false;
    }
    while (text.len > 0 && *(const char *)text.data != ' ') {
        text = view_skip(text, 1);
    }
    return view_cut_prefix(text, " to pod ", &text) && view_starts_with(text, r->sandbox) &&
           (view_ends_with(text, ": connection reset by peer") ||
            view_ends_with(text, ": broken pipe"));
}

/* Moves bytes from `*data` into the frame until it has `len`. False if there are too few. */
static bool hold(struct relay_resets *r, struct kvs_view *data, size_t len)
{
    size_t missing = len > r->n_held ? len - r->n_held : 0;
    size_t n = missing < data->len ? missing : data->len;

    memcpy(r->frame + r->n_held, data->data, n);
    r->n_held += n;
    *data = view_skip(*data, n);
    return n == missing;
}

static void take_frame(struct relay_resets *r, struct kvs_view *data, struct buf *to)
{
    struct spdy_head head;
    bool is_candidate;

    if (!hold(r, data, SPDY_HEAD_BYTES)) {
        return;
    }
    head = spdy_head_of(r->frame);
    is_candidate = !head.is_control && head.len <= REPORT_MAX;
    if (is_candidate && !hold(r, data, SPDY_HEAD_BYTES + head.len)) {
        return;
    }
    if (!is_candidate || !is_reset(r, view_make(r->frame + SPDY_HEAD_BYTES, head.len))) {
        buf_append(to, r->frame, r->n_held);
    } else if (head.ends) {
        spdy_put_data(to, head.stream, view_make("", 0), true);
    }
    r->n_passing = is_candidate ? 0 : head.len;
    r->n_held = 0;
}

void relay_resets_feed(struct relay_resets *r, struct kvs_view data, struct buf *to)
{
    while (data.len > 0) {
        size_t n = r->n_passing < data.len ? r->n_passing : data.len;

        if (n == 0) {
            take_frame(r, &data, to);
        } else {
            buf_append(to, data.data, n);
            r->n_passing -= n;
            data = view_skip(data, n);
        }
    }
}
