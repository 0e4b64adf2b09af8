/* ServiceAccount: every pod runs as one, and gets what it needs to call the API: a token, the
 * cluster's CA and its namespace, in a volume of three sources. */
#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/kinds/pods/pod_reference.h"
#include "kube/object/meta/object_meta.h"

#define TOKEN_PATH "/var/run/secrets/kubernetes.io/serviceaccount"

/* 3607 s tell tokens that nobody asked for from others: they may live on for a year. */
static const char token_volume[] =
    "{\"projected\":{\"defaultMode\":420,\"sources\":["
    "{\"serviceAccountToken\":{\"expirationSeconds\":3607,\"path\":\"token\"}},"
    "{\"configMap\":{\"name\":\"kube-root-ca.crt\",\"items\":[{\"key\":\"ca.crt\",\"path\":"
    "\"ca.crt\"}]}},"
    "{\"downwardAPI\":{\"items\":[{\"path\":\"namespace\",\"fieldRef\":{\"apiVersion\":\"v1\","
    "\"fieldPath\":\"metadata.namespace\"}}]}}]}}";

static const char token_mount[] = "{\"readOnly\":true,\"mountPath\":\"" TOKEN_PATH "\"}";

bool admit_is_mirror_pod(yyjson_mut_val *pod)
{
    struct kvs_view value;

    return kube_meta_annotation(pod, view_str("kubernetes.io/config.mirror"), &value);
}

/* A new namespace gets this one by itself. */
static void account_await(struct kube_admission *a)
{
    struct buf key;

    buf_init(&key);
    buf_append_view(&key, a->route->namespace);
    buf_append_str(&key, "/default");
    a->awaited_resource =
        kube_resource_find(view_str(""), view_str("v1"), view_str("serviceaccounts"));
    if (key.failed || arena_copy(a->arena, buf_view(&key), &a->awaited) != 0) {
        a->edit.failed = true;
    }
    buf_fini(&key);
}

/* NULL if it is missing: the request is refused then. */
static yyjson_mut_val *account_find(struct kube_admission *a, struct kvs_view name)
{
    yyjson_mut_val *account = admit_find(a, KUBE_RES_SERVICE_ACCOUNT, a->route->namespace, name);

    if (account == NULL && view_equal_str(name, "default")) {
        account_await(a);
    }
    if (account == NULL && !a->edit.failed) {
        admit_forbid_stale(
            a, "error looking up service account %s/%s: serviceaccount \"%s\" not found",
            admit_text(a, a->route->namespace), admit_text(a, name), admit_text(a, name));
    }
    return account;
}

/* --- the volume ------------------------------------------------------------------------------- */

/* The pod says whether it wants one, else the account. */
static bool account_mounts(yyjson_mut_val *account, yyjson_mut_val *spec)
{
    yyjson_mut_val *wanted = kube_json_get(spec, "automountServiceAccountToken");

    if (!yyjson_mut_is_bool(wanted)) {
        wanted = kube_json_get(account, "automountServiceAccountToken");
    }
    return !yyjson_mut_is_bool(wanted) || yyjson_mut_get_bool(wanted);
}

/* A volume of this kind that the pod has already. */
static struct kvs_view account_volume(yyjson_mut_val *spec)
{
    static const char prefix[] = "kube-api-access-";
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    yyjson_mut_val *volume;

    while ((volume = yyjson_mut_arr_iter_next(&at)) != NULL) {
        struct kvs_view name = kube_json_get_str(volume, "name");

        if (name.len >= sizeof prefix - 1 && memcmp(name.data, prefix, sizeof prefix - 1) == 0) {
            return name;
        }
    }
    return view_make(NULL, 0);
}

/* What the text says, under this name. */
static yyjson_mut_val *
account_json(struct kube_admission *a, const char *text, struct kvs_view name)
{
    yyjson_mut_val *value = edit_json(&a->edit, view_str(text));

    edit_text(&a->edit, value, "name", name);
    return value;
}

static bool container_has_mount(yyjson_mut_val *container)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(container, "volumeMounts"));
    yyjson_mut_val *mount;

    while ((mount = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (kube_json_is(mount, "mountPath", TOKEN_PATH)) {
            return true;
        }
    }
    return false;
}

