/* Requests for tests of lib/kube/access/flow: who, and what of. */
#ifndef UNIT_KUBE_FLOW_REQUESTS_H
#define UNIT_KUBE_FLOW_REQUESTS_H

#include "kube_json_text.h"

#include "base/arena.h"
#include "kube/access/flow/flow.h"

#define MS UINT64_C(1000000)

struct caller {
    struct arena arena;
    struct kvs_view groups[4];
    struct kube_user user;
    struct kube_access access;
};

/* `who` is a user and groups, with commas; `what` a method and a path with its query. */
static inline void caller_init(struct caller *c, const char *who, const char *what)
{
    const char *path = strchr(what, ' ') + 1;
    size_t len = strcspn(path, "?");
    struct kvs_view item;

    *c = (struct caller){.user = {.groups = c->groups}};
    arena_init(&c->arena, 0);
    assert_true(view_next_item(&who, &c->user.name));
    while (view_next_item(&who, &item)) {
        c->groups[c->user.n_groups++] = item;
    }
    assert_int_equal(kube_access_parse(&c->arena, view_make(what, (size_t)(path - 1 - what)),
                                       view_make(path, len),
                                       view_str(path[len] == '?' ? path + len + 1 : ""),
                                       &c->access),
                     0);
}

static inline void caller_fini(struct caller *c)
{
    arena_fini(&c->arena);
}

#endif
