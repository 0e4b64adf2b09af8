#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"

/* As many as tables of all kinds of taints and resources can reasonably give. */
#define SCHED_VERDICTS_MAX 20000

#define SAYS(text)                                                                                 \
    {                                                                                              \
        (text), sizeof(text)                                                                       \
    } /* with the 0 byte */

static const struct sched_reason verdict_fixed[SCHED_SAID_COUNT] = {
    [SCHED_FITS] = {.text = {"", 0}},
    [SCHED_SAID_UNSCHEDULABLE] = {.text = SAYS("node(s) were unschedulable"),
                                  .plugin = SCHED_PLUGIN_UNSCHEDULABLE},
    [SCHED_SAID_FEATURES] = {.text = SAYS("node(s) didn't match Pod's required features"),
                             .plugin = SCHED_PLUGIN_FEATURES},
    [SCHED_SAID_NODE_AFFINITY] = {.text = SAYS("node(s) didn't match Pod's node affinity/selector"),
                                  .plugin = SCHED_PLUGIN_AFFINITY},
    [SCHED_SAID_NODE_CONFLICT] = {.text = SAYS("pod affinity terms conflict"),
                                  .plugin = SCHED_PLUGIN_AFFINITY},
    [SCHED_SAID_NOT_NAMED] = {.text = SAYS("node(s) didn't satisfy plugin(s) [NodeAffinity]"),
                              .plugin = SCHED_PLUGIN_AFFINITY},
    [SCHED_SAID_ENFORCED] = {.text = SAYS("node(s) didn't match scheduler-enforced node affinity"),
                             .plugin = SCHED_PLUGIN_AFFINITY},
    [SCHED_SAID_DISK] = {.text = SAYS("node(s) had no available disk"),
                         .plugin = SCHED_PLUGIN_RESTRICTIONS,
                         .resolvable = true},
    [SCHED_SAID_ONE_POD] = {.text = SAYS("node has pod using PersistentVolumeClaim with the same "
                                         "name and ReadWriteOncePod access mode"),
                            .plugin = SCHED_PLUGIN_RESTRICTIONS,
                            .resolvable = true},
    [SCHED_SAID_ZONE] = {.text = SAYS("node(s) had no available volume zone"),
                         .plugin = SCHED_PLUGIN_ZONE},
    [SCHED_SAID_PORTS] = {.text =
                              SAYS("node(s) didn't have free ports for the requested pod ports"),
                          .plugin = SCHED_PLUGIN_PORTS,
                          .resolvable = true},
    [SCHED_SAID_NO_VOLUMES] = {.text =
                                   SAYS("node(s) didn't find available persistent volumes to bind"),
                               .plugin = SCHED_PLUGIN_VOLUMES},
    [SCHED_SAID_LOST_VOLUME] =
        {.text = SAYS("node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"),
         .plugin = SCHED_PLUGIN_VOLUMES},
    [SCHED_SAID_VOLUME_AFFINITY] = {.text = SAYS("node(s) had volume node affinity conflict"),
                                    .plugin = SCHED_PLUGIN_VOLUMES},
    [SCHED_SAID_UNBOUND] = {.text = SAYS("pod has unbound immediate PersistentVolumeClaims"),
                            .plugin = SCHED_PLUGIN_VOLUMES},
    [SCHED_SAID_VOLUME_LIMIT] = {.text = SAYS("node(s) exceed max volume count"),
                                 .plugin = SCHED_PLUGIN_LIMITS,
                                 .resolvable = true},
    [SCHED_SAID_NO_ROOM] = {.text = SAYS("node(s) did not have enough free storage"),
                            .plugin = SCHED_PLUGIN_VOLUMES},
    [SCHED_SAID_SPREAD] = {.text = SAYS("node(s) didn't match pod topology spread constraints"),
                           .plugin = SCHED_PLUGIN_SPREAD,
                           .resolvable = true},
    [SCHED_SAID_SPREAD_LABEL] =
        {.text = SAYS("node(s) didn't match pod topology spread constraints (missing required "
                      "label)"),
         .plugin = SCHED_PLUGIN_SPREAD},
    [SCHED_SAID_NEAR] = {.text = SAYS("node(s) didn't match pod affinity rules"),
                         .plugin = SCHED_PLUGIN_INTERPOD},
    [SCHED_SAID_APART] = {.text = SAYS("node(s) didn't match pod anti-affinity rules"),
                          .plugin = SCHED_PLUGIN_INTERPOD,
                          .resolvable = true},
    [SCHED_SAID_OTHERS] = {.text = SAYS("node(s) didn't satisfy existing pods anti-affinity rules"),
                           .plugin = SCHED_PLUGIN_INTERPOD,
                           .resolvable = true},
    [SCHED_SAID_NO_VICTIMS] = {.text = SAYS("No preemption victims found for incoming pod")},
    [SCHED_SAID_NO_HELP] = {.text = SAYS("Preemption is not helpful for scheduling")},
};

