#include "cluster/installed/procedures/rotation.h"

#include <stdio.h>

#include "cluster/installed/content/pod_tokens.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/procedures/report.h"
#include "cluster/installed/procedures/steps.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "kube/access/auth/secret_token.h"
#include "kube/access/pki/authority.h"

/* client-go reads a pod's token again every minute. */
enum { STAGE_MS = 180000, RELOAD_MS = 90000, CROSS_SIGNED_MAX = 3 };

enum stage { STAGE_NONE, STAGE_ACCEPTED, STAGE_USED, STAGE_DROPPED };

struct rotation {
    struct task task;
    enum rotation_kind kind;
    bool is_of_all;
    enum stage resumed; /* the last one that an earlier attempt has begun */
    enum stage stage;   /* the one to take */
};

static struct rotation *rotation_of(const struct task *t)
{
    return container_of(t, struct rotation, task);
}

/* --- the keys --------------------------------------------------------------------------------- */

/* Running pods have read the old CA, and must still be able to verify the API server. */
static bool cross_sign(struct keys *keys, yyjson_mut_val *next)
{
    yyjson_mut_val *old = keys_signer(keys, "cluster");
    const struct kube_pki_authority issuer = {view_str(json_str(old, "cert")),
                                              view_str(json_str(old, "key"))};
    yyjson_mut_val *all = jsonf("[]");
    struct kvs_error error;
    BUF(cert);

    if (kube_pki_cross_sign(&issuer, view_str(json_str(next, "cluster.cert")), &cert, &error) !=
        0) {
        return fail("%s", error.msg);
    }
    json_push(all, text_take(&cert).data);
    JSON_EACH(earlier, keys->cross_signed) {
        if (yyjson_mut_arr_size(all) < CROSS_SIGNED_MAX) {
            json_push(all, json_str(earlier, ""));
        }
    }
    keys->cross_signed = all;
    return true;
}

/* For lists whose first entry is used. `next` is for the first stage. */
static bool advance_list(yyjson_mut_val *list, enum stage stage, yyjson_mut_val *next)
{
    if (stage == STAGE_ACCEPTED) {
        return yyjson_mut_arr_append(list, next);
    }
    next = yyjson_mut_arr_remove_last(list);
    return stage == STAGE_DROPPED || yyjson_mut_arr_prepend(list, next);
}

static bool advance_authorities(struct keys *keys, enum stage stage)
{
    keys->introducer.expires_s = 0; /* its tokens are deleted too */
    if (stage == STAGE_USED) {
        keys->introducer.chain = ""; /* all certificates are issued again now */
    }
    return (stage != STAGE_USED || cross_sign(keys, yyjson_mut_arr_get_last(keys->authorities))) &&
           advance_list(keys->authorities, stage,
                        stage == STAGE_ACCEPTED ? keys_new_authorities() : NULL);
}

static bool advance_tokens(struct keys *keys, enum stage stage)
{
    if (stage == STAGE_ACCEPTED) {
        if (!keys_new_token_pair(&keys->tokens.next_private, &keys->tokens.next_public)) {
            return false;
        }
        keys->tokens.public_keys =
            textf("%s\n%s", keys->tokens.public_keys, keys->tokens.next_public);
    } else if (stage == STAGE_USED) {
        keys->tokens.private_key = keys->tokens.next_private;
    } else {
        keys->tokens.public_keys = keys->tokens.next_public;
        keys->tokens.next_private = keys->tokens.next_public = "";
    }
    return true;
}

/* The keys of a migrated cluster end as our own do. */
static bool advance_encryption(struct keys *keys, enum stage stage)
{
    if (keys->inherited != NULL && stage != STAGE_ACCEPTED) {
        json_set(keys->inherited, stage == STAGE_USED ? "encrypts" : "providers", NULL);
    }
    return advance_list(keys->encryption, stage, keys_new_encryption());
}

static bool advance_seal(struct keys *keys, enum stage stage)
{
    if (stage == STAGE_ACCEPTED) {
        keys->next_seal_key = text_base64(keys_random(KEYS_KEY_BYTES));
    } else if (stage == STAGE_USED) {
        keys->seal_key = keys->next_seal_key;
    } else {
        keys->next_seal_key = "";
    }
    return true;
}

static const struct kind {
    const char *name; /* is stored */
    const char *description;
    const char *command;
    bool (*advance)(struct keys *keys, enum stage stage);
    bool concerns_workers;
    bool needs_current_release;
} kinds[ROTATION_ALL] = {
    [ROTATION_AUTHORITIES] = {"authorities", "the CAs", "certs rotate-ca", advance_authorities,
                              true, false},
    [ROTATION_TOKENS] = {"serviceAccount", "the key for the tokens of service accounts",
                         "keys rotate", advance_tokens, true, true},
    [ROTATION_ENCRYPTION] = {"encryption", "the key for Secrets", "secrets rotate-key",
                             advance_encryption, false, false},
    [ROTATION_SEAL] = {"seal", "the key that protects the other keys", "keys rotate", advance_seal,
                       false, true},
};

