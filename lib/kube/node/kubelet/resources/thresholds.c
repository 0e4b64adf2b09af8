#include "kube/node/kubelet/resources/thresholds.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quantity.h"

enum { NUMBER_MAX = 32 };

static const char *const names[KUBELET_SIGNAL_COUNT] = {
    [KUBELET_MEMORY_AVAILABLE] = "memory.available",
    [KUBELET_NODEFS_AVAILABLE] = "nodefs.available",
    [KUBELET_NODEFS_INODES] = "nodefs.inodesFree",
    [KUBELET_IMAGEFS_AVAILABLE] = "imagefs.available",
    [KUBELET_IMAGEFS_INODES] = "imagefs.inodesFree",
    [KUBELET_PID_AVAILABLE] = "pid.available",
};

const char *kubelet_signal_name(enum kubelet_signal signal)
{
    kvs_assert(signal < KUBELET_SIGNAL_COUNT);
    return names[signal];
}

int64_t kubelet_part_of(const struct kubelet_part *part, int64_t capacity)
{
    return part->share != 0 ? (int64_t)((double)capacity * (double)part->share) : part->amount;
}

/* --- values ----------------------------------------------------------------------------------- */

/* BEFORE name BETWEEN text */
static int bad(struct buf *why,
               const char *before,
               struct kvs_view name,
               const char *between,
               struct kvs_view text)
{
    buf_append_str(why, before);
    buf_append_view(why, name);
    buf_append_str(why, between);
    buf_append_view(why, text);
    return KVS_E_INVALID;
}

/* Thresholds for containerfs are derived from those of the other two file systems. */
static bool is_derived(struct kvs_view name)
{
    return view_equal_str(name, "containerfs.available") ||
           view_equal_str(name, "containerfs.inodesFree");
}

static int read_signal(struct kvs_view name, enum kubelet_signal *ret, struct buf *why)
{
    for (size_t i = 0; i < KUBELET_SIGNAL_COUNT; i++) {
        if (view_equal_str(name, names[i])) {
            *ret = (enum kubelet_signal)i;
            return 0;
        }
    }
    return bad(why, "unsupported eviction signal ", name, "", VIEW_LITERAL(""));
}

/* "10%" */
static int read_share(struct kvs_view name, struct kvs_view text, float *ret, struct buf *why)
{
    char number[NUMBER_MAX] = "";
    char *end = number;
    float percent = 0;

    if (text.len > 1 && text.len <= sizeof number) {
        memcpy(number, text.data, text.len - 1);
        percent = strtof(number, &end);
    }
    if (end == number || *end != '\0') {
        return bad(why, "", name, ": invalid percentage ", text);
    }
    if (!(percent >= 0)) {
        return bad(why, "eviction percentage threshold ", name, " must be >= 0%: ", text);
    }
    if (percent > 100) {
        return bad(why, "eviction percentage threshold ", name, " must be <= 100%: ", text);
    }
    *ret = percent / 100;
    return 0;
}

static int
read_part(struct kvs_view name, struct kvs_view text, struct kubelet_part *ret, struct buf *why)
{
    struct kube_quantity amount;
    const char *reason;

    if (text.len > 0 && ((const char *)text.data)[text.len - 1] == '%') {
        return read_share(name, text, &ret->share, why);
    }
    if (kube_quantity_parse(text, &amount, &reason) != 0) {
        buf_printf(why, "%.*s: %s", (int)name.len, (const char *)name.data, reason);
        return KVS_E_INVALID;
    }
    if (amount.nano < 0) {
        return bad(why, "eviction threshold ", name, " must be positive: ", text);
    }
    ret->amount = kube_quantity_value(&amount);
    return 0;
}

/* --- lists ------------------------------------------------------------------------------------ */

/* 0% and 100% disable a threshold. */
static int read_one(struct kvs_view name,
                    struct kvs_view value,
                    bool soft,
                    struct kubelet_thresholds *to,
                    struct buf *why)
{
    struct kubelet_threshold t = {.soft = soft};
    int err = read_signal(name, &t.signal, why);

