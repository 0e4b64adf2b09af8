#include "stuck.h"

#include <fnmatch.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/search.h"
#include "objects.h"

static struct {
    enum stuck_fate fate;
    const char *call;
    const char *pattern;
    const char *excuses[16];
    size_t n_excuses;
    char *subject; /* NULL until the call has struck */
    unsigned n_failures;
    uint64_t first_ms;
    uint64_t last_ms;
    bool is_told;
} stuck;

/* Those can only be refused, and without a text. */
static bool is_system_call(void)
{
    return same(stuck.call, "mount") || same(stuck.call, "unmount");
}

/* A refusal has to be quoted. For a call that hangs, its object or a timeout has to be named. */
static void stuck_hear(struct kvs_view text)
{
    if (stuck.subject != NULL && !stuck.is_told) {
        const char *resource = strchr(stuck.call, ':');

        stuck.is_told = stuck.fate == STUCK_REFUSED
                            ? view_contains(text, is_system_call() ? stuck.call : STUCK_REASON)
                            : view_contains(text, stuck.subject) ||
                                  view_contains(text, "eadline") ||
                                  (resource != NULL && view_contains(text, resource + 1));
    }
}

void stuck_hear_event(struct kvs_view json)
{
    if (view_contains(json, "\"Warning\"")) {
        yyjson_doc *doc = yyjson_read(json.data, json.len, 0);
        yyjson_val *event = yyjson_doc_get_root(doc);

        sim_trace("event for %s: %s: %s", json_text(event, "/involvedObject/name"),
                  json_text(event, "/reason"), json_text(event, "/message"));
        yyjson_doc_free(doc);
        stuck_hear(json);
    }
}

void stuck_begin(const char *rule, enum stuck_fate fate)
{
    static const char *const fates[] = {"works", "is refused", "is slow", "hangs"};
    char *rest = NULL;
    const char *excuse;

    stuck.call = strtok_r(kvs_strdup(rule), " ", &rest);
    stuck.fate = is_system_call() ? STUCK_REFUSED : fate;
    stuck.pattern = strtok_r(NULL, " ", &rest);
    while ((excuse = strtok_r(NULL, " ", &rest)) != NULL) {
        kvs_assert(stuck.n_excuses < ARRAY_LEN(stuck.excuses));
        stuck.excuses[stuck.n_excuses++] = excuse;
    }
    sim_on_warning(stuck_hear);
    sim_trace("fault: %s of %s %s for good", stuck.call, stuck.pattern, fates[stuck.fate]);
}

void stuck_end(void)
{
    stuck.fate = STUCK_NOT;
}

bool stuck_concerns(const char *word)
{
    return stuck.fate != STUCK_NOT && strstr(stuck.call, word) != NULL;
}

enum stuck_fate stuck_judge(const char *call, const char *subject)
{
    if (stuck.fate == STUCK_NOT || !same(call, stuck.call)) {
        return STUCK_NOT;
    }
    if (stuck.subject == NULL && fnmatch(stuck.pattern, subject, 0) == 0) {
        stuck.subject = kvs_strdup(subject);
        stuck.first_ms = sim_now_ms();
    }
    if (stuck.subject == NULL || !same(subject, stuck.subject)) {
        return STUCK_NOT;
    }
    sim_trace("%s of %s is stuck", call, subject);
    stuck.n_failures += stuck.fate != STUCK_SLOW;
    stuck.last_ms = sim_now_ms();
    return stuck.fate;
}

bool stuck_blocks(void)
{
    return stuck.fate != STUCK_NOT && stuck.n_failures > 0;
}

bool stuck_excuses(const char *check, const char *name)
{
    for (size_t i = 0; stuck_blocks() && i < stuck.n_excuses; i++) {
        const char *excuse = stuck.excuses[i];
        const char *colon = strchrnul(excuse, ':');

        if (fnmatch(sim_text("%.*s", (int)(colon - excuse), excuse), check, 0) == 0 &&
            (*colon == '\0' ||
             fnmatch(same(colon, ":@") ? stuck.subject : colon + 1, name, 0) == 0)) {
            return true;
        }
    }
    return false;
}

/* Only while the call goes on, with pauses that may double: the first answers may have been lost,
 * or another failure may have used up the rate limit. */
bool stuck_is_silent(void)
{
    return stuck_blocks() && stuck.n_failures > 4 &&
           sim_now_ms() - stuck.last_ms < stuck.last_ms - stuck.first_ms + 60000 && !stuck.is_told;
}
