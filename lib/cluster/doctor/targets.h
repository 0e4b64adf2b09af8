/* What a pod on this node should be able to reach now. */
#ifndef CLUSTER_DOCTOR_TARGETS_H
#define CLUSTER_DOCTOR_TARGETS_H

#include "cluster/doctor/doctor.h"
#include "cluster/doctor/probe.h"

enum target_kind {
    TARGET_PEER,        /* a pod on another node */
    TARGET_SIZE,        /* the same with large packets */
    TARGET_API,         /* an API server's own address */
    TARGET_DNS,         /* a DNS pod's own address */
    TARGET_SERVICE,     /* the service `kubernetes` */
    TARGET_DNS_SERVICE, /* over UDP and TCP */
};

struct target {
    struct probe probe;
    enum target_kind kind;
    const char *node; /* "" for a service */
};

struct targets {
    struct probe *first;     /* each is part of a target */
    yyjson_mut_val *notes;   /* what was left out */
    const char *dns_problem; /* why no DNS pod is ready; NULL if one is, or may be soon */
    bool is_dns_closed;      /* by a NetworkPolicy, for all pods */
    bool is_from_machine;    /* a pod's position cannot be used */
};

/* `mtu` is that of pods; 0 if the pod network is not Keelson's. */
struct targets targets_find(const struct doctor *d, unsigned mtu);

#endif
