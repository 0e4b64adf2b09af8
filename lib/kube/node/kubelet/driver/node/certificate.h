/* Requests a node certificate, stores it with its key in DIR/NAME-current.pem, and renews it before
 * it expires.
 *
 *   RESTING --due--> ASKING --created--> WAITING --issued--> RESTING
 *                     ^  |                  |
 *                     |  `---> PAUSED <-----'  an error, or the request was deleted
 *                     `----------'
 *
 * After a denied request, the kubelet waits until the request is deleted and then creates a new
 * one. */
#ifndef KUBELET_CERTIFICATE_H
#define KUBELET_CERTIFICATE_H

#include "base/log.h"
#include "base/rand.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/https_call.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/kubelet/node/certificate.h"
#include "kube/access/pki/pair.h"
#include "loop/loop.h"

enum { CERTIFICATE_PATH_BYTES = 4096 + 64 };

enum certificate_state {
    CERTIFICATE_RESTING,
    CERTIFICATE_ASKING,
    CERTIFICATE_WAITING,
    CERTIFICATE_PAUSED,
};

struct certificate {
    /* Set by the owner before certificate_open; borrowed. */
    const struct kubelet_certificate_kind *kind;
    struct kube_pki_subject subject;
    const char *dir;
    struct loop *loop;
    struct log *log;
    struct kube_https *https; /* connection to the API server */
    bool joins;               /* the first certificate; a restart resumes the request */
    void (*renewed)(struct certificate *c);
    void (*expired)(struct certificate *c); /* and is not yet renewed; may be NULL */
    void *ctx;

    char file[CERTIFICATE_PATH_BYTES]; /* DIR/NAME-current.pem */
    struct kube_pki_life life;         /* of the stored certificate; 0: none */
    uint64_t n_failures;               /* failed attempts to get a new one */

    enum certificate_state state; /* private from here */
    struct loop_timer timer;
    struct loop_task settle; /* the request's outcome is known */
    struct kube_reflect *watch;
    struct kube_call call;
    struct buf key;
    struct kubelet_certificate_answer answer;
    int64_t due_s; /* when to request the next one */
    char uid[40];  /* of the pending request */
    bool seen;     /* in the watch's initial list */
    bool gone;
    bool refused;
    bool told; /* the need for approval has been logged */
    bool closed;
    unsigned pause_ms;
    struct rng rng;
};

/* Loads a valid stored certificate, if any (see c->life), and schedules the next request. */
KVS_MUST_USE int certificate_open(struct certificate *c, struct kvs_error *error);
/* Call before closing its connection. `c` may be all zeroes. */
void certificate_close(struct certificate *c);

/* Deletes the key that a restart would reuse. */
void certificate_forget_key(const struct certificate *c);

#endif
