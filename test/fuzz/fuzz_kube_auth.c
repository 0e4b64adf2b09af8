/* What strangers send before anybody knows them: a request's line, a token, a file of tokens. The
 * first byte says which. A request that the router accepts is the one that authorization has seen.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "../unit/kube_access_agrees.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/base64.h"
#include "kube/access/auth/account_token.h"
#include "kube/access/auth/rule.h"
#include "kube/access/auth/token_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct kvs_view part(const char **from, const char *end)
{
    const char *begin = *from;
    const char *newline = begin == end ? NULL : memchr(begin, '\n', (size_t)(end - begin));

    *from = newline == NULL ? end : newline + 1;
    return view_make(begin, (size_t)((newline == NULL ? end : newline) - begin));
}

static void fuzz_request(struct arena *arena, struct kvs_view text)
{
    const char *at = text.data;
    const char *end = at + text.len;
    struct kvs_view method = part(&at, end);
    struct kvs_view path = part(&at, end);
    struct kvs_view query = view_make(at, (size_t)(end - at));
    struct kube_access access;
    struct kube_status status;
    struct kube_route route;
    struct kube_query options;
    int err = kube_access_parse(arena, method, path, query, &access);

    kube_status_init(&status);
    if (kube_route_parse(arena, NULL, method, path, query, &route, &options, &status) == 0 &&
        route.kind == KUBE_ROUTE_RESOURCE && err != KVS_E_NOMEM) {
        kvs_assert(err == 0 && access_differs(&access, &route) == NULL);
    }
    kube_status_fini(&status);
}

/* Base64 is read in one form only: what it gives leads back to the text. */
static void fuzz_base64(struct kvs_view text)
{
    struct buf bytes;
    struct buf again;

    buf_init(&bytes);
    buf_init(&again);
    if (base64url_decode(text, &bytes)) {
        base64url_encode(buf_view(&bytes), &again);
        kvs_assert(again.failed || view_equal(buf_view(&again), text));
    }
    buf_fini(&bytes);
    buf_fini(&again);
}

static void fuzz_claims(struct arena *arena, struct kvs_view text)
{
    struct kube_account_token token;
    struct kube_user user;
    struct kvs_view namespace;
    struct kvs_view name;

    if (kube_account_token_read(arena, text, &token) == 0 &&
        kube_account_token_user(arena, &token, &user) == 0) {
        kvs_assert(kube_user_service_account(user.name, &namespace, &name));
        kvs_assert(!kube_user_in(&user, KUBE_GROUP_MASTERS));
    }
}

static void fuzz_rules(struct kvs_view text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kube_access access = {.verb = VIEW_LITERAL("get"),
                                 .is_resource = true,
                                 .resource = VIEW_LITERAL("pods"),
                                 .sub = VIEW_LITERAL("log")};
    struct rbac_rules *rules;
    yyjson_mut_doc *doc;

    if (kube_json_read(text, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return;
    }
    rules = rbac_rules_read(yyjson_mut_doc_get_root(doc));
    yyjson_mut_doc_free(doc); /* the rules are a copy */
    if (rules != NULL) {
        (void)rbac_rules_allow(rules, &access, rbac_verb_bit(access.verb));
    }
    kvs_free(rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct token_file *file;
    struct kvs_view text;
    struct arena arena;

    if (size == 0) {
        return 0;
    }
    text = view_make(data + 1, size - 1);
    arena_init(&arena, 1 << 20);
    switch (data[0] % 5) {
    case 0:
        fuzz_request(&arena, text);
        break;
    case 1:
        fuzz_base64(text);
        break;
    case 2:
        fuzz_claims(&arena, text);
        break;
    case 3:
        fuzz_rules(text);
        break;
    default:
        if (token_file_read("tokens", text, &file, NULL) == 0) {
            token_file_free(file);
        }
    }
    arena_fini(&arena);
    return 0;
}
