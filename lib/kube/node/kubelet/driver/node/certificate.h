/* A certificate of the node: asked for, awaited, kept with its key in DIR/NAME-current.pem, and
 * renewed in time.
 *
 *   RESTING --due--> ASKING --created--> WAITING --issued--> RESTING
 *                     ^  |                  |
 *                     |  `---> PAUSED <-----'  no answer, or the request is gone
 *                     `----------'
 *
 * A request that was refused stays until somebody deletes it: then the kubelet asks anew. */
#ifndef KUBELET_CERTIFICATE_H
#define KUBELET_CERTIFICATE_H

#include "base/log.h"
#include "base/rand.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/https_call.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/kubelet/certificate.h"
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
    /* The owner's, before it is opened; borrowed. */
    const struct kubelet_certificate_kind *kind;
    struct kube_pki_subject subject;
    const char *dir;
    struct loop *loop;
    struct log *log;
    struct kube_https *https; /* whom to ask */
    bool joins;               /* the node's first one: a restart goes on with the same request */
    void (*renewed)(struct certificate *c);
    void (*expired)(struct certificate *c); /* and there is no other one yet; may be NULL */
    void *ctx;

    char file[CERTIFICATE_PATH_BYTES]; /* DIR/NAME-current.pem */
    struct kube_pki_life life;         /* of what is there; 0: nothing */
    uint64_t n_failures;               /* attempts to get another one that came to nothing */

    enum certificate_state state; /* private from here */
    struct loop_timer timer;
    struct loop_task settle; /* the request's outcome is known */
    struct kube_reflect *watch;
    struct kube_call call;
    struct buf key;
    struct kubelet_certificate_answer answer;
    int64_t due_s; /* when to ask for the next one */
    char uid[40];  /* of the request that is awaited */
    bool seen;     /* in the list that begins the watch */
    bool gone;
    bool refused;
    bool told; /* that somebody has to approve it */
    bool closed;
    unsigned pause_ms;
    struct rng rng;
};

/* Looks for a certificate that still holds (c->life), and sees to the next one. */
KVS_MUST_USE int certificate_open(struct certificate *c, struct kvs_error *error);
/* Before its connection. May be called for one that is all zeroes. */
void certificate_close(struct certificate *c);

/* Forgets the key that a restart would go on with. */
void certificate_forget_key(const struct certificate *c);

#endif
