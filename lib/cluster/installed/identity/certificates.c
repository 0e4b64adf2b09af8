#include "cluster/installed/identity/certificates.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/checksum.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/access/auth/removed.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/request.h"
#include "kube/object/json/lists.h"
#include "kube/object/rest/proxy_user.h"

#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"

enum {
    VALID_DAYS = 365,
    SUCCESSOR_DAYS = 3650,
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
    SIGNING_MS = 30000
};

/* The store lets these only read (node/service_reader.h). The garbage collector watches every
 * resource. A scheduler that lacks one of its own does not become ready. */
#define CONTROLLERS_READ "kvstore:read:/registry/"
#define SCHEDULER_READS                                                                            \
    "kvstore:read:"                                                                                \
    "/registry/pods/,/registry/controllers/,/registry/csidrivers/,/registry/csinodes/,"            \
    "/registry/csistoragecapacities/,/registry/deviceclasses/,/registry/minions/,"                 \
    "/registry/namespaces/,/registry/persistentvolumeclaims/,/registry/persistentvolumes/,"        \
    "/registry/poddisruptionbudgets/,/registry/replicasets/,/registry/resourceclaims/,"            \
    "/registry/resourceslices/,/registry/services/specs/,/registry/statefulsets/,"                 \
    "/registry/storageclasses/,/registry/volumeattachments/,/registry/devicetaintrules/"

enum names { NAMES_NONE, NAMES_NODE, NAMES_LOOPBACK, NAMES_STORE, NAMES_API };

static const struct leaf {
    const char *name;
    const char *authority;
    const char *user; /* NULL: named after the node */
    const char *group;
    enum names names;
    const char *signer; /* for workers; NULL: only servers have it */
} leaves[] = {
    {"node", "cluster", NULL, "system:nodes", NAMES_NONE,
     "kubernetes.io/kube-apiserver-client-kubelet"},
    {"kubelet", "kubelet", NULL, "system:nodes", NAMES_NODE, "kubernetes.io/kubelet-serving"},
    {"proxy", "cluster", NULL, KUBE_PROXY_GROUP, NAMES_NONE, "kubernetes.io/kube-apiserver-client"},
    {"admin", "cluster", "kubernetes-admin", CERTIFICATES_ADMIN_GROUP, NAMES_NONE, NULL},
    {"master", "cluster", "keelson", "system:masters", NAMES_NONE, NULL},
    {"apiserver", "cluster", "kube-apiserver", NULL, NAMES_API, NULL},
    {"apiserver-kubelet-client", "cluster", "kube-apiserver-kubelet-client", NULL, NAMES_NONE,
     NULL},
    {"controller-manager", "cluster", "system:kube-controller-manager", NULL, NAMES_NONE, NULL},
    {"scheduler", "cluster", "system:kube-scheduler", NULL, NAMES_NONE, NULL},
    {"loopback", "cluster", "localhost", NULL, NAMES_LOOPBACK, NULL},
    {"scheduler-loopback", "cluster", "localhost", NULL, NAMES_LOOPBACK, NULL},
    {"front-proxy-client", "front-proxy", "front-proxy-client", NULL, NAMES_NONE, NULL},
    {"store", "store", "store", NULL, NAMES_STORE, NULL},
    {"store-client", "store", "kube-apiserver-store-client", NULL, NAMES_NONE, NULL},
    {"controller-manager-store", "store", "kube-controller-manager", CONTROLLERS_READ, NAMES_NONE,
     NULL},
    {"scheduler-store", "store", "kube-scheduler", SCHEDULER_READS, NAMES_NONE, NULL},
};

static const char *leaf_path(const struct leaf *leaf)
{
    return textf(HOST_PKI "/%s.pem", leaf->name);
}

static const struct leaf *leaf_named(const char *name)
{
    const struct leaf *leaf = leaves;

    while (!text_is(leaf->name, name)) {
        leaf++;
    }
    return leaf;
}

/* See proxy_identity.h. A new server expects to need it, which saves a restart. */
static bool leaf_is_used(const struct host *h, const struct leaf *leaf)
{
    return !text_is(leaf->name, "proxy") || files_exists(HOST_PROXY_PAIR) ||
           (h->is_server && !files_exists(HOST_NODE_CONF));
}