static long long *stage_in(struct keys *keys, enum rotation_kind kind)
{
    long long *const stages[ROTATION_ALL] = {&keys->rotating.authorities, &keys->rotating.tokens,
                                             &keys->rotating.encryption, &keys->rotating.seal};

    return stages[kind];
}

static bool uses_plugin(const struct keys *keys)
{
    return json_find(keys->inherited, "whole") != NULL;
}

static void note_remaining(struct keys *keys, const struct rotation *r)
{
    yyjson_mut_val *remaining = jsonf("[]");

    for (enum rotation_kind kind = 0; kind < ROTATION_ALL; kind++) {
        bool is_due =
            r->is_of_all ? kind >= r->kind : json_has(keys->rotating.remaining, kinds[kind].name);

        if (is_due && !(kind == r->kind && r->stage == STAGE_DROPPED)) {
            json_push(remaining, kinds[kind].name);
        }
    }
    keys->rotating.remaining = remaining;
}

static bool take_stage(struct keys *keys, const void *rotation)
{
    const struct rotation *r = rotation;
    long long *stage = stage_in(keys, r->kind);

    note_remaining(keys, r);
    if (*stage == r->stage) {
        return true; /* taken before an interruption; the machines are told again */
    }
    if (*stage != r->stage - 1) {
        return fail("another server is rotating the same keys");
    }
    *stage = r->stage == STAGE_DROPPED ? STAGE_NONE : r->stage;
    return kinds[r->kind].advance(keys, r->stage);
}

/* --- the machines ----------------------------------------------------------------------------- */

enum need { NEED_READY, NEED_RELEASE, NEED_GENERATION };

static bool meets(const struct rotation *r, yyjson_mut_val *node, enum need need)
{
    struct report report = report_read(node);

    if (need == NEED_READY) {
        return access_node_is_ready(node);
    }
    if (!report.is_current && (r->is_of_all || kinds[r->kind].needs_current_release)) {
        return false;
    }
    return need == NEED_RELEASE || report.generation >= r->task.host->cluster.generation;
}

/* The machines that use the key and do not meet the need. */
static const char *
laggards(const struct rotation *r, struct api *api, enum need need, bool with_workers)
{
    yyjson_mut_val *left = json_copy(r->task.host->cluster.servers);
    struct api_response nodes = api_get(api, "/api/v1/nodes");
    yyjson_mut_val *names = jsonf("[]");

    JSON_EACH(node, kube_json_get(nodes.body, "items")) {
        const char *name = json_str(node, "metadata.name");

        if (meets(r, node, need)) {
            json_set(left, name, NULL);
        } else if (with_workers && *access_annotation(node, SHARED_MACHINE) != '\0') {
            json_set_str(left, name, "");
        }
    }
    if (!nodes.ok) {
        json_push(names, textf("(%s)", nodes.message));
    }
    JSON_EACH_KEY(name, left) {
        json_push(names, json_str(name, ""));
    }
    return text_joined(names, " ");
}

static bool check_machines(struct task *t, struct api *api)
{
    const struct cluster_state *cluster = shared_get_cluster(api);
    const struct rotation *r = rotation_of(t);
    bool with_workers = kinds[r->kind].concerns_workers;
    const char *names;

    if (cluster == NULL) {
        return false;
    }
    t->host->cluster = *cluster;
    names = laggards(r, api, NEED_READY, with_workers);
    if (*names != '\0') {
        return fail("these machines are not Ready and would be locked out: %s. Start them, or run "
                    "keelson remove",
                    names);
    }
    /* A node stays Ready for almost a minute after it has stopped. */
    JSON_EACH(endpoint, direct_servers(cluster, t->host->name, HOST_API_PORT)) {
        if (yyjson_mut_arr_size(direct_reachable(jsonf("[%s]", json_text(endpoint)), NULL)) == 0) {
            return fail("the server at %s does not answer, and would be locked out. Start it, or "
                        "run keelson remove",
                        json_str(endpoint, ""));
        }
    }
    names = laggards(r, api, NEED_RELEASE, with_workers);
    return *names == '\0' ||
           fail("these machines run a release that cannot replace all keys: %s. Upgrade them first",
                names);
}

/* The servers restart for each stage. */
static bool check_files(struct task *t)
{
    return services_check(t->host);
}

