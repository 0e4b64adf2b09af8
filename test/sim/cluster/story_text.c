/* The macros and random choices in a story's lines. */
#include <ctype.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/cache/keymap.h"
#include "node/machine.h"
#include "objects.h"
#include "story.h"

static struct kube_keymap macros;

static void expand(const char *at, const char *end, char *const *arguments, struct buf *to);

void story_define(const char *name, const char *text)
{
    void *old;

    kvs_assert(kube_keymap_put(&macros, view_str(name), (void *)(uintptr_t)text, &old) == 0);
}

char *story_word(char **text)
{
    char *word = *text + strspn(*text, " ");
    char *end = strchrnul(word, ' ');

    *text = end + strspn(end, " ");
    *end = '\0';
    return word;
}

/* The first of `stops` that is not inside brackets. */
static const char *find_stop(const char *from, const char *stops)
{
    int depth = 0;

    for (const char *at = from; *at != '\0'; at++) {
        if (depth == 0 && strchr(stops, *at) != NULL) {
            return at;
        }
        depth += (*at == '<' || *at == '(') - (*at == '>' || *at == ')');
    }
    sim_fail("story", "a bracket is not closed: %s", from);
}

/* "<1..5>" or "<this|that>". Returns its end. */
static const char *expand_choice(const char *at, char *const *arguments, struct buf *to)
{
    const char *chosen = at + 1;
    char *dots;
    uint64_t low = strtoul(at + 1, &dots, 10);

    if (strncmp(dots, "..", 2) == 0) {
        buf_printf(to, "%d", (int)rng_between(sim_rng(), low, strtoul(dots + 2, NULL, 10)));
        return find_stop(dots, ">") + 1;
    }
    for (uint64_t n = 1; *at != '>'; n++) {
        chosen = rng_below(sim_rng(), n) == 0 ? at + 1 : chosen;
        at = find_stop(at + 1, "|>");
    }
    expand(chosen, find_stop(chosen, "|>"), arguments, to);
    return at + 1;
}

/* "$name" or "$name(FIRST REST)". Returns its end. */
static const char *expand_macro(const char *at, char *const *arguments, struct buf *to)
{
    const char *end = at + 1 + strspn(at + 1, "abcdefghijklmnopqrstuvwxyz_");
    const char *text = kube_keymap_get(&macros, view_between(at + 1, end));
    struct buf given = {0};
    char *inner[2];

    if (view_equal_str(view_between(at, end), "$any_pod_spec")) {
        sim_pod_spec(to, sim_rng());
        return end;
    }
    if (text == NULL) {
        sim_fail("story", "%.*s is not defined", (int)(end - at), at);
    }
    if (*end == '(') {
        expand(end + 1, find_stop(end + 1, ")"), arguments, &given);
        end = find_stop(end + 1, ")") + 1;
    }
    buf_append_u8(&given, 0);
    inner[1] = (char *)given.data;
    inner[0] = story_word(&inner[1]);
    expand(text, text + strlen(text), inner, to);
    buf_fini(&given);
    return end;
}

static void expand(const char *at, const char *end, char *const *arguments, struct buf *to)
{
    while (at < end) {
        if (*at == '<') {
            at = expand_choice(at, arguments, to);
        } else if (*at == '$' && isdigit((unsigned char)at[1])) {
            kvs_assert(arguments != NULL && (at[1] == '1' || at[1] == '2'));
            buf_append_str(to, arguments[at[1] - '1']);
            at += 2;
        } else if (*at == '$') {
            at = expand_macro(at, arguments, to);
        } else {
            size_t len = strcspn(at, "<$");

            len = len < (size_t)(end - at) ? len : (size_t)(end - at);
            buf_append(to, at, len);
            at += len;
        }
    }
}

char *story_expand(const char *text)
{
    struct buf to = {0};

    expand(text, text + strlen(text), NULL, &to);
    buf_append_u8(&to, 0);
    return (char *)to.data;
}