static void add_api_names(const struct host *h, yyjson_mut_val *names)
{
    for (long long n = 0; n <= h->cluster.restores; n++) {
        json_push(names, plan_server_name(n));
    }
    json_push(names, "kubernetes.default");
    json_push(names, "kubernetes.default.svc");
    json_push(names, textf("kubernetes.default.svc.%s", h->cluster.domain));
    json_push(names, plan_service_address(h->cluster.service_cidr, 1));
    if (*h->second_address != '\0') {
        json_push(names, h->second_address);
    }
    if (*h->cluster.virtual_address != '\0') {
        json_push(names, h->cluster.virtual_address);
    }
    JSON_EACH(name, h->cluster.tls_sans) {
        json_push(names, json_str(name, ""));
    }
}

/* Copies of admin.conf must outlast the server that they came from, so that has none. */
static const char *leaf_uid(const struct host *h, const struct leaf *leaf)
{
    if (text_is(leaf->name, "admin") || leaf->names == NAMES_API || leaf->names == NAMES_LOOPBACK) {
        return NULL;
    }
    return textf(KUBE_REMOVED_UID "%s", leaf->user == NULL ? h->node_tag : h->id);
}

/* An empty tag is not needed, and a signer of release 0.3.0 drops it. */
static bool has_tag(struct kvs_view cert, const struct kube_pki_subject *subject)
{
    return subject->uid == NULL || text_is(subject->uid, KUBE_REMOVED_UID) ||
           kube_pki_has_uid(cert, subject->uid);
}

static struct kube_pki_subject leaf_subject(const struct host *h, const struct leaf *leaf)
{
    const char *kind = text_is(leaf->name, "proxy") ? KUBE_PROXY_USER : "system:node:";
    yyjson_mut_val *names = jsonf("[]");

    if (leaf->names >= NAMES_LOOPBACK) {
        json_push(names, "localhost");
        json_push(names, "127.0.0.1");
    }
    if (leaf->names != NAMES_NONE && leaf->names != NAMES_LOOPBACK) {
        json_push(names, h->name);
        json_push(names, host_node_address(h));
    }
    if (leaf->names == NAMES_API) {
        add_api_names(h, names);
    }
    return (struct kube_pki_subject){
        .common_name = leaf->user != NULL ? leaf->user : textf("%s%s", kind, h->name),
        .organization = leaf->group,
        .names = run_args(names),
        .n_names = yyjson_mut_arr_size(names),
        .server = leaf->names != NAMES_NONE,
        .client = leaf->names == NAMES_NONE || leaf->names == NAMES_STORE,
        .days = VALID_DAYS,
        .uid = leaf_uid(h, leaf),
        .is_revocable = text_is(leaf->authority, "store")};
}

/* The first line of the file, which PEM readers skip. A name that is removed changes it too. */
static const char *leaf_heading(const struct kube_pki_subject *subject)
{
    const char *line = textf("# %s", subject->common_name);

    for (size_t i = 0; i < subject->n_names; i++) {
        line = textf("%s %s", line, subject->names[i]);
    }
    if (subject->is_revocable && subject->organization != NULL) { /* a release may add a prefix */
        line = textf("%s %s", line, subject->organization);
    }
    return textf("%s\n", line);
}

/* Only a server knows how long its certificates last, and can replace one that has expired. */
static bool is_from_future(struct kube_pki_life life, bool is_self_issued)
{
    int64_t now_s = time(NULL);

    return now_s > KUBE_PKI_START_S &&
           (life.from_s > now_s ||
            (is_self_issued && life.until_s > now_s + (int64_t)VALID_DAYS * DAY_S + HOUR_S));
}

/* Parsing all pairs would be most of a sync's work, so a verdict is kept until the next boot. */
static bool leaf_is_sound(const struct leaf *leaf,
                          struct kvs_view text,
                          const struct kube_pki_subject *subject,
                          const char *ca,
                          struct kube_pki_life *ret_life)
{
    const char *path = textf(HOST_RUN "/verified-%s", leaf->name);
    const char *inputs = textf("%s %s", ca, subject->uid != NULL ? subject->uid : "");
    struct {
        uint64_t hash;
        struct kube_pki_life life;
    } verdict = {.hash = checksum64(text.data, text.len, checksum64(inputs, strlen(inputs), 0))};
    struct kvs_view kept = files_read(path);
    struct kvs_error error;

