/* Users and roles in etcdctl's words and shapes. */
#include <inttypes.h>
#include <stdio.h>

#include "base/view.h"
#include "json.h"
#include "output.h"
#include "quote.h"

static const char *const perm_names[] = {"READ", "WRITE", "READWRITE"};

static void put(const char *before, struct kvs_view text, const char *behind)
{
    (void)fputs(before, stdout);
    (void)fwrite(text.data, 1, text.len, stdout);
    (void)fputs(behind, stdout);
}

static bool is_open_end(struct kvs_view end)
{
    return end.len == 1 && *(const char *)end.data == '\0';
}

/* ---- simple ---- */

static void put_perm(const struct kvs_perm *p)
{
    char *end;

    if (p->range_end.len == 0) {
        put("\t", p->key, "\n");
        return;
    }
    put("\t[", p->key, ", ");
    if (is_open_end(p->range_end)) {
        (void)fputs("<open ended>", stdout);
    } else {
        put("", p->range_end, ")");
    }
    end = ctl_alloc(p->key.len);
    if (view_equal(p->range_end, (struct kvs_view){end, kvs_prefix_end(p->key, end)})) {
        put(" (prefix ", p->key, ")");
    }
    ctl_free(end);
    (void)puts("");
}

static void put_perms(const struct kvs_auth_resp *resp, const char *title, int other)
{
    (void)puts(title);
    for (size_t i = 0; i < resp->n_perms; i++) {
        if (resp->perms[i].type != other) {
            put_perm(&resp->perms[i]);
        }
    }
}

static void put_revoked(const struct kvs_auth_req *req)
{
    if (req->perm.range_end.len == 0) {
        put("Permission of key ", req->perm.key, " is revoked from role ");
    } else {
        put("Permission of range [", req->perm.key, ", ");
        if (is_open_end(req->perm.range_end)) {
            (void)fputs("<open ended> is revoked from role ", stdout);
        } else {
            put("", req->perm.range_end, ") is revoked from role ");
        }
    }
    put("", req->role, "\n");
}

static void put_names(const struct kvs_auth_resp *resp, const char *before, const char *behind)
{
    for (size_t i = 0; i < resp->n_names; i++) {
        put(before, resp->names[i], behind);
    }
}

void output_auth_simple(const struct kvs_auth_req *req, const struct kvs_auth_resp *resp)
{
    switch (req->op) {
    case KVS_AUTH_STATUS:
        (void)printf("Authentication Status: %s\nAuthRevision: %" PRIu64 "\n",
                     resp->enabled ? "true" : "false", resp->auth_revision);
        break;
    case KVS_AUTH_USER_ADD:
        put("User ", req->user, " created\n");
        break;
    case KVS_AUTH_USER_DELETE:
        put("User ", req->user, " deleted\n");
        break;
    case KVS_AUTH_USER_GET:
        put("User: ", req->user, "\nRoles:");
        put_names(resp, " ", "");
        (void)puts("");
        break;
    case KVS_AUTH_USER_CHANGE_PASSWORD:
        (void)puts("Password updated");
        break;
    case KVS_AUTH_USER_GRANT_ROLE:
        put("Role ", req->role, " is granted to user ");
        put("", req->user, "\n");
        break;
    case KVS_AUTH_USER_REVOKE_ROLE:
        put("Role ", req->role, " is revoked from user ");
        put("", req->user, "\n");
        break;
    case KVS_AUTH_USER_LIST:
    case KVS_AUTH_ROLE_LIST:
        put_names(resp, "", "\n");
        break;
    case KVS_AUTH_ROLE_ADD:
        put("Role ", req->role, " created\n");
        break;
    case KVS_AUTH_ROLE_DELETE:
        put("Role ", req->role, " deleted\n");
        break;
    case KVS_AUTH_ROLE_GRANT:
        put("Role ", req->role, " updated\n");
        break;
    case KVS_AUTH_ROLE_REVOKE:
        put_revoked(req);
        break;
    case KVS_AUTH_ROLE_GET:
        put("Role ", req->role, "\n");
        put_perms(resp, "KV Read:", KVS_PERM_WRITE);
        put_perms(resp, "KV Write:", KVS_PERM_READ);
        break;
    case KVS_AUTH_ENABLE:
    case KVS_AUTH_DISABLE:
    case KVS_AUTH_AUTHENTICATE:
    case KVS_AUTH_OP_COUNT:
    default:
        break;
    }
}

