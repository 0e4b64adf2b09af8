/* Asks of the whole cluster, before and after the change: can everything start, and be reached?
 *
 * Most checks look at one state at a time, and pass their results to survey_result. They run for
 * the state before, and then for the state after, so that only what is newly broken is reported.
 * The others compare both states themselves. `preview check` has only one state, and all in it
 * counts as new. */
#ifndef PREVIEW_ENGINE_CHECKS_SURVEY_H
#define PREVIEW_ENGINE_CHECKS_SURVEY_H

#include "preview_engine/checks/mentions.h"
#include "preview_engine/checks/state.h"

#define GATEWAY_API "gateway.networking.k8s.io"

struct survey {
    struct preview *preview;
    struct state before;
    struct state after;
    bool has_change;
    bool is_changed[KUBE_RES_COUNT]; /* an object of this resource is */
    struct kube_keymap written;      /* the namespaces in which anything is */
    struct kube_keymap namespaces;   /* all, before or after */
    struct map results;              /* of the state before */
};

#define NAMESPACE_EACH(name, set) KEYMAP_EACH(const struct kvs_view, name, set)

/* What a failed test means for something that was not there before. If it was, and passed, the
 * failure always has the rule's severity. */
enum survey_if_new { IF_NEW_FAILS, IF_NEW_WARNS, IF_NEW_PASSES };

struct survey_test {
    struct preview_effect effect;
    enum survey_if_new if_new;
    struct kvs_view aspect; /* tells apart the tests of one victim and rule */
};

/* `fault` is a sentence, or empty if the test has passed. */
void survey_result(struct survey *v,
                   struct state *s,
                   struct survey_test test,
                   struct kvs_view fault);
/* A text that lives as long as the survey. */
struct kvs_view survey_print(struct survey *v, const char *format, ...) KVS_PRINTF(2, 3);
/* `first` if the change has altered it or has made it suffer; otherwise `second`. */
yyjson_mut_val *survey_blame(struct survey *v, yyjson_mut_val *first, yyjson_mut_val *second);
/* Adds to the report's list of what was checked. */
void survey_say(struct survey *v, const char *what);

/* Tests of one state, in one namespace: */
void check_configuration(struct survey *v, struct state *s, struct kvs_view namespace);
void check_services(struct survey *v, struct state *s, struct kvs_view namespace);
void check_addresses(struct survey *v, struct state *s, struct kvs_view namespace);
void check_autoscalers(struct survey *v, struct state *s, struct kvs_view namespace);
void check_budgets(struct survey *v, struct state *s, struct kvs_view namespace);
void check_selectors(struct survey *v, struct state *s, struct kvs_view namespace);
/* In the whole cluster: */
void check_ingresses(struct survey *v, struct state *s);
void check_routes(struct survey *v, struct state *s);
void check_extensions(struct survey *v, struct state *s);
void check_bindings(struct survey *v, struct state *s);
/* Comparisons: */
void check_next_pods(struct survey *v, const struct kube_keymap *namespaces);
void check_configuration_changes(struct survey *v);
void check_service_changes(struct survey *v);
void check_hosts(struct survey *v);
void check_replicas(struct survey *v);
void check_mounts(struct survey *v);
void check_deletions(struct survey *v);
void check_definitions(struct survey *v);
void check_custom_references(struct survey *v);
void check_permissions(struct survey *v);
void check_network(struct survey *v);
void check_control_plane(struct survey *v);
void check_unread(struct survey *v);

/* --- ingresses.c, routes.c, hosts.c --- */

struct survey_backend {
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *port; /* a name or a number */
};

/* Tests that a Service takes connections. The aspect says in words what leads to it. */
void survey_backend(struct survey *v,
                    struct state *s,
                    struct survey_test test,
                    struct survey_backend b);
/* Tests that a TLS Secret exists. */
void survey_certificate(struct survey *v,
                        struct state *s,
                        struct survey_test test,
                        struct kvs_view namespace,
                        struct kvs_view name);

/* The storage names of Gateway API's routes, ended by NULL. */
extern const char *const route_storages[];
/* True if an Ingress or a route leads to the Service. */
bool hosts_lead_to(struct state *s, yyjson_mut_val *service);

/* --- addresses.c --- */

void mention_each(struct state *s, const struct workload *w, mention_fn *fn, void *ctx);

#endif
