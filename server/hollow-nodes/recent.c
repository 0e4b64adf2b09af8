#include "recent.h"

#include "base/must.h"

void recents_init(struct recents *r)
{
    map_init(&r->by_hash);
    list_init(&r->by_age);
    r->n_used = 0;
}

void recents_fini(struct recents *r)
{
    map_fini(&r->by_hash);
}

struct recent *recents_find(struct recents *r, uint64_t hash, int64_t since_ms)
{
    struct recent *recent = map_get(&r->by_hash, hash);

    return recent != NULL && recent->last_ms >= since_ms ? recent : NULL;
}

/* A place for `hash`, in no list: its own, a new one, or that of the oldest. */
static struct recent *recents_place(struct recents *r, uint64_t hash)
{
    struct recent *recent = map_get(&r->by_hash, hash);

    if (recent != NULL) {
        list_remove(&recent->node);
        return recent;
    }
    if (r->n_used < RECENT_MAX) {
        return &r->places[r->n_used++];
    }
    recent = list_entry(list_pop_front(&r->by_age), struct recent, node);
    (void)map_remove(&r->by_hash, recent->hash);
    return recent;
}

struct recent *recents_add(struct recents *r, uint64_t hash, int64_t now_ms, uint64_t number)
{
    struct recent *recent = recents_place(r, hash);

    *recent = (struct recent){
        .hash = hash, .first_ms = now_ms, .last_ms = now_ms, .number = number, .count = 1};
    list_push_back(&r->by_age, &recent->node);
    must(map_put(&r->by_hash, hash, recent));
    return recent;
}

void recents_again(struct recents *r, struct recent *recent, int64_t now_ms)
{
    recent->count++;
    recent->last_ms = now_ms;
    list_remove(&recent->node);
    list_push_back(&r->by_age, &recent->node);
}
