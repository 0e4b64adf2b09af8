#include "site.h"

#include <unistd.h>

#include "cluster/installed/state/state.h"
#include "cluster/plan/paths.h"

enum { RECENT_MS = 10000 };

#define MARKER_LIST "/api/v1/namespaces?fieldSelector=metadata.name%3Dkube-system"
#define MARKER_KEY  "/registry/namespaces/kube-system"

static bool open_tls(struct tls_options options, struct tls_context **ret_tls)
{
    struct kvs_error error = {0};

    return tls_context_new_client(&options, ret_tls, &error) == 0 || fail("%s", error.msg);
}

static bool open_tls_of(const char *file, struct tls_context **ret_tls)
{
    struct kvs_error error = {0};
    struct kubeconfig config;
    bool ok;

    if (kubeconfig_read(file, &config, &error) != 0) {
        return fail("%s", error.msg);
    }
    ok = open_tls(config.tls, ret_tls);
    kubeconfig_fini(&config);
    return ok;
}

bool site_open(struct site *s, const struct net_addr *api, const struct tls_options *given)
{
    const char *pki = s->cluster.pki_dir;
    const char *list = s->store_urls;
    struct net_addr address;

    if (list != NULL) {
        for (struct kvs_view url; view_next_item(&list, &url);) {
            if (net_addr_parse(text_of(url), &address) != 0) {
                return fail("--etcd-servers: %s is not like https://HOST:PORT", text_of(url));
            }
        }
        return open_tls(*given, &s->store_tls);
    }
    if (cluster_pid(&s->cluster) != 0 && api->port == s->cluster.saved.port) {
        s->kind = SITE_LOCAL;
        s->embeds_store = cluster_embeds_store(&s->cluster);
        /* The scheduler and the controller manager sign their own certificates. */
        return open_tls((struct tls_options){.cert_file = textf("%s/admin.crt", pki),
                                             .key_file = textf("%s/admin.key", pki),
                                             .insecure_skip_verify = true},
                        &s->control_tls) &&
               open_tls((struct tls_options){.cert_file = textf("%s/store/client.crt", pki),
                                             .key_file = textf("%s/store/client.key", pki),
                                             .ca_file = textf("%s/store/ca.crt", pki)},
                        &s->store_tls);
    }
    if (access(HOST_PKI "/store-client.pem", R_OK) == 0) {
        s->kind = SITE_INSTALLED;
        return open_tls_of(HOST_MASTER_CONF, &s->control_tls) &&
               open_tls_of(HOST_STORE_CONF, &s->store_tls);
    }
    return true;
}

/* --- the store -------------------------------------------------------------------------------- */

static yyjson_mut_val *store_urls(const struct site *s)
{
    yyjson_mut_val *urls = jsonf("[]");
    const char *list = s->store_urls;
    struct host h;

    for (struct kvs_view url; list != NULL && view_next_item(&list, &url);) {
        json_push(urls, text_of(url));
    }
    for (unsigned i = 0; s->kind == SITE_LOCAL && i < s->cluster.saved.store_nodes; i++) {
        json_push(urls, textf("https://127.0.0.1:%u", s->cluster.saved.store_port + 2 * i));
    }
    if (s->kind == SITE_INSTALLED && host_load(&h)) {
        JSON_EACH_KEY(name, cluster_has_own_store(&h.cluster) ? h.cluster.servers : NULL) {
            json_push(urls, textf("https://%s:" HOST_STORE_PORT,
                                  json_str(yyjson_mut_obj_iter_get_val(name), "")));
        }
    }
    return urls;
}

struct answer store_ask(struct report *r, const char *url, const char *path, const char *body)
{
    return report_ask(r, (struct question){url, r->dashboard->site.store_tls, path, body, NULL});
}

struct answer
store_ask_any(struct report *r, const char *path, const char *body, const char **ret_url)
{
    struct answer best = {.problem = "no member is known"};
    unsigned n_pending = r->n_pending;

    JSON_EACH(url, store_urls(&r->dashboard->site)) {
        struct answer a = store_ask(r, json_str(url, ""), path, body);

        /* The earliest, so that later runs of the report get the same one. */
        if (a.ok ? !best.ok || a.arrival < best.arrival : !best.ok && !best.is_pending) {
            best = a;
            if (ret_url != NULL) {
                *ret_url = json_str(url, "");
            }
        }
    }
    r->n_pending = n_pending + best.is_pending;
    return best;
}