static bool wait_for_machines(struct task *t)
{
    const struct rotation *r = rotation_of(t);
    struct deadline deadline;
    struct api *api;

    if (!sync_machine(t->host, &(struct sync_options){0}) || (api = access_open(t->host)) == NULL) {
        return false;
    }
    deadline = deadline_in(STAGE_MS + (r->kind == ROTATION_TOKENS ? RELOAD_MS : 0));
    do {
        deadline.what = laggards(r, api, NEED_GENERATION, kinds[r->kind].concerns_workers);
    } while (*deadline.what != '\0' && deadline_pause(&deadline));
    api_close(api);
    return *deadline.what == '\0' ||
           fail("these machines have not applied the change: %s. See keelson status there, then "
                "repeat this command to continue",
                deadline.what);
}

static bool run_stage(struct task *t, struct api *api, enum stage stage, const char *result)
{
    rotation_of(t)->stage = stage;
    return shared_change_keys(t->host, api, take_stage, rotation_of(t)) && wait_for_machines(t) &&
           printf("%s\n", result) > 0 && fflush(stdout) == 0;
}

/* --- the steps -------------------------------------------------------------------------------- */

static bool is_not_used_yet(const struct task *t)
{
    return rotation_of(t)->resumed < STAGE_USED;
}

static bool is_of_authorities(const struct task *t)
{
    return rotation_of(t)->kind == ROTATION_AUTHORITIES;
}

static bool is_of_tokens(const struct task *t)
{
    return rotation_of(t)->kind == ROTATION_TOKENS;
}

static bool is_of_encryption(const struct task *t)
{
    return rotation_of(t)->kind == ROTATION_ENCRYPTION;
}

static bool voids_join_tokens(const struct task *t)
{
    return is_of_authorities(t) || rotation_of(t)->kind == ROTATION_SEAL;
}

/* A token names the old CA, but the API server would still accept its secret. */
static bool delete_join_tokens(struct task *t, struct api *api)
{
    (void)t;
    return token_delete_all(api);
}

static bool accept_key(struct task *t, struct api *api)
{
    return run_stage(t, api, STAGE_ACCEPTED, "All machines accept the new key.");
}

static bool use_key(struct task *t, struct api *api)
{
    return run_stage(t, api, STAGE_USED, "All machines use the new key.");
}

static bool drop_key(struct task *t, struct api *api)
{
    return run_stage(t, api, STAGE_DROPPED, "The old key is removed.");
}

static const char *secret_path(yyjson_mut_val *secret)
{
    return textf("/api/v1/namespaces/%s/secrets/%s", json_str(secret, "metadata.namespace"),
                 json_str(secret, "metadata.name"));
}

/* An update that changes nothing still rewrites an object that has an old key. */
static bool rewrite_secrets(struct task *t, struct api *api)
{
    yyjson_mut_val *secrets = api_get_items(api, "/api/v1/secrets");
    bool ok = secrets != NULL;

    (void)t;
    JSON_EACH(secret, secrets) {
        struct api_response r = api_call(api, "PUT", secret_path(secret), NULL, json_text(secret));

        if (!r.ok && r.code != 404 && r.code != 409) { /* or it has been written since */
            ok = fail("cannot rewrite %s, so the old key is kept: %s", secret_path(secret),
                      r.message);
        }
        if (r.code == 0) {
            break;
        }
    }
    return ok;
}

static bool retire_token_keys(struct cluster_state *cluster, const void *keys)
{
    const struct keys *k = keys;
    yyjson_mut_val *next = pod_tokens_key_ids(k->tokens.next_public);

    cluster->retired_token_keys = jsonf("[]");
    JSON_EACH(id, pod_tokens_key_ids(k->tokens.public_keys)) {
        if (!json_has(next, json_str(id, ""))) {
            json_push(cluster->retired_token_keys, json_str(id, ""));
        }
    }
    return true;
}

/* The API server fills a Secret whose token is missing. */
static bool renew_token_secrets(struct task *t, struct api *api)
{
    const struct keys *keys = keys_load();
    yyjson_mut_val *secrets =
        keys == NULL ? NULL
                     : api_get_items(api, "/api/v1/secrets?fieldSelector=type%3D" KUBE_TOKEN_TYPE);
    yyjson_mut_val *next = secrets == NULL ? NULL : pod_tokens_key_ids(keys->tokens.next_public);
    bool ok = secrets != NULL;

    (void)t;
    JSON_EACH(secret, secrets) {
        const char *token = text_of(text_from_base64(json_str(secret, "data.token")));

        if (ok && *token != '\0' && !pod_tokens_is_signed_by(token, next)) {
            ok = api_patch(api, secret_path(secret), "{\"data\":{\"token\":null}}") &&
                 printf("The Secret %s/%s gets a new token; copies of the old one stop working.\n",
                        json_str(secret, "metadata.namespace"),
                        json_str(secret, "metadata.name")) > 0;
        }
    }
    return ok;
}

