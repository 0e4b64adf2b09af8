/* One line of the audit log: an Event of audit.k8s.io/v1, with its members in Kubernetes' order.
 * Pure; any thread. */
#ifndef KUBE_AUDIT_EVENT_H
#define KUBE_AUDIT_EVENT_H

#include "kube/access/audit/policy.h"
#include "kube/object/text/timestamp.h"

/* What is known of a request. Views of JSON are whole values; without data they are left out. */
struct audit_event {
    enum audit_level level;
    const char *id;
    struct kvs_view uri; /* as it was sent, with its query */
    const struct kube_access *access;
    const struct kube_user *user;         /* NULL: nobody was recognized */
    const struct kube_user *impersonated; /* NULL: they act as themselves */
    struct kvs_view sources;              /* JSON; audit_sources_write */
    struct kvs_view agent;
    /* Of the object, where the URL does not say it. */
    struct kvs_view name;
    struct kvs_view namespace;
    struct kvs_view uid;
    struct kvs_view resource_version;
    struct kvs_view status;          /* JSON; audit_status_write */
    struct kvs_view request_object;  /* JSON */
    struct kvs_view response_object; /* JSON */
    const char *decision;            /* of authorization: "allow", "forbid"; NULL: not asked */
    struct kvs_view reason;
    struct kvs_view violations;  /* JSON: what policies have against it; without data: nothing */
    struct kvs_view of_policies; /* their auditAnnotations: JSON members, each after a comma */
    struct kvs_view admission;   /* annotations of plugins: JSON members, each after a comma */
    char issued_id[48];          /* of the token that the request has made; empty: none */
    struct kube_time received;
};

/* Appends the line with its end. Out of memory marks the buffer, as everywhere here. */
void audit_event_write(const struct audit_event *event,
                       enum audit_stage stage,
                       struct kube_time at,
                       struct buf *to);

/* Appends the addresses that a request came by: what proxies say in X-Forwarded-For and X-Real-Ip,
 * which anybody can write, and last the one at the other end of the connection ("127.0.0.1:1234",
 * "[::1]:1234"; empty: it has gone). */
void audit_sources_write(struct kvs_view forwarded,
                         struct kvs_view real,
                         struct kvs_view peer,
                         struct buf *to);

/* Appends what the log keeps of an answer: its code, and of a Status what it says. `answer` without
 * data: it was none. */
void audit_status_write(struct kvs_view answer, unsigned code, struct buf *to);

/* Appends an object, list or table without managed fields. What is no JSON stays as it is. */
void audit_object_write(struct kvs_view json, struct buf *to);

#endif
