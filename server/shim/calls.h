/* The ttrpc server: containerd's connections, and the calls that are not answered yet. */
#ifndef SHIM_CALLS_H
#define SHIM_CALLS_H

#include "link.h"

/* gRPC's codes. */
enum call_code {
    CALL_UNKNOWN = 2,
    CALL_INVALID = 3,
    CALL_NOT_FOUND = 5,
    CALL_EXISTS = 6,
    CALL_WRONG_STATE = 9,
    CALL_UNIMPLEMENTED = 12,
};

struct method;

struct call {
    struct list node;    /* for whoever holds the call */
    struct list of_link; /* in its connection */
    struct link *link;   /* NULL: that has ended */
    uint32_t stream;
    uint64_t deadline_ms; /* of poller_now_ms; 0: none */
    bool only_waits;      /* it is removed and freed if its connection ends */
    struct kvs_view service;
    struct kvs_view name;
    struct kvs_view payload;
    const struct method *method; /* these two are for the handler */
    struct wire_fields fields;
    uint8_t request[];
};

/* Accepts connections of this process' own user on `listener`. `handle` has to end each call with
 * one of the functions below, at once or later. `abandoned` gets a call that is being carried out
 * when its connection ends. */
void calls_serve(int listener,
                 void (*handle)(struct call *call),
                 void (*abandoned)(struct call *call));

/* Calls `unattended` every few seconds while nobody is connected. */
void calls_watch_absence(void (*unattended)(void));

/* Each frees the call. `message` may be NULL. */
void call_reply(struct call *call, const struct buf *message);
void call_fail(struct call *call, enum call_code code, const char *format, ...) KVS_PRINTF(3, 4);

#endif
