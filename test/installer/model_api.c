/* The way of a request: to which server, with which certificates, and what the kubelets and the
 * controllers have done by then. */
#include <stdlib.h>

#include "base/checksum.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/state/cluster_state.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "kube/access/auth/removed.h"
#include "kube/access/pki/authority.h"
#include "kube/access/pki/signing.h"
#include "world.h"

enum { VERDICTS = 4096, PIECE_BYTES = 4 };

yyjson_mut_val *api_model_reply(unsigned code, yyjson_mut_val *body)
{
    yyjson_mut_val *reply = jsonf("{\"code\":%u}", code);

    json_set(reply, "body", body);
    return reply;
}

yyjson_mut_val *api_model_refuse(unsigned code, const char *message)
{
    return api_model_reply(code, jsonf("{\"message\":%s}", text_quoted(message)));
}

/* Verdicts are remembered, since they would take most of the time. `uid` may be NULL. */
static bool is_valid(const char *cert, const char *bundle, const char *uid)
{
    static struct {
        uint64_t hash;
        bool is_valid;
    } verdicts[VERDICTS];
    const char *all = textf("%s%s%s", cert, bundle, uid != NULL ? uid : "");
    uint64_t hash = checksum64(all, strlen(all), 0);
    bool *verdict = &verdicts[hash % VERDICTS].is_valid;

    if (verdicts[hash % VERDICTS].hash != hash) {
        verdicts[hash % VERDICTS].hash = hash;
        *verdict = false;
        for (const char *at = bundle; !*verdict && (at = strstr(at, "-----BEGIN")) != NULL; at++) {
            *verdict = kube_pki_is_issued_by(view_str(cert), view_str(at));
        }
        *verdict = *verdict && (uid == NULL || kube_pki_has_uid(view_str(cert), uid));
    }
    return *verdict;
}

yyjson_mut_val *api_model_serving(enum machine_id m)
{
    for (enum machine_id each = 0; service_works(m, COMPONENT_APISERVER) && each < MACHINES;
         each++) {
        yyjson_mut_val *data =
            (world.machines[m].api_stores & BIT(each)) != 0 ? store_serving(each) : NULL;

        if (data != NULL) {
            return data;
        }
    }
    return NULL;
}

/* A server prefers itself. MACHINES if none works. */
static enum machine_id agent_choice(enum machine_id m)
{
    const char *known;

    if (!service_works(m, COMPONENT_AGENT)) {
        return MACHINES;
    }
    if (api_model_serving(m) != NULL) {
        return m;
    }
    known = textf("%s%s", machine_read(m, HOST_CLUSTER), machine_read(m, HOST_MACHINE));
    for (enum machine_id each = 0; each < MACHINES; each++) {
        if (strstr(known, machine_address(each)) != NULL && api_model_serving(each) != NULL) {
            return each;
        }
    }
    return MACHINES;
}

yyjson_mut_val *api_model_reached(enum machine_id m)
{
    enum machine_id at = agent_choice(m);

    return at == MACHINES ? NULL : api_model_serving(at);
}

static bool is_removed(yyjson_mut_val *data, enum machine_id m, const char *cert, const char *trust)
{
    const char *tag =
        json_str(json_find(object_find(data, "secrets/kube-system/" KUBE_REMOVED_SECRET), "data"),
                 machine_name(m));

    return *tag != '\0' && !is_valid(cert, trust, textf(KUBE_REMOVED_UID "%s", tag));
}

/* What a test has added stays. */
static void report_status(yyjson_mut_val *status, enum machine_id m, bool runs)
{
    yyjson_mut_val *conditions = json_list(status, "conditions");

    json_set(status, "addresses", jsonf("[{\"address\":\"%s\"}]", machine_address(m)));
    (void)yyjson_mut_arr_remove_first(conditions);
    (void)yyjson_mut_arr_prepend(
        conditions, jsonf("{\"type\":\"Ready\",\"status\":\"%s\",\"lastHeartbeatTime\":\"%s\"}",
                          runs ? "True" : "Unknown",
                          text_time(world.machines[m].processes[COMPONENT_KUBELET].started_s)));
}

static void run_kubelets(yyjson_mut_val *data)
{
    for (enum machine_id m = 0; m < MACHINES; m++) {
        const char *key = textf("nodes//%s", machine_name(m));
        yyjson_mut_val *node = object_find(data, key);
        bool runs = service_works(m, COMPONENT_KUBELET) && api_model_reached(m) == data;

        if (world.machines[m].processes[COMPONENT_KUBELET].is_silent) {
            continue;
        }
        if (node == NULL && (!runs || is_removed(data, m, machine_read(m, HOST_PKI "/node.pem"),
                                                 machine_read(m, HOST_PKI "/cluster-ca.crt")))) {
            continue;
        }
        node = node != NULL ? json_copy(node) : jsonf("{}");
        report_status(json_object(node, "status"), m, runs);
        (void)object_put(data, key, node);
    }
}