static int verdicts_reserve(struct sched *s)
{
    size_t max = s->verdicts_max > 0 ? s->verdicts_max * 2 : 64;
    struct sched_reason *verdicts;

    if (s->n_verdicts < s->verdicts_max) {
        return 0;
    }
    verdicts = kvs_realloc(s->verdicts, max * sizeof *verdicts);
    if (verdicts == NULL) {
        return KVS_E_NOMEM;
    }
    s->verdicts = verdicts;
    s->verdicts_max = max;
    return 0;
}

int sched_verdicts_init(struct sched *s)
{
    kube_keymap_init(&s->verdict_keys);
    if (verdicts_reserve(s) != 0) {
        return KVS_E_NOMEM;
    }
    kvs_assert(s->verdicts_max >= SCHED_SAID_COUNT);
    memcpy(s->verdicts, verdict_fixed, sizeof verdict_fixed);
    s->n_verdicts = SCHED_SAID_COUNT;
    if (kube_gates_minor(s->gates) >= 33) {
        s->verdicts[SCHED_SAID_VOLUME_AFFINITY].text =
            (struct kvs_view)SAYS("node(s) didn't match PersistentVolume's node affinity");
    }
    if (kube_gates_minor(s->gates) >= 34) {
        s->verdicts[SCHED_SAID_ONE_POD].text =
            (struct kvs_view)SAYS("node(s) unavailable due to PersistentVolumeClaim with "
                                  "ReadWriteOncePod access mode already in-use by another pod");
    }
    return 0;
}

static void verdicts_drop(struct sched *s)
{
    while (s->n_verdicts > SCHED_SAID_COUNT) {
        kvs_free((void *)s->verdicts[--s->n_verdicts].key.data);
    }
    kube_keymap_fini(&s->verdict_keys);
}

void sched_verdicts_fini(struct sched *s)
{
    verdicts_drop(s);
    kvs_free(s->verdicts);
}

void sched_verdicts_prune(struct sched *s)
{
    if (s->n_verdicts >= SCHED_VERDICTS_MAX) {
        verdicts_drop(s);
        kube_keymap_init(&s->verdict_keys);
        s->epoch++; /* Plans name verdicts by their number. */
    }
}

int sched_verdict_get(struct sched *s,
                      enum sched_plugin_id plugin,
                      bool resolvable,
                      struct kvs_view text,
                      sched_verdict *ret_verdict)
{
    struct sched_reason *reason;
    uintptr_t found;
    char *key;

    buf_clear(&s->scratch);
    buf_append_u8(&s->scratch, (uint8_t)plugin);
    buf_append_u8(&s->scratch, resolvable);
    buf_append_view(&s->scratch, text);
    if (s->scratch.failed) {
        return KVS_E_NOMEM;
    }
    found = (uintptr_t)kube_keymap_get(&s->verdict_keys, buf_view(&s->scratch));
    if (found != 0) {
        *ret_verdict = (sched_verdict)found;
        return 0;
    }
    key = kvs_strndup((char *)s->scratch.data, s->scratch.len);
    if (key == NULL || verdicts_reserve(s) != 0 ||
        sched_keep(&s->verdict_keys, view_make(key, s->scratch.len),
                   (void *)(uintptr_t)s->n_verdicts) != 0) {
        kvs_free(key);
        return KVS_E_NOMEM;
    }
    reason = &s->verdicts[s->n_verdicts];
    *reason = (struct sched_reason){.key = view_make(key, s->scratch.len),
                                    .text = view_make(key + 2, text.len),
                                    .plugin = (uint8_t)plugin,
                                    .resolvable = resolvable};
    *ret_verdict = (sched_verdict)s->n_verdicts++;
    return 0;
}

