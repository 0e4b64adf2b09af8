#include "kube/node/proxy/ruleset.h"

#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/must.h"
#include "base/view.h"

enum { PIECE_HEAD = 2, TEXTS_CHUNK_BYTES = 64 * 1024 };

struct ruleset_piece {
    struct list node; /* in `touched`, or in no list */
    size_t refs;
    uint64_t wanted;  /* checksum of the text */
    uint64_t written; /* checksum of the text in the kernel */
    bool is_written;
    struct kvs_view text; /* while it is touched */
    size_t key_len;
    char key[];
};

/* --- drafts ----------------------------------------------------------------------------------- */

void proxy_draft_init(struct proxy_draft *d, struct arena *arena)
{
    *d = (struct proxy_draft){.arena = arena};
}

void proxy_draft_fini(struct proxy_draft *d)
{
    buf_fini(&d->name);
    buf_fini(&d->text);
}

void proxy_draft_add(struct proxy_draft *d, unsigned kind, bool is_six)
{
    struct proxy_piece *piece = arena_calloc(d->arena, 1, sizeof *piece);
    char *key = arena_alloc(d->arena, PIECE_HEAD + d->name.len);

    piece->text = arena_dup(d->arena, buf_view(&d->text));
    key[0] = (char)kind;
    key[1] = (char)is_six;
    memcpy(key + PIECE_HEAD, d->name.data, d->name.len);
    piece->key = view_make(key, PIECE_HEAD + d->name.len);
    if (d->last == NULL) {
        d->first = piece;
    } else {
        d->last->next = piece;
    }
    d->last = piece;
    buf_clear(&d->name);
    buf_clear(&d->text);
}

/* --- holding ---------------------------------------------------------------------------------- */

void proxy_ruleset_init(struct proxy_ruleset *r)
{
    kube_keymap_init(&r->pieces);
    list_init(&r->touched);
    arena_init(&r->texts, 0);
    arena_set_chunk(&r->texts, TEXTS_CHUNK_BYTES);
}

void proxy_ruleset_fini(struct proxy_ruleset *r)
{
    struct kube_keymap_at at = kube_keymap_seek(&r->pieces, view_make("", 0));
    struct ruleset_piece *piece;

    while ((piece = kube_keymap_next(&r->pieces, &at, NULL)) != NULL) {
        kvs_free(piece);
    }
    kube_keymap_fini(&r->pieces);
    arena_fini(&r->texts);
    list_init(&r->touched);
}

static void ruleset_touch(struct proxy_ruleset *r, struct ruleset_piece *piece)
{
    if (list_empty(&piece->node)) {
        list_push_back(&r->touched, &piece->node);
    }
}

/* Finds or creates the piece with this key. */
static struct ruleset_piece *ruleset_find(struct proxy_ruleset *r, struct kvs_view key)
{
    struct ruleset_piece *piece = kube_keymap_get(&r->pieces, key);
    void *old;

    if (piece != NULL) {
        return piece;
    }
    piece = kvs_calloc(1, sizeof *piece + key.len);
    list_init(&piece->node);
    memcpy(piece->key, key.data, key.len);
    piece->key_len = key.len;
    must(kube_keymap_put(&r->pieces, view_make(piece->key, key.len), piece, &old));
    ruleset_touch(r, piece); /* freed again if nothing holds it */
    return piece;
}

static void
ruleset_take(struct proxy_ruleset *r, const struct proxy_piece *from, struct proxy_held *held)
{
    uint64_t sum = checksum64(from->text.data, from->text.len, 0);
    struct ruleset_piece *piece = ruleset_find(r, from->key);

    if (piece->refs > 0 && piece->wanted != sum) {
        held->refused = true;
        return;
    }
    if (piece->refs == 0) {
        piece->text = arena_dup(&r->texts, from->text);
        ruleset_touch(r, piece);
        piece->wanted = sum;
    }
    piece->refs++;
    held->pieces[held->n++] = piece;
}

void proxy_ruleset_drop(struct proxy_ruleset *r, struct proxy_held *held)
{
    for (size_t i = 0; i < held->n; i++) {
        held->pieces[i]->refs--;
        ruleset_touch(r, held->pieces[i]);
    }
    kvs_free(held->pieces);
    *held = (struct proxy_held){0};
}

void proxy_ruleset_hold(struct proxy_ruleset *r,
                        const struct proxy_piece *first,
                        struct proxy_held *held)
{
    size_t n = 0;

    proxy_ruleset_drop(r, held);
    for (const struct proxy_piece *p = first; p != NULL; p = p->next) {
        n++;
    }
    if (n == 0) {
        return;
    }
    held->pieces = kvs_calloc(n, sizeof(struct ruleset_piece *));
    for (const struct proxy_piece *p = first; p != NULL; p = p->next) {
        ruleset_take(r, p, held);
    }
}

/* --- changes ---------------------------------------------------------------------------------- */

static bool piece_differs(const struct ruleset_piece *piece)
{
    return piece->refs == 0 ? piece->is_written
                            : !piece->is_written || piece->written != piece->wanted;
}

const struct proxy_change *
proxy_ruleset_changes(struct proxy_ruleset *r, struct arena *arena, size_t *ret_n)
{
    struct proxy_change *changes;
    size_t n = 0;

    LIST_FOREACH(it, &r->touched)
    {
        n += piece_differs(list_entry(it, struct ruleset_piece, node));
    }
    changes = arena_calloc(arena, n, sizeof *changes);
    n = 0;
    LIST_FOREACH(it, &r->touched)
    {
        const struct ruleset_piece *piece = list_entry(it, struct ruleset_piece, node);

        if (piece_differs(piece)) {
            changes[n++] = (struct proxy_change){
                .type = piece->refs == 0     ? PROXY_REMOVED
                        : !piece->is_written ? PROXY_ADDED
                                             : PROXY_CHANGED,
                .kind = (unsigned char)piece->key[0],
                .is_six = piece->key[1] != 0,
                .name = view_make(piece->key + PIECE_HEAD, piece->key_len - PIECE_HEAD),
                .text = piece->refs == 0 ? view_make("", 0) : piece->text};
        }
    }
    *ret_n = n;
    return changes;
}

void proxy_ruleset_written(struct proxy_ruleset *r)
{
    struct list *node;

    while ((node = list_pop_front(&r->touched)) != NULL) {
        struct ruleset_piece *piece = list_entry(node, struct ruleset_piece, node);

        piece->text = view_make("", 0);
        piece->written = piece->wanted;
        piece->is_written = true;
        if (piece->refs == 0) {
            (void)kube_keymap_remove(&r->pieces, view_make(piece->key, piece->key_len));
            kvs_free(piece);
        }
    }
    arena_reset(&r->texts);
}