static bool renew_pod_tokens(struct task *t, struct api *api)
{
    const struct keys *keys = keys_load();

    return keys != NULL && shared_change(t->host, api, retire_token_keys, keys) &&
           wait_for_machines(t);
}

/* Nothing shows which token a program has in its memory. */
static bool wait_for_programs(struct task *t)
{
    struct deadline deadline =
        deadline_for(RELOAD_MS, "the programs in the pods to read their new tokens");

    (void)t;
    while (deadline_pause(&deadline)) {
    }
    return true;
}

static const struct step token_steps[] = {
    {"Renew the tokens in Secrets", .call = renew_token_secrets},
    {"Give all pods new tokens", .call = renew_pod_tokens},
    {"Let their programs read them", .run = wait_for_programs},
    {0},
};

static const struct step steps[] = {
    {"Check that all machines can follow", .call = check_machines, .is_check = true},
    {"Check the components' flags and files", .run = check_files, .is_check = true},
    {"Make the machines accept the new key", .call = accept_key, .applies = is_not_used_yet},
    {"Delete the tokens for joining", .call = delete_join_tokens, .applies = voids_join_tokens},
    {"Make the machines use the new key", .call = use_key},
    {"Encrypt all Secrets with it", .call = rewrite_secrets, .applies = is_of_encryption},
    {.parts = token_steps, .applies = is_of_tokens},
    {"Delete the tokens that were created meanwhile", .call = delete_join_tokens,
     .applies = voids_join_tokens},
    {"Remove the old key", .call = drop_key},
    {0},
};

static struct keys *current_keys(const struct host *h)
{
    const struct keys *own = keys_load();
    struct api *api = own == NULL ? NULL : access_open(h);
    struct keys *keys = api == NULL ? NULL : shared_read_keys(api, own);

    api_close(api);
    return keys;
}

static bool rotate(struct host *h, enum rotation_kind kind, bool is_of_all, bool is_dry_run)
{
    struct rotation r = {
        .task = {h, .is_dry_run = is_dry_run}, .kind = kind, .is_of_all = is_of_all};
    struct keys *keys = current_keys(h);

    if (keys == NULL) {
        return false;
    }
    if (kind == ROTATION_ENCRYPTION && uses_plugin(keys)) {
        return is_of_all
                   ? printf(
                         "This cluster uses a KMS plugin, which rotates the key for Secrets.\n") > 0
                   : fail("this cluster uses a KMS plugin, which rotates the keys");
    }
    r.resumed = (enum stage) * stage_in(keys, kind);
    if (is_of_all) {
        (void)printf("Replacing %s.\n", kinds[kind].description);
    }
    return steps_run(&r.task, steps);
}

static void print_rest(enum rotation_kind kind)
{
    if (kind == ROTATION_AUTHORITIES || kind == ROTATION_ALL) {
        (void)printf("Replace all copies of " HOST_ADMIN ", and take a new backup.\n");
    }
    if (kind == ROTATION_ALL) {
        (void)printf("Keelson cannot replace what you have given it: the content of your Secrets, "
                     "the files in " HOST_ETC " and those that flags name, and the credentials for "
                     "registries and an external store.\n");
    }
}

bool rotation_run(enum rotation_kind kind, bool is_dry_run)
{
    const struct keys *keys = NULL;
    struct host h;

    if (!standing_open(&h, true) || (kind == ROTATION_ALL && (keys = current_keys(&h)) == NULL)) {
        return false;
    }
    for (enum rotation_kind each = 0; each < ROTATION_ALL; each++) {
        bool is_due = keys == NULL ? each == kind
                                   : kube_json_is_empty(keys->rotating.remaining) ||
                                         json_has(keys->rotating.remaining, kinds[each].name);

        if (is_due && !rotate(&h, each, keys != NULL, is_dry_run)) {
            return false;
        }
    }
    if (!is_dry_run) {
        print_rest(kind);
    }
    return true;
}

void rotation_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    struct keys *keys;

    fail_hold();
    keys = h->is_server ? keys_load() : NULL;
    (void)fail_release();
    for (enum rotation_kind kind = 0; keys != NULL && kind < ROTATION_ALL; kind++) {
        bool is_of_all = json_has(keys->rotating.remaining, kinds[kind].name);

        if (is_of_all || *stage_in(keys, kind) != STAGE_NONE) {
            finding_add(
                findings,
                (struct finding){
                    .id = "rotation-unfinished",
                    .cause =
                        textf("The replacement of %s has not finished, so the old key still works.",
                              kinds[kind].description),
                    .fix = "Unless the command is still running on a server, repeat it:",
                    .commands =
                        textf("keelson %s", is_of_all ? "keys rotate" : kinds[kind].command),
                    .is_elsewhere = true});
            return;
        }
    }
}