int sched_verdict_say(struct sched *s,
                      enum sched_plugin_id plugin,
                      sched_verdict *ret_verdict,
                      const char *format,
                      ...)
{
    char text[1024]; /* as much as an event has */
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return sched_verdict_get(s, plugin, false, view_make(text, strlen(text) + 1), ret_verdict);
}

/* ---- in words ---- */

void sched_verdicts_clear(struct sched *s)
{
    for (size_t i = 0; i < s->n_verdicts; i++) {
        s->verdicts[i].count = 0;
    }
}

unsigned sched_verdicts_plugins(const struct sched *s)
{
    unsigned plugins = 0;

    for (size_t i = 1; i < s->n_verdicts; i++) {
        plugins |= s->verdicts[i].count > 0 ? 1U << s->verdicts[i].plugin : 0;
    }
    return plugins;
}

struct counted {
    const char *text;
    size_t count;
};

static int compare_texts(const void *a, const void *b)
{
    return strcmp(((const struct counted *)a)->text, ((const struct counted *)b)->text);
}

/* Sorted as texts, with their numbers in front: "10 x" comes before "2 y". */
static int compare_lines(const void *a, const void *b)
{
    const struct counted *left = a;
    const struct counted *right = b;
    char left_count[24];
    char right_count[24];
    int order;

    (void)snprintf(left_count, sizeof left_count, "%zu ", left->count);
    (void)snprintf(right_count, sizeof right_count, "%zu ", right->count);
    order = strcmp(left_count, right_count);
    return order != 0 ? order : strcmp(left->text, right->text);
}

/* The reasons of all nodes, each once. Returns how many; `list` has room. */
static size_t reasons_collect(const struct sched *s, struct counted *list)
{
    size_t n = 0;
    size_t kept = 0;

    for (size_t i = 1; i < s->n_verdicts; i++) {
        const struct sched_reason *r = &s->verdicts[i];
        const char *text = r->text.data;

        for (; r->count > 0 && text < (const char *)r->text.data + r->text.len;
             text += strlen(text) + 1) {
            list[n++] = (struct counted){text, r->count};
        }
    }
    if (n == 0) {
        return 0;
    }
    qsort(list, n, sizeof *list, compare_texts);
    for (size_t i = 1; i < n; i++) {
        if (strcmp(list[i].text, list[kept].text) == 0) {
            list[kept].count += list[i].count;
        } else {
            list[++kept] = list[i];
        }
    }
    qsort(list, kept + 1, sizeof *list, compare_lines);
    return kept + 1;
}

static size_t reasons_count(const struct sched *s)
{
    size_t n = 0;

    for (size_t i = 1; i < s->n_verdicts; i++) {
        const char *text = s->verdicts[i].text.data;

        for (size_t at = 0; s->verdicts[i].count > 0 && at < s->verdicts[i].text.len; at++) {
            n += text[at] == '\0';
        }
    }
    return n;
}

int sched_verdicts_print(struct sched *s, struct buf *to)
{
    struct counted *list = kvs_calloc(reasons_count(s), sizeof *list);
    size_t n;

    if (list == NULL) {
        return KVS_E_NOMEM;
    }
    n = reasons_collect(s, list);
    buf_printf(to, "0/%zu nodes are available:", s->n_order);
    for (size_t i = 0; i < n; i++) {
        buf_printf(to, "%s %zu %s", i > 0 ? "," : "", list[i].count, list[i].text);
    }
    buf_append_str(to, n > 0 ? "." : "");
    kvs_free(list);
    return to->failed ? KVS_E_NOMEM : 0;
}
