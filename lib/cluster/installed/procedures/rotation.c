#include "cluster/installed/procedures/rotation.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/installed/services/health.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/script/deadline.h"
#include "kube/access/pki/authority.h"

enum { STEP_MS = 180000, NOTICE_MS = 15000, CROSS_SIGNED_MAX = 3 };
enum step { STEP_NONE, STEP_ACCEPTED, STEP_USED, STEP_DROPPED };

struct rotation {
    const char *list; /* in the keys */
    bool concerns_workers;
    enum step step; /* the one to take */
};

static enum step step_of(yyjson_mut_val *keys, const char *list)
{
    return (enum step)kube_json_get_int(kube_json_get(keys, "rotating"), list, STEP_NONE);
}

/* Running pods have read the old CA, and must still be able to verify the API server. */
static bool cross_sign(yyjson_mut_val *keys, yyjson_mut_val *next)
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
    JSON_EACH(earlier, kube_json_get(keys, "crossSigned")) {
        if (yyjson_mut_arr_size(all) < CROSS_SIGNED_MAX) {
            json_push(all, json_str(earlier, ""));
        }
    }
    json_set(keys, "crossSigned", all);
    return true;
}

/* The keys of a migrated cluster end as our own do. */
static bool retire_inherited(yyjson_mut_val *inherited, enum step step)
{
    if (inherited != NULL && step != STEP_ACCEPTED) {
        json_set(inherited, step == STEP_USED ? "encrypts" : "providers", NULL);
    }
    return json_find(inherited, "whole") == NULL ||
           fail("this cluster uses a KMS plugin, which rotates the keys");
}

static bool take_step(yyjson_mut_val *keys, const void *argument)
{
    const struct rotation *r = argument;
    yyjson_mut_val *list = kube_json_get(keys, r->list);
    bool is_authorities = text_is(r->list, "authorities");
    yyjson_mut_val *next;

    if (step_of(keys, r->list) == r->step) {
        return true; /* taken before an interruption; the machines are told again */
    }
    if (step_of(keys, r->list) != r->step - 1) {
        return fail("another server is rotating the same keys");
    }
    if (!is_authorities && !retire_inherited(json_find(keys, "inherited"), r->step)) {
        return false;
    }
    if (r->step == STEP_ACCEPTED) {
        next = is_authorities ? keys_new_authorities() : keys_new_encryption();
        if (!yyjson_mut_arr_append(list, next)) {
            return false;
        }
    } else if (r->step == STEP_USED) {
        if (is_authorities && !cross_sign(keys, yyjson_mut_arr_get_last(list))) {
            return false;
        }
        (void)yyjson_mut_arr_prepend(list, yyjson_mut_arr_remove_last(list));
    } else {
        (void)yyjson_mut_arr_remove_last(list);
    }
    json_set(json_object(keys, "rotating"), r->list,
             r->step == STEP_DROPPED ? NULL : jsonf("%d", (int)r->step));
    return true;
}

static yyjson_mut_val *annotation(yyjson_mut_val *node, const char *name)
{
    return kube_json_get(json_find(node, "metadata.annotations"), name);
}

/* The machines that are not at the generation; with `needs_ready`, those that are NotReady. */
static const char *
laggards(const struct host *h, struct api *api, const struct rotation *r, bool needs_ready)
{
    yyjson_mut_val *left = json_parse(view_str(json_text(kube_json_get(h->cluster, "servers"))));
    struct api_response nodes = api_get(api, "/api/v1/nodes");
    const char *names = nodes.ok ? "" : textf(" (%s)", nodes.message);

    JSON_EACH(node, kube_json_get(nodes.body, "items")) {
        const char *name = json_str(node, "metadata.name");

        if (needs_ready ? health_node_is_ready(node)
                        : strtoll(json_str(annotation(node, SHARED_GENERATION), ""), NULL, 10) >=
                              kube_json_get_int(h->cluster, "generation", 0)) {
            json_set(left, name, NULL);
        } else if (r->concerns_workers && *json_str(annotation(node, SHARED_MACHINE), "") != '\0') {
            json_set_str(left, name, "");
        }
    }
    JSON_EACH_KEY(name, left) {
        names = textf("%s %s", names, yyjson_mut_get_str(name));
    }
    return names;
}

static bool run_step(struct host *h, const struct rotation *r)
{
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && shared_change_keys(h, api, take_step, r);
    struct deadline deadline;
    const char *waiting = "";
    uint64_t notice_ms;

    api_close(api);
    if (!ok || !sync_machine(h, &(struct sync_options){0})) {
        return false;
    }
    api = sync_open_api(h); /* with new certificates */
    deadline = deadline_in(STEP_MS);
    notice_ms = deadline_now_ms() + NOTICE_MS;
    while (api != NULL && *(waiting = laggards(h, api, r, false)) != '\0' &&
           deadline_pause(&deadline)) {
        if (deadline_now_ms() >= notice_ms) {
            (void)fprintf(stderr, "Waiting for:%s\n", waiting);
            notice_ms += NOTICE_MS;
        }
    }
    ok = api != NULL &&
         (*waiting == '\0' ||
          fail("these machines have not applied the change:%s. See keelson status there, then "
               "repeat this command to continue",
               waiting));
    api_close(api);
    return ok;
}

/* An update that changes nothing still rewrites an object that has an old key. */
static bool rewrite_secrets(const struct host *h)
{
    struct api *api = sync_open_api(h);
    yyjson_mut_val *secrets = api != NULL ? api_get_items(api, "/api/v1/secrets") : NULL;
    bool ok = secrets != NULL;

    JSON_EACH(secret, secrets) {
        const char *path =
            textf("/api/v1/namespaces/%s/secrets/%s", json_str(secret, "metadata.namespace"),
                  json_str(secret, "metadata.name"));
        struct api_response r = api_call(api, "PUT", path, NULL, json_text(secret));

        if (!r.ok && r.code != 404 && r.code != 409) { /* or it has been written since */
            ok = fail("cannot rewrite %s, so the old key is kept: %s", path, r.message);
        }
        if (r.code == 0) {
            break;
        }
    }
    api_close(api);
    return ok;
}

static bool rotate(struct host *h, struct rotation *r)
{
    static const char *const done[] = {"", "All machines accept the new key.",
                                       "All machines use the new key.", "The old key is removed."};
    struct api *api = sync_open_api(h);
    bool ok = api != NULL && shared_fetch(h, api);
    const char *down = ok ? laggards(h, api, r, true) : "";
    yyjson_mut_val *keys = ok ? keys_load() : NULL;

    api_close(api);
    if (keys == NULL) {
        return false;
    }
    if (*down != '\0') {
        return fail("these machines are not Ready and would be locked out:%s. Start them, or run "
                    "keelson remove",
                    down);
    }
    r->step = step_of(keys, r->list) == STEP_NONE ? STEP_ACCEPTED : step_of(keys, r->list);
    for (; r->step <= STEP_DROPPED; r->step++) {
        if (!run_step(h, r) ||
            (r->step == STEP_USED && text_is(r->list, "encryption") && !rewrite_secrets(h))) {
            return false;
        }
        (void)printf("%s\n", done[r->step]);
        (void)fflush(stdout);
    }
    return true;
}

bool rotation_replace_authorities(struct host *h)
{
    return rotate(h, &(struct rotation){.list = "authorities", .concerns_workers = true});
}

bool rotation_replace_encryption(struct host *h)
{
    return rotate(h, &(struct rotation){.list = "encryption"});
}
