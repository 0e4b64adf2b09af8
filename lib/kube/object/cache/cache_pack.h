/* Chooses the base against which a cache packs an object. */
#ifndef KUBE_CACHE_PACK_H
#define KUBE_CACHE_PACK_H

#include "kube/object/cache/cache.h"

/* `item` has just replaced `old`, which may be NULL. */
void cache_pack(struct kube_cache *c, struct kube_item *item, const struct kube_item *old);
void cache_pack_fini(struct kube_cache *c);

#endif
