#include "cluster/installed/content/pod_tokens.h"

#include <glob.h>

#include "base/base64.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "kube/access/pki/pin.h"

#define VOLUMES HOST_KUBELET "/pods/*/volumes/kubernetes.io~projected/*/..data"
#define BEGIN   "-----BEGIN PUBLIC KEY-----"

enum { WAIT_MS = 90000 };

yyjson_mut_val *pod_tokens_key_ids(const char *public_keys)
{
    yyjson_mut_val *ids = jsonf("[]");

    for (const char *at = public_keys; (at = strstr(at, BEGIN)) != NULL;) {
        uint8_t hash[KUBE_PKI_PIN_BYTES];
        BUF(base64);
        BUF(id);

        for (at += strlen(BEGIN); *at != '-' && *at != '\0'; at++) {
            if (*at > ' ') {
                buf_append_u8(&base64, (uint8_t)*at);
            }
        }
        kube_pki_hash(text_from_base64(text_take(&base64).data), hash);
        base64url_encode(view_make(hash, sizeof hash), &id);
        json_push(ids, text_take(&id).data);
    }
    return ids;
}

bool pod_tokens_is_signed_by(const char *token, yyjson_mut_val *key_ids)
{
    BUF(header);
    bool is_decoded = base64url_decode(view_make(token, strcspn(token, ".")), &header);
    yyjson_mut_val *fields = json_parse(text_take(&header));

    return is_decoded && json_has(key_ids, json_str(fields, "kid"));
}

/* The path of one; NULL if there is none. */
static const char *find_retired(const struct host *h)
{
    const char *retired = NULL;
    glob_t found;

    if (glob(VOLUMES, 0, NULL, &found) != 0) {
        return NULL;
    }
    for (size_t i = 0; retired == NULL && i < found.gl_pathc; i++) {
        JSON_EACH(name, files_tree(found.gl_pathv[i])) {
            const char *path = textf("%s/%s", found.gl_pathv[i], json_str(name, ""));

            if (pod_tokens_is_signed_by(text_of(files_read(path)), h->cluster.retired_token_keys)) {
                retired = path;
            }
        }
    }
    globfree(&found);
    return retired;
}

bool pod_tokens_wait(const struct host *h)
{
    struct deadline deadline = deadline_for(WAIT_MS, "the kubelet to give the pods new tokens");
    const char *retired = NULL;

    while (!kube_json_is_empty(h->cluster.retired_token_keys) &&
           (retired = find_retired(h)) != NULL && deadline_pause(&deadline)) {
    }
    return retired == NULL ||
           fail("%s is still a token of the old key; delete the pod with that UID", retired);
}
