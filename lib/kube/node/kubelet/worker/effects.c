#include "kube/node/kubelet/worker/effects.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"

const char *kubelet_do_name(enum kubelet_do what)
{
    static const char *const names[KUBELET_DO_COUNT] = {
        [KUBELET_PREPARE] = "prepare",
        [KUBELET_RUN_SANDBOX] = "run-sandbox",
        [KUBELET_STOP_SANDBOX] = "stop-sandbox",
        [KUBELET_LOOK_IMAGE] = "look-image",
        [KUBELET_PULL_IMAGE] = "pull-image",
        [KUBELET_CREATE] = "create",
        [KUBELET_START] = "start",
        [KUBELET_POST_START] = "post-start",
        [KUBELET_PRE_STOP] = "pre-stop",
        [KUBELET_STOP] = "stop",
        [KUBELET_HURRY] = "hurry",
        [KUBELET_REMOVE] = "remove",
        [KUBELET_TELL] = "tell",
    };

    kvs_assert(what < KUBELET_DO_COUNT);
    return names[what];
}

void kubelet_effects_init(struct kubelet_effects *e)
{
    *e = (struct kubelet_effects){0};
    arena_init(&e->arena, 0);
}

void kubelet_effects_fini(struct kubelet_effects *e)
{
    arena_fini(&e->arena);
    kvs_free(e->items);
}

void kubelet_effects_clear(struct kubelet_effects *e)
{
    arena_reset(&e->arena);
    e->n = 0;
}

static const char *effects_text(struct kubelet_effects *e, const char *text)
{
    return text != NULL ? arena_strndup(&e->arena, text, strlen(text)) : NULL;
}

void kubelet_effects_add(struct kubelet_effects *e, const struct kubelet_effect *effect)
{
    struct kubelet_effect *items = e->items;

    if (e->n == e->capacity) {
        size_t capacity = e->capacity == 0 ? 16 : e->capacity * 2;

        items = kvs_realloc(items, capacity * sizeof *items);
        e->items = items;
        e->capacity = capacity;
    }
    items[e->n] = *effect;
    items[e->n].id = effects_text(e, effect->id);
    items[e->n].reason = effects_text(e, effect->reason);
    items[e->n].message = effects_text(e, effect->message);
    e->n++;
}