/* True if a container has been given the mount. */
static bool
account_mount_in(struct kube_admission *a, yyjson_mut_val *containers, struct kvs_view volume)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(containers);
    yyjson_mut_val *container;
    bool mounted = false;

    while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!container_has_mount(container)) {
            edit_push(&a->edit, edit_list(&a->edit, container, "volumeMounts"),
                      account_json(a, token_mount, volume));
            mounted = true;
        }
    }
    return mounted;
}

static void account_mount(struct kube_admission *a, yyjson_mut_val *spec)
{
    struct kvs_view name = account_volume(spec);
    bool is_there = name.len > 0;
    char made[KUBE_NAME_TEXT_MAX];
    bool needed;

    if (!is_there) {
        name = view_make(made, kube_name_generate(view_str("kube-api-access-"), a->rng, made));
    }
    needed = account_mount_in(a, kube_json_get(spec, "initContainers"), name);
    needed = account_mount_in(a, kube_json_get(spec, "containers"), name) || needed;
    if (needed && !is_there) {
        edit_push(&a->edit, edit_list(&a->edit, spec, "volumes"),
                  account_json(a, token_volume, name));
    }
}

/* --- secrets ---------------------------------------------------------------------------------- */

/* Where a pod names a secret, as messages have it. */
struct account_use {
    struct kube_admission *a;
    yyjson_mut_val *account;
    const char *container; /* "init container web" */
};

static bool list_has(yyjson_mut_val *references, struct kvs_view name)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(references);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (view_equal(kube_json_get_str(item, "name"), name)) {
            return true;
        }
    }
    return false;
}

/* True if the secret that `reference` names (if it is one) is not the account's. */
static bool account_lacks(const struct account_use *use, yyjson_mut_val *reference)
{
    return kube_json_is_set(reference) &&
           !list_has(kube_json_get(use->account, "secrets"), kube_json_get_str(reference, "name"));
}

static void account_check_container(const struct account_use *use, yyjson_mut_val *container)
{
    yyjson_mut_arr_iter env = yyjson_mut_arr_iter_with(kube_json_get(container, "env"));
    yyjson_mut_arr_iter from = yyjson_mut_arr_iter_with(kube_json_get(container, "envFrom"));
    struct kube_admission *a = use->a;
    const char *name = admit_member(a, container, "name");
    const char *account = admit_text(a, kube_meta_name(use->account));
    yyjson_mut_val *item;
    yyjson_mut_val *secret;

    while (a->err == 0 && (item = yyjson_mut_arr_iter_next(&env)) != NULL) {
        secret = kube_json_get(kube_json_get(item, "valueFrom"), "secretKeyRef");
        if (account_lacks(use, secret)) {
            admit_forbid(a,
                         "%s %s with envVar %s referencing secret.secretName=\"%s\" is not allowed "
                         "because service account %s does not reference that secret",
                         use->container, name, admit_member(a, item, "name"),
                         admit_member(a, secret, "name"), account);
        }
    }
    while (a->err == 0 && (item = yyjson_mut_arr_iter_next(&from)) != NULL) {
        secret = kube_json_get(item, "secretRef");
        if (account_lacks(use, secret)) {
            admit_forbid(a,
                         "%s %s with envFrom referencing secret.secretName=\"%s\" is not allowed "
                         "because service account %s does not reference that secret",
                         use->container, name, admit_member(a, secret, "name"), account);
        }
    }
}

static void account_check_containers(struct account_use *use, const char *list, const char *called)
{
    yyjson_mut_val *spec = kube_json_get(use->a->object, "spec");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, list));
    yyjson_mut_val *container;

    use->container = called;
    while (use->a->err == 0 && (container = yyjson_mut_arr_iter_next(&at)) != NULL) {
        account_check_container(use, container);
    }
}

static void account_check_volumes(const struct account_use *use, yyjson_mut_val *spec)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    struct kube_admission *a = use->a;
    yyjson_mut_val *volume;

    while (a->err == 0 && (volume = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *secret = kube_json_get(volume, "secret");

        if (kube_json_is_set(secret) && !list_has(kube_json_get(use->account, "secrets"),
                                                  kube_json_get_str(secret, "secretName"))) {
            admit_forbid(a,
                         "volume with secret.secretName=\"%s\" is not allowed because service "
                         "account %s does not reference that secret",
                         admit_member(a, secret, "secretName"),
                         admit_text(a, kube_meta_name(use->account)));
        }
    }
}

