/* The D-Bus messages needed to talk to systemd: calls with strings, a number or unit properties as
 * arguments, replies, and signals. Native byte order. */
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
    /* The remaining arguments of systemd's StartTransientUnit (`is_new`) or SetUnitProperties. The
     * properties last until the next boot. */
    struct {
        const struct bus_property *properties; /* NULL: it is another call */
        size_t n;
        bool is_new;
    } unit;
};

enum bus_type { BUS_CALL = 1, BUS_RETURN = 2, BUS_ERROR = 3, BUS_SIGNAL = 4 };

/* Views borrow from the input; absent strings are empty. */
struct bus_message {
    uint8_t type;     /* enum bus_type */
    uint32_t answers; /* the serial number of the call that it replies to */
    struct kvs_view interface;
    struct kvs_view member;
    struct kvs_view error;
    struct kvs_view signature;
    struct kvs_view body;
};

/* `serial` is not 0. */
void bus_write_call(const struct bus_call *call, uint32_t serial, struct buf *to);

/* Returns the size of the first message, 0 if it is incomplete, or KVS_E_MALFORMED. */
KVS_MUST_USE int bus_read(struct kvs_view bytes, struct bus_message *ret_message);

/* Reads the first value, which may be inside a variant. False if it has another type. */
bool bus_get_bool(const struct bus_message *m, bool *ret_value);
bool bus_get_u64(const struct bus_message *m, uint64_t *ret_value);
struct kvs_view bus_get_text(const struct bus_message *m); /* "" if it has another type */
/* Parses systemd's JobRemoved signal: the job's unit, and "done" or the reason for the failure. */
bool bus_get_job_end(const struct bus_message *m,
                     struct kvs_view *ret_unit,
                     struct kvs_view *ret_result);

#endif
