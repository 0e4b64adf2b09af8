#include "kube/node/kubelet/driver/runtime/retries.h"

#include <string.h>

#include "base/backoff.h"
#include "base/checksum.h"

enum { FIRST_MS = 1000, MOST_MS = 64 * 1000 };

bool retries_take(struct retries *r, const char *id, uint64_t now_ms)
{
    uint64_t hash = checksum64(id, strlen(id), 0);
    struct retry *found = &r->items[0];

    for (size_t i = 1; i < RETRIES_MAX && found->id != hash; i++) {
        if (r->items[i].id == hash || r->items[i].due_ms < found->due_ms) {
            found = &r->items[i];
        }
    }
    if (found->id != hash) {
        *found = (struct retry){.id = hash};
    } else if (now_ms < found->due_ms) {
        return false;
    }
    found->wait_ms = backoff_next(found->wait_ms, FIRST_MS, MOST_MS);
    found->due_ms = now_ms + found->wait_ms;
    return true;
}