    if (kept.len == sizeof verdict && memcmp(kept.data, &verdict.hash, sizeof verdict.hash) == 0) {
        memcpy(&verdict, kept.data, sizeof verdict);
    } else if (kube_pki_check_pair(text, text, NULL, &verdict.life, &error) != 0 ||
               !kube_pki_is_issued_by(text, view_str(ca)) || !has_tag(text, subject)) {
        return false;
    } else if (files_is_dir(HOST_RUN) &&
               files_put(path, view_make(&verdict, sizeof verdict), 0600, &error) != 0) {
        (void)unlink(path); /* it is then verified again */
    }
    *ret_life = verdict.life;
    return true;
}

static bool leaf_is_current(const struct host *h,
                            const struct leaf *leaf,
                            const struct kube_pki_subject *subject,
                            const char *ca)
{
    struct kvs_view text = files_read(leaf_path(leaf));
    struct kube_pki_life life;
    int64_t validity_s;

    if (!view_starts_with(text, leaf_heading(subject)) ||
        !leaf_is_sound(leaf, text, subject, ca, &life) || is_from_future(life, h->is_server)) {
        return false;
    }
    validity_s = life.until_s - life.from_s;
    if (validity_s > (int64_t)VALID_DAYS * DAY_S) { /* backdated to the start of its CA */
        validity_s = (int64_t)VALID_DAYS * DAY_S;
    }
    return life.until_s - time(NULL) > validity_s / 3;
}

/* --- on servers ------------------------------------------------------------------------------- */

static const char *introducer_chain(const struct keys *keys)
{
    return keys->introducer.expires_s > time(NULL) ? keys->introducer.chain : "";
}

/* Cross-signed CAs are for clients that still trust an earlier CA. The CA itself comes last, for
 * `keelson join`. */
static const char *api_chain(const struct keys *keys)
{
    const char *chain = introducer_chain(keys);

    JSON_EACH(cert, keys->cross_signed) {
        chain = textf("%s%s", chain, json_str(cert, ""));
    }
    return textf("%s%s", chain, json_str(keys_signer(keys, "cluster"), "cert"));
}

static struct kube_pki_authority authority_of(yyjson_mut_val *signer)
{
    return (struct kube_pki_authority){view_str(json_str(signer, "cert")),
                                       view_str(json_str(signer, "key"))};
}

/* A new certificate, `chain` and the key. */
static const char *
new_pair(yyjson_mut_val *signer, const struct kube_pki_subject *subject, const char *chain)
{
    const struct kube_pki_authority ca = authority_of(signer);
    const char *key = keys_new_private();
    struct kvs_error error;
    BUF(cert);

    if (key == NULL) {
        return NULL;
    }
    if (kube_pki_issue(&ca, view_str(key), subject, &cert, &error) != 0) {
        (void)fail("%s: %s", subject->common_name, error.msg);
        return NULL;
    }
    return textf("%s%s%s", text_of(buf_view(&cert)), chain, key);
}

static bool has_current_introducer(const struct leaf *leaf, const struct keys *keys)
{
    const char *chain = keys->introducer.chain;
    bool has_it = *chain != '\0' && strstr(text_of(files_read(leaf_path(leaf))), chain) != NULL;

    return has_it == (*introducer_chain(keys) != '\0');
}

static bool
leaf_issue(const struct host *h, const struct keys *keys, const struct leaf *leaf, bool renew)
{
    yyjson_mut_val *signer = keys_signer(keys, leaf->authority);
    const struct kube_pki_subject subject = leaf_subject(h, leaf);
    bool is_api = leaf->names == NAMES_API;
    const char *pair;

    if (!renew && leaf_is_current(h, leaf, &subject, json_str(signer, "cert")) &&
        (!is_api || has_current_introducer(leaf, keys))) {
        return true;
    }
    pair = new_pair(signer, &subject, is_api ? api_chain(keys) : "");
    return pair != NULL && files_write(leaf_path(leaf),
                                       view_str(textf("%s%s", leaf_heading(&subject), pair)), 0600);
}

const char *certificates_for_successor(const struct keys *keys)
{
    const struct kube_pki_subject subject = {.common_name = "keelson-restore",
                                             .organization = "system:masters",
                                             .client = true,
                                             .days = SUCCESSOR_DAYS};

    return new_pair(keys_signer(keys, "cluster"), &subject, "");
}