    if (err == 0) {
        err = read_part(name, value, &t.least, why);
    }
    if (err != 0 || t.least.share == 1 || (t.least.share == 0 && view_equal_str(value, "0%"))) {
        return err;
    }
    if (t.least.share == 0 && t.least.amount == 0) {
        return bad(why, "eviction threshold ", name, " must be positive: ", value);
    }
    for (size_t i = 0; i < to->n; i++) {
        if (to->items[i].signal == t.signal && to->items[i].soft == soft) {
            return bad(why, "duplicate eviction threshold ", name, "", VIEW_LITERAL(""));
        }
    }
    to->items[to->n++] = t;
    return 0;
}

static int read_list(const char *list, bool soft, struct kubelet_thresholds *to, struct buf *why)
{
    struct kvs_view name;
    struct kvs_view value;
    int err = 0;

    while (err == 0 && kubelet_next_pair(&list, '<', &name, &value)) {
        if (name.len > 0 && !is_derived(name)) {
            err = read_one(name, value, soft, to, why);
        }
    }
    return err;
}

static int read_grace(const char *list, struct kubelet_thresholds *to, struct buf *why)
{
    struct kvs_view name;
    struct kvs_view value;
    int64_t ns;

    while (kubelet_next_pair(&list, '=', &name, &value)) {
        enum kubelet_signal signal;

        if (is_derived(name)) {
            continue;
        }
        if (read_signal(name, &signal, why) != 0 || kube_duration_parse(value, &ns, why) != 0) {
            return KVS_E_INVALID;
        }
        if (ns < 0) {
            return bad(why, "invalid eviction grace period specified: ", value,
                       ", must be a positive value", VIEW_LITERAL(""));
        }
        for (size_t i = 0; i < to->n; i++) {
            if (to->items[i].soft && to->items[i].signal == signal) {
                to->items[i].grace_ms = ns / 1000000;
            }
        }
    }
    return 0;
}

/* Each soft threshold must have a grace period. */
static int check_grace(const char *all, const struct kubelet_thresholds *t, struct buf *why)
{
    for (size_t i = 0; i < t->n; i++) {
        const char *list = all;
        bool found = !t->items[i].soft;
        struct kvs_view name;
        struct kvs_view value;

        while (!found && kubelet_next_pair(&list, '=', &name, &value)) {
            found = view_equal_str(name, names[t->items[i].signal]);
        }
        if (!found) {
            buf_printf(why, "grace period must be specified for the soft eviction threshold %s",
                       names[t->items[i].signal]);
            return KVS_E_INVALID;
        }
    }
    return 0;
}

static int read_reclaim(const char *list, struct kubelet_thresholds *to, struct buf *why)
{
    struct kvs_view name;
    struct kvs_view value;

    while (kubelet_next_pair(&list, '=', &name, &value)) {
        struct kubelet_part part = {0};
        enum kubelet_signal signal;

        if (is_derived(name)) {
            continue;
        }
        if (read_signal(name, &signal, why) != 0 || read_part(name, value, &part, why) != 0) {
            return KVS_E_INVALID;
        }
        for (size_t i = 0; i < to->n; i++) {
            if (to->items[i].signal == signal) {
                to->items[i].reclaim = part;
            }
        }
    }
    return 0;
}

int kubelet_thresholds_read(const struct kubelet_eviction_texts *texts,
                            struct kubelet_thresholds *ret,
                            struct buf *why)
{
    struct kubelet_thresholds t = {.n = 0};
    int err = read_list(texts->hard, false, &t, why);

    if (err == 0) {
        err = read_list(texts->soft, true, &t, why);
    }
    if (err == 0) {
        err = read_grace(texts->grace, &t, why);
    }
    if (err == 0) {
        err = check_grace(texts->grace, &t, why);
    }
    if (err == 0) {
        err = read_reclaim(texts->reclaim, &t, why);
    }
    if (err == 0) {
        *ret = t;
    }
    return err;
}