static void account_check_pulls(const struct account_use *use, yyjson_mut_val *spec)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "imagePullSecrets"));
    struct kube_admission *a = use->a;
    yyjson_mut_val *pull;

    for (size_t i = 0; a->err == 0 && (pull = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        if (!list_has(kube_json_get(use->account, "imagePullSecrets"),
                      kube_json_get_str(pull, "name"))) {
            admit_forbid(a,
                         "imagePullSecrets[%zu].name=\"%s\" is not allowed because service account "
                         "%s does not reference that imagePullSecret",
                         i, admit_member(a, pull, "name"),
                         admit_text(a, kube_meta_name(use->account)));
        }
    }
}

/* An annotation of the account confines its pods to the secrets that it lists. */
static void account_check_secrets(struct kube_admission *a, yyjson_mut_val *account)
{
    static const char confined[] = "kubernetes.io/enforce-mountable-secrets";
    struct account_use use = {.a = a, .account = account};
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    struct kvs_view value;

    if (!kube_meta_annotation(account, view_str(confined), &value) ||
        !view_equal_str(value, "true")) {
        return;
    }
    if (a->operation == KUBE_OPERATION_CREATE) {
        account_check_volumes(&use, spec);
        account_check_containers(&use, "initContainers", "init container");
        account_check_containers(&use, "containers", "container");
        account_check_pulls(&use, spec);
    } else {
        account_check_containers(&use, "ephemeralContainers", "ephemeral container");
    }
}

/* --- pods of kubelets ------------------------------------------------------------------------- */

static bool mirror_pod_has_token(yyjson_mut_val *spec)
{
    yyjson_mut_arr_iter volumes = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    yyjson_mut_val *volume;
    yyjson_mut_val *source;

    while ((volume = yyjson_mut_arr_iter_next(&volumes)) != NULL) {
        yyjson_mut_val *sources = kube_json_get(kube_json_get(volume, "projected"), "sources");
        yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(sources);

        while ((source = yyjson_mut_arr_iter_next(&at)) != NULL) {
            if (kube_json_is_set(kube_json_get(source, "serviceAccountToken"))) {
                return true;
            }
        }
    }
    return false;
}

/* A kubelet runs it before there is an API to ask. */
static void account_check_mirror(struct kube_admission *a, yyjson_mut_val *spec)
{
    if (kube_json_get_str(spec, "serviceAccountName").len > 0) {
        admit_forbid(a, "a mirror pod may not reference service accounts");
    } else if (pod_refers_to_any(a->object, POD_SECRET)) {
        admit_forbid(a, "a mirror pod may not reference secrets");
    } else if (mirror_pod_has_token(spec)) {
        admit_forbid(a, "a mirror pod may not use ServiceAccountToken volume projections");
    }
}

/* --- the plugin ------------------------------------------------------------------------------- */

static void account_give(struct kube_admission *a, yyjson_mut_val *spec)
{
    yyjson_mut_val *account;
    struct kvs_view name;

    edit_default_text(&a->edit, spec, "serviceAccountName", "default");
    name = kube_json_get_str(spec, "serviceAccountName");
    edit_text(&a->edit, spec, "serviceAccount", name); /* what it was called once */
    account = account_find(a, name);
    if (account == NULL) {
        return;
    }
    if (account_mounts(account, spec)) {
        account_mount(a, spec);
    }
    if (kube_json_is_empty(kube_json_get(spec, "imagePullSecrets")) &&
        !kube_json_is_empty(kube_json_get(account, "imagePullSecrets"))) {
        edit_copy(&a->edit, spec, "imagePullSecrets", kube_json_get(account, "imagePullSecrets"));
    }
    account_check_secrets(a, account);
}

void admit_account(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *account;

    if (a->route->resource->id != KUBE_RES_POD) {
        return;
    }
    if (a->operation == KUBE_OPERATION_UPDATE && a->route->sub == KUBE_SUB_EPHEMERALCONTAINERS) {
        account = account_find(a, kube_json_get_str(spec, "serviceAccountName"));
        if (account != NULL) {
            account_check_secrets(a, account);
        }
    } else if (a->operation == KUBE_OPERATION_CREATE && a->route->sub == KUBE_SUB_NONE) {
        if (admit_is_mirror_pod(a->object)) {
            account_check_mirror(a, spec);
        } else {
            account_give(a, spec);
        }
    }
}