/* --- the check -------------------------------------------------------------------------------- */

static struct verdict no_answer(const char *server, struct answer a)
{
    bool is_refusal = a.status == 401 || a.status == 403;

    return (struct verdict){.status = a.is_pending ? 0
                                      : is_refusal ? 403
                                                   : 502,
                            .reason = is_refusal ? "Forbidden" : "Unreachable",
                            .message = textf("%s: %s", server, a.problem)};
}

/* An encrypted value does not show its UID. */
static bool is_same_object(yyjson_mut_val *object, yyjson_mut_val *stored)
{
    struct kvs_view value = text_from_base64(json_str(stored, "value"));
    const char *uid = json_str(object, "metadata.uid");

    return *uid != '\0' && value.len > 0 &&
           json_decimal(object, "metadata.resourceVersion") ==
               json_decimal(stored, "mod_revision") &&
           (view_starts_with(value, "k8s:enc:") ||
            memmem(value.data, value.len, uid, strlen(uid)) != NULL);
}

/* The namespace kube-system identifies a cluster. A restored copy has the same one, so the store's
 * revision must also lie between two that the API server reports before and after. */
static struct verdict check_identity(struct report *r)
{
    struct answer before = report_get(r, MARKER_LIST);
    struct verdict passed = {.status = 200};
    struct answer stored;
    struct answer after;
    long long revision;

    if (!before.ok) {
        return no_answer("API server", before);
    }
    stored =
        store_ask_any(r, "/v3/kv/range",
                      textf("{\"key\":\"%s\"}", text_base64(view_str(MARKER_KEY))), &passed.member);
    if (!stored.ok) {
        return no_answer("store", stored);
    }
    after = report_get(r, MARKER_LIST "&watch=false"); /* spelled differently, to be sent again */
    if (!after.ok) {
        return no_answer("API server", after);
    }
    revision = json_decimal(stored.json, "header.revision");
    if (!is_same_object(yyjson_mut_arr_get_first(json_find(after.json, "items")),
                        yyjson_mut_arr_get_first(json_find(stored.json, "kvs"))) ||
        revision < json_decimal(before.json, "metadata.resourceVersion") ||
        revision > json_decimal(after.json, "metadata.resourceVersion")) {
        return (struct verdict){404, "NoStore",
                                textf("the store at %s belongs to another cluster", passed.member),
                                NULL};
    }
    return passed;
}

static struct verdict check_now(struct report *r)
{
    struct answer review = report_ask(
        r, (struct question){
               .path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
               .body = "{\"apiVersion\":\"authorization.k8s.io/v1\","
                       "\"kind\":\"SelfSubjectAccessReview\",\"spec\":{\"resourceAttributes\":"
                       "{\"verb\":\"*\",\"group\":\"*\",\"resource\":\"*\"}}}"});

    if (!review.ok) {
        return no_answer("API server", review);
    }
    if (!yyjson_mut_is_true(json_find(review.json, "status.allowed"))) {
        return (struct verdict){403, "Forbidden",
                                "only a user with all rights on all resources may see the store",
                                NULL};
    }
    return check_identity(r);
}

struct verdict site_check(struct report *r, enum site_need need)
{
    struct site *s = &r->dashboard->site;
    bool may_reuse = need == SITE_HEALTH && s->checked_ms != 0;
    struct verdict v;

    if (s->store_tls == NULL) {
        return (struct verdict){404, "NoStore",
                                "the store is not known here: run the dashboard as root on a "
                                "control plane machine, or pass --dir or --etcd-servers",
                                NULL};
    }
    if (may_reuse && r->started_ms < s->checked_ms + RECENT_MS) {
        return (struct verdict){.status = 200};
    }
    v = check_now(r);
    if (v.status == 502 && may_reuse) {
        v.status = 200;
    }
    if (v.status != 0 && v.status != 502) {
        s->checked_ms = v.status == 200 ? r->started_ms : 0;
    }
    return v;
}

bool site_require(struct report *r, enum site_need need, const char **ret_member)
{
    struct verdict v = site_check(r, need);

    if (v.status > 200) {
        report_fail(r, v.status, v.reason, v.message);
    }
    if (ret_member != NULL) {
        *ret_member = v.member;
    }
    return v.status == 200;
}
