/* One line of the audit log: an Event of audit.k8s.io/v1, with its members in Kubernetes' order.
 * Pure; any thread. */
#ifndef KUBE_AUDIT_EVENT_H
#define KUBE_AUDIT_EVENT_H

#include "kube/access/audit/policy.h"
#include "kube/object/text/timestamp.h"

/* The data of a request. JSON views are complete values; empty ones are omitted. */
struct audit_event {
    enum audit_level level;
    const char *id;
    struct kvs_view uri; /* as it was sent, with its query */
    const struct kube_access *access;
    const struct kube_user *user;         /* NULL: not authenticated */
    const struct kube_user *impersonated; /* NULL: no impersonation */
    const char *constraint;               /* the verb of a constrained one; NULL: none */
    struct kvs_view sources;              /* JSON; audit_sources_write */
    struct kvs_view agent;
    /* From the object, for when the URL does not have them. */
    struct kvs_view name;
    struct kvs_view namespace;
    struct kvs_view uid;
    struct kvs_view resource_version;
    struct kvs_view status;          /* JSON; audit_status_write */
    struct kvs_view request_object;  /* JSON */
    struct kvs_view response_object; /* JSON */
    const char *decision;            /* of authorization: "allow", "forbid"; NULL: none */
    struct kvs_view reason;
    struct kvs_view violations;  /* JSON: policy violations; empty: none */
    struct kvs_view of_policies; /* their auditAnnotations: JSON members, each after a comma */
    struct kvs_view admission;   /* annotations of plugins: JSON members, each after a comma */
    char issued_id[48];          /* of the token that the request issued; empty: none */
    struct kube_time received;
};

/* Appends the line and a newline. All functions here mark the buffer if out of memory. */
void audit_event_write(const struct audit_event *event,
                       enum audit_stage stage,
                       struct kube_time at,
                       struct buf *to);

/* Appends the source addresses of a request: those in X-Forwarded-For and X-Real-Ip, which any
 * client can set, then the peer's ("127.0.0.1:1234", "[::1]:1234"; empty: it has disconnected). */
void audit_sources_write(struct kvs_view forwarded,
                         struct kvs_view real,
                         struct kvs_view peer,
                         struct buf *to);

/* Appends the responseStatus: the code and, for a Status, its fields. `answer` is empty if the
 * response was not a Status. */
void audit_status_write(struct kvs_view answer, unsigned code, struct buf *to);

/* Appends an object, list or table without managed fields. Invalid JSON is appended unchanged. */
void audit_object_write(struct kvs_view json, struct buf *to);

#endif
