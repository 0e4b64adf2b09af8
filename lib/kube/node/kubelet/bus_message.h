/* Messages of D-Bus, as far as talking to systemd needs them: calls whose arguments are texts, a
 * number or properties of a unit, and what is answered and announced. In the machine's byte order.
 */
#ifndef KUBE_KUBELET_BUS_MESSAGE_H
#define KUBE_KUBELET_BUS_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kvstore/err.h"

enum { BUS_TEXTS_MAX = 4 };

struct bus_property {
    const char *name;
    char type; /* 'b' or 't' */
    int64_t value;
};

struct bus_call {
    const char *service;
    const char *path;
    const char *interface;
    const char *member;
    const char *texts[BUS_TEXTS_MAX]; /* NULL: no more */
    int32_t number;                   /* follows them */
    bool has_number;
    /* The rest of the arguments of systemd's StartTransientUnit (`is_new`) or SetUnitProperties,
     * which then lasts until the next boot. */
    struct {
        const struct bus_property *properties; /* NULL: it is another call */
        size_t n;
        bool is_new;
    } unit;
};

enum bus_type { BUS_CALL = 1, BUS_RETURN = 2, BUS_ERROR = 3, BUS_SIGNAL = 4 };

/* Views borrow from what was read; absent texts are empty. */
struct bus_message {
    uint8_t type;     /* enum bus_type */
    uint32_t answers; /* the serial number of a call */
    struct kvs_view interface;
    struct kvs_view member;
    struct kvs_view error;
    struct kvs_view signature;
    struct kvs_view body;
};

/* `serial` is not 0. */
void bus_write_call(const struct bus_call *call, uint32_t serial, struct buf *to);

/* Returns how many bytes the first message has, 0 if some of them are missing, KVS_E_MALFORMED. */
KVS_MUST_USE int bus_read(struct kvs_view bytes, struct bus_message *ret_message);

/* What is in it, which may be within a variant; false if it is something else. */
bool bus_get_bool(const struct bus_message *m, bool *ret_value);
bool bus_get_u64(const struct bus_message *m, uint64_t *ret_value);
struct kvs_view bus_get_text(const struct bus_message *m); /* "" if it is something else */
/* The signal JobRemoved of systemd: the job's unit, and "done" or why not. */
bool bus_get_job_end(const struct bus_message *m,
                     struct kvs_view *ret_unit,
                     struct kvs_view *ret_result);

#endif
