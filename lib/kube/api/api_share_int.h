/* Shared by api_share.c and api_share_time.c. */
#ifndef KUBE_API_SHARE_INT_H
#define KUBE_API_SHARE_INT_H

#include "base/map.h"
#include "kube/api/api_share.h"
#include "kube/api/api_workers.h"

enum { COMPANY_MS = 1000 }; /* a client counts as active this long after a request */

/* Which client is using the thread, and since when. */
struct stopwatch {
    unsigned depth;
    bool is_on;
    bool may_ban;
    uint64_t id;
    uint64_t lap_ns;
    uint64_t read_ns; /* when the CPU clock was last read */
    uint64_t cpu_ns;  /* its value then */
};

struct api_shares {
    struct loop *loop;
    struct kube_pacer pacer;
    struct api_workers workers;
    struct stopwatch watch;
    struct map clients; /* struct share, by id; only clients with state to keep */
    uint64_t seed;      /* of ids, so that no name can be chosen to collide with another client's */
    uint64_t last_id;   /* of the last request */
    uint64_t last_ms;
    uint64_t other_ms; /* of the last request of any other client */
};

struct share {
    struct api_shares *all;
    struct loop *loop;
    uint64_t id;
    size_t under_way_bytes;
    unsigned n_small;
    uint64_t spent_ns; /* since the last pause */
    uint64_t turn_ms;  /* the turn of the loop in which it last worked ... */
    uint64_t turn_ns;  /* ... and for how long */
    uint64_t paused_until_ms;
    uint64_t banned_until_ms;
    uint64_t kept_until_ms;
    struct list waiting; /* struct api_turn.node */
    unsigned n_waiting;
    struct loop_timer due; /* starts the next call, or frees this */
};

extern const struct kube_pacer shares_pacer;

bool client_is_system(const struct api_call *c);
/* True if a client other than `id` is active. */
bool shares_have_company(const struct api_shares *all, uint64_t id, uint64_t now_ms);
/* The client's share, created if needed; it frees itself. NULL if out of memory. */
struct share *share_get(struct api_shares *all, uint64_t id);
/* The remaining time of its pause. */
uint64_t share_pause_ms(const struct share *s);
/* Schedules a check of the waiting calls for the end of the pause. */
void share_wake(struct share *s);

#endif