static yyjson_mut_val *sign(enum machine_id at, yyjson_mut_val *body)
{
    bool is_serving = strstr(json_str(body, "spec.signerName"), "serving") != NULL;
    const char *signer = machine_path(at, is_serving ? HOST_PKI "/kubelet-signer.pem"
                                                     : HOST_PKI "/cluster-signer.pem");
    const struct kvs_view usages[] = {view_str("digital signature"),
                                      view_str(is_serving ? "server auth" : "client auth")};
    const struct kube_pki_request request = {view_str(json_str(body, "spec.signerName")),
                                             text_from_base64(json_str(body, "spec.request")),
                                             usages, ARRAY_LEN(usages), 365LL * 24 * 3600};
    struct kvs_error error;
    BUF(cert);

    if (kube_pki_sign(signer, signer, &request, &cert, &error) != 0) {
        return api_model_refuse(422, error.msg);
    }
    return api_model_reply(
        201, jsonf("{\"status\":{\"certificate\":\"%s\"}}", text_base64(text_take(&cert))));
}

static yyjson_mut_val *download(enum machine_id at, const char *name)
{
    const char *file =
        machine_read(at, textf(HOST_DOWNLOADS "/%.*s", (int)strcspn(name, "?"), name));
    const char *offset = strchr(name, '=');
    const char *piece = file + (offset == NULL ? 0 : strtoul(offset + 1, NULL, 10));

    return *file == '\0'
               ? api_model_refuse(404, "there is no such download")
               : api_model_reply(200,
                                 jsonf("{\"size\":%zu,\"data\":\"%s\"}", strlen(file),
                                       text_base64(view_make(piece, strnlen(piece, PIECE_BYTES)))));
}

/* NULL if the client and the server accept each other. */
static yyjson_mut_val *authenticate(enum machine_id m, enum machine_id at, yyjson_mut_val *request)
{
    yyjson_mut_val *loaded = json_find(world.loaded, machine_name(at));
    yyjson_mut_val *data = api_model_serving(at);
    const char *token = json_str(request, "token");
    const char *cert = json_str(request, "cert");

    if (!is_valid(json_str(loaded, "cert"), json_str(request, "ca"), NULL)) {
        return api_model_refuse(0, "certificate signed by unknown authority");
    }
    if (data == NULL) {
        return api_model_refuse(503, "the store does not answer");
    }
    if (*token != '\0') {
        return object_find(data, textf("secrets/kube-system/bootstrap-token-%.6s", token)) != NULL
                   ? NULL
                   : api_model_refuse(401, "Unauthorized");
    }
    if (!is_valid(cert, json_str(loaded, "trust"), NULL)) {
        return api_model_refuse(401, "Unauthorized");
    }
    return kube_json_get_bool(request, "isNode") &&
                   is_removed(data, m, cert, json_str(loaded, "trust"))
               ? api_model_refuse(401, KUBE_REMOVED_MESSAGE)
               : NULL;
}

static yyjson_mut_val *
serve(enum machine_id m, enum machine_id at, yyjson_mut_val *request, yyjson_mut_val *body)
{
    yyjson_mut_val *refusal = authenticate(m, at, request);
    const char *path = json_str(request, "path");
    struct kvs_view name;

    if (refusal != NULL) {
        return refusal;
    }
    if (view_cut_prefix(view_str(path), ROLES_DOWNLOADS "/", &name)) {
        return download(at, text_of(name));
    }
    if (!view_starts_with(view_str(path), "/api")) {
        return api_model_reply(200, jsonf("{\"address\":\"%s\"}", machine_address(m)));
    }
    if (strstr(path, "certificatesigningrequests") != NULL) {
        return sign(at, body);
    }
    if (strstr(path, "selfsubjectaccessreviews") != NULL) {
        return api_model_reply(201, jsonf("{\"status\":{\"allowed\":true}}"));
    }
    if (strstr(path, "/nodes") != NULL) {
        run_kubelets(api_model_serving(at));
    }
    return object_answer(api_model_serving(at), json_str(request, "method"), path, body);
}

yyjson_mut_val *api_model_answer(enum machine_id m, yyjson_mut_val *request)
{
    const char *endpoint = strstr(json_str(request, "server"), "//") + 2;
    const char *address = address_without_port(endpoint);
    unsigned long port = strtoul(strrchr(endpoint, ':') + 1, NULL, 10);
    struct kvs_view text = view_str(json_str(request, "body"));
    yyjson_mut_val *body = json_parse(text);
    enum machine_id at = text_is(address, "127.0.0.1") ? m : machine_at(address);
    enum component_id id = 0;

    body = body != NULL || text.len == 0 ? body : json_from_yaml(text, NULL);
    while (id < COMPONENT_COUNT && components[id].port != port) {
        id++;
    }
    if (id == COMPONENT_AGENT) {
        at = agent_choice(m);
        id = COMPONENT_APISERVER;
    }
    if (at == MACHINES || id == COMPONENT_COUNT || !service_works(at, id)) {
        return api_model_refuse(0, "connection refused");
    }
    if (id == COMPONENT_STORE) {
        return store_answer(at, json_str(request, "path"), body);
    }
    return id == COMPONENT_APISERVER ? serve(m, at, request, body)
                                     : api_model_reply(200, jsonf("{}"));
}