/* The store reads the file again by itself. Its first line stands for the inputs. */
static bool write_revocations(const struct host *h, const struct keys *keys)
{
    yyjson_mut_val *removed = h->cluster.removed_servers;
    const char *inputs =
        textf("%zu%s%s", ARRAY_LEN(leaves), json_text(removed), keys_bundle(keys, "store"));
    const char *heading =
        textf("# %llx\n", (unsigned long long)checksum64(inputs, strlen(inputs), 0));
    struct kube_pki_subject *subjects =
        scratch_alloc((yyjson_mut_arr_size(removed) + 1) * ARRAY_LEN(leaves) * sizeof *subjects);
    struct kvs_error error;
    size_t n = 0;
    BUF(text);

    if (view_starts_with(files_read(HOST_STORE_CRL), heading)) {
        return true;
    }
    JSON_EACH(id, removed) {
        for (size_t i = 0; i < ARRAY_LEN(leaves); i++) {
            if (text_is(leaves[i].authority, "store")) {
                subjects[n].common_name = leaves[i].user;
                subjects[n++].uid = textf(KUBE_REMOVED_UID "%s", json_str(id, ""));
            }
        }
    }
    buf_append_str(&text, heading);
    JSON_EACH(all, keys->authorities) {
        const struct kube_pki_authority ca = authority_of(kube_json_get(all, "store"));

        if (kube_pki_revoke(&ca, subjects, n, &text, &error) != 0) {
            return fail("%s", error.msg);
        }
    }
    return files_write(HOST_STORE_CRL, text_take(&text), 0600);
}

bool certificates_need_backdating(const struct keys *keys)
{
    struct kube_pki_life life;

    return kube_pki_read_life(authority_of(keys_signer(keys, "cluster")).cert, &life) &&
           is_from_future(life, false);
}

bool certificates_backdate(struct keys *keys, const void *unused)
{
    (void)unused;
    JSON_EACH_KEY(name, yyjson_mut_arr_get_first(keys->authorities)) {
        yyjson_mut_val *signer = yyjson_mut_obj_iter_get_val(name);
        const struct kube_pki_authority ca = authority_of(signer);
        struct kvs_error error;
        BUF(cert);

        if (kube_pki_backdate(&ca, &cert, &error) != 0) {
            return fail("%s", error.msg);
        }
        json_set_str(signer, "cert", text_take(&cert).data);
    }
    return true;
}

static bool write_text(const char *name, const char *text)
{
    return files_write(textf(HOST_PKI "/%s", name), view_str(text), 0600);
}

static bool write_signer(const struct keys *keys, const char *name)
{
    yyjson_mut_val *signer = keys_signer(keys, name);

    return write_text(textf("%s-signer.pem", name),
                      textf("%s%s", json_str(signer, "cert"), json_str(signer, "key")));
}

static bool write_if_any(const char *path, const char *text)
{
    return *text == '\0' ? files_remove(path) : files_write(path, view_str(text), 0600);
}

static bool write_server(const struct host *h, bool renew)
{
    static const char *const authorities[] = {KEYS_AUTHORITIES};
    struct keys *keys = keys_load();
    bool ok = keys != NULL &&
              (!certificates_need_backdating(keys) ||
               (certificates_backdate(keys, NULL) && keys_save(keys))) &&
              write_revocations(h, keys) && write_signer(keys, "cluster") &&
              write_signer(keys, "kubelet") && write_text("sa.key", keys->tokens.private_key) &&
              write_text("sa.pub", keys->tokens.public_keys) &&
              write_if_any(HOST_EXTERNAL_CA, keys->store.ca) &&
              write_if_any(HOST_EXTERNAL_PAIR, keys->store.pair);

    (void)chmod(HOST_PKI "/sa.pub", 0600); /* the CIS benchmark wants this of all files here */
    for (size_t i = 0; ok && i < ARRAY_LEN(authorities); i++) {
        ok = write_text(textf("%s-ca.crt", authorities[i]), keys_bundle(keys, authorities[i]));
    }
    for (size_t i = 0; ok && i < ARRAY_LEN(leaves); i++) {
        ok = !leaf_is_used(h, &leaves[i]) || leaf_issue(h, keys, &leaves[i], renew);
    }
    return ok;
}

bool certificates_add_proxy(const struct host *h)
{
    struct keys *keys = keys_load();

    return keys != NULL && leaf_issue(h, keys, leaf_named("proxy"), false);
}

bool certificates_write(const struct host *h, bool renew)
{
    if (h->is_server) {
        return write_server(h, renew);
    }
    return write_text("cluster-ca.crt", h->cluster.trust.cluster);
}

/* --- on workers ------------------------------------------------------------------------------- */