/* ---- json ---- */

static void json_names(struct json *j, const char *key, const struct kvs_auth_resp *resp)
{
    if (resp->n_names == 0) {
        return;
    }
    json_open(j, key, '[');
    for (size_t i = 0; i < resp->n_names; i++) {
        json_text(j, NULL, resp->names[i]);
    }
    json_close(j, ']');
}

void output_auth_json(const struct kvs_auth_req *req, const struct kvs_auth_resp *resp)
{
    struct json j = {.out = stdout};

    json_open(&j, NULL, '{');
    json_open(&j, "header", '{');
    json_u64_opt(&j, "cluster_id", resp->header.cluster_id);
    json_u64_opt(&j, "member_id", resp->header.member_id);
    json_i64_opt(&j, "revision", resp->header.revision);
    json_u64_opt(&j, "raft_term", resp->header.raft_term);
    json_close(&j, '}');
    json_bool_opt(&j, "enabled", resp->enabled);
    json_u64_opt(&j, "authRevision", resp->auth_revision);
    json_names(&j, req->op == KVS_AUTH_USER_LIST ? "users" : "roles", resp);
    if (resp->n_perms > 0) {
        json_open(&j, "perm", '[');
        for (size_t i = 0; i < resp->n_perms; i++) {
            json_open(&j, NULL, '{');
            json_i64_opt(&j, "permType", resp->perms[i].type);
            json_bytes_opt(&j, "key", resp->perms[i].key);
            json_bytes_opt(&j, "range_end", resp->perms[i].range_end);
            json_close(&j, '}');
        }
        json_close(&j, ']');
    }
    json_close(&j, '}');
    (void)puts("");
}

/* ---- fields ---- */

static void put_quoted(const char *before, struct kvs_view text)
{
    (void)fputs(before, stdout);
    quote_put(stdout, text);
}

void output_auth_fields(const struct kvs_auth_req *req, const struct kvs_auth_resp *resp)
{
    (void)printf("\"ClusterID\" : %" PRIu64 "\n\"MemberID\" : %" PRIu64 "\n\"Revision\" : %" PRId64
                 "\n\"RaftTerm\" : %" PRIu64 "\n",
                 resp->header.cluster_id, resp->header.member_id, resp->header.revision,
                 resp->header.raft_term);
    if (req->op == KVS_AUTH_STATUS) {
        (void)printf("\"Enabled\" : %s\n\"AuthRevision\" : %" PRIu64 "\n",
                     resp->enabled ? "true" : "false", resp->auth_revision);
    }
    if (req->op == KVS_AUTH_USER_GET || req->op == KVS_AUTH_USER_LIST ||
        req->op == KVS_AUTH_ROLE_LIST) {
        (void)fputs(req->op == KVS_AUTH_USER_LIST ? "\"Users\" :" : "\"Roles\" :", stdout);
        for (size_t i = 0; i < resp->n_names; i++) {
            put_quoted(" ", resp->names[i]);
        }
        (void)puts("");
    }
    for (size_t i = 0; i < resp->n_perms; i++) {
        int type = resp->perms[i].type;

        (void)printf("\"PermType\" :  %s\n", type >= 0 && type < 3 ? perm_names[type] : "?");
        put_quoted("\"Key\" : ", resp->perms[i].key);
        put_quoted("\n\"RangeEnd\" : ", resp->perms[i].range_end);
        (void)puts("");
    }
}