static const char *
request_body(const struct leaf *leaf, const struct kube_pki_subject *subject, const char *key)
{
    struct kvs_error error;
    BUF(request);

    if (kube_pki_new_request(view_str(key), subject, &request, &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    return textf(
        "{\"apiVersion\":\"certificates.k8s.io/v1\",\"kind\":\"CertificateSigningRequest\","
        "\"metadata\":{\"generateName\":\"keelson-%s-\"},\"spec\":{\"request\":\"%s\","
        "\"signerName\":\"%s\",\"usages\":[\"digital signature\",\"%s auth\"]}}",
        leaf->name, text_base64(text_take(&request)), leaf->signer,
        subject->server ? "server" : "client");
}

static const char *request_wait(struct api *api, const char *body)
{
    struct api_response r = api_call(api, "POST", REQUESTS, NULL, body);
    const char *name = json_str(r.body, "metadata.name");
    struct deadline deadline = deadline_for(SIGNING_MS, "the cluster to sign a certificate");

    while (r.ok && *json_str(r.body, "status.certificate") == '\0' && deadline_pause(&deadline)) {
        yyjson_mut_val *denial;

        r = api_get(api, textf(REQUESTS "/%s", name));
        denial =
            kube_json_list_find(json_find(r.body, "status.conditions"), "type", view_str("Denied"));
        if (denial != NULL) {
            (void)fail("the certificate request was denied: %s", json_str(denial, "message"));
            return NULL;
        }
    }
    if (!r.ok) {
        (void)fail("cannot request a certificate: %s", r.message);
        return NULL;
    }
    if (*json_str(r.body, "status.certificate") == '\0') {
        (void)fail("the certificate request %s was not signed; see kubectl describe csr %s", name,
                   name);
        return NULL;
    }
    return text_of(text_from_base64(json_str(r.body, "status.certificate")));
}

bool certificates_request(const struct host *h, struct api *api, const char *name, bool renew)
{
    const struct leaf *leaf = leaf_named(name);
    const char *ca =
        text_is(leaf->authority, "kubelet") ? h->cluster.trust.kubelet : h->cluster.trust.cluster;
    const struct kube_pki_subject subject = leaf_subject(h, leaf);
    const char *key;
    const char *body;
    const char *cert;
    struct kube_pki_life life;

    if (!renew && leaf_is_current(h, leaf, &subject, ca)) {
        return true;
    }
    key = keys_new_private();
    body = key == NULL ? NULL : request_body(leaf, &subject, key);
    cert = body == NULL ? NULL : request_wait(api, body);
    if (cert == NULL) {
        return false;
    }
    if (!kube_pki_is_issued_by(view_str(cert), view_str(ca))) {
        return fail("the %s certificate was not signed by the current CA", name);
    }
    if (!has_tag(view_str(cert), &subject)) {
        return fail("a removed machine had this name, so all servers must be upgraded first");
    }
    if (kube_pki_read_life(view_str(cert), &life) && is_from_future(life, false)) {
        return fail("the new %s certificate is not valid yet; correct the clocks", name);
    }
    return files_write(leaf_path(leaf),
                       view_str(textf("%s%s%s", leaf_heading(&subject), cert, key)), 0600);
}

/* --- listing ---------------------------------------------------------------------------------- */

static void list_add(yyjson_mut_val *list, const char *name, const char *path, bool is_authority)
{
    struct kube_pki_life life;

    if (!kube_pki_read_life(files_read(path), &life)) {
        life.from_s = life.until_s = 0;
    }
    (void)yyjson_mut_arr_append(list, jsonf("{\"name\":\"%s\",\"starts\":%lld,\"expires\":%lld,"
                                            "\"authority\":%s}",
                                            name, (long long)life.from_s, (long long)life.until_s,
                                            is_authority ? "true" : "false"));
}

yyjson_mut_val *certificates_list(const struct host *h)
{
    static const char *const authorities[] = {KEYS_AUTHORITIES};
    yyjson_mut_val *list = jsonf("[]");

    for (size_t i = 0; i < ARRAY_LEN(leaves); i++) {
        if ((h->is_server || leaves[i].signer != NULL) && leaf_is_used(h, &leaves[i])) {
            list_add(list, leaves[i].name, leaf_path(&leaves[i]), false);
        }
    }
    for (size_t i = 0; i < (h->is_server ? ARRAY_LEN(authorities) : 1); i++) {
        list_add(list, textf("%s-ca", authorities[i]), textf(HOST_PKI "/%s-ca.crt", authorities[i]),
                 true);
    }
    return list;
}
