#include "kube/storage/encryption/kms_int.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"

enum {
    POLL_MS = 20000,
    POLL_UNWELL_MS = 3000,
    SEED_TTL_MS = 180000, /* as in kube-apiserver; key rotation may rely on it */
    UID_TEXT = 37,
};

/* --- calls ------------------------------------------------------------------------------------ */

void kms_uid(char *to, size_t size)
{
    uint8_t b[16] = {0};

    if (seal_random(b, sizeof b) != 0) {
        b[0] = 0; /* only used in the plugin's log */
    }
    (void)snprintf(to, size, "%02x%02x%02x%02x-%02x%02x-4%x%02x-8%x%02x-%02x%02x%02x%02x%02x%02x",
                   b[0], b[1], b[2], b[3], b[4], b[5], b[6] & 15u, b[7], b[8] & 15u, b[9], b[10],
                   b[11], b[12], b[13], b[14], b[15]);
}

static void kms_call_done(struct rpc_client_call *call,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view answer)
{
    struct kms_call *c = container_of(call, struct kms_call, call);

    kms_count_call(&c->kms->counts, c->method, status,
                   clock_ns(loop_clock(c->kms->options.loop)) - c->begun_ns);
    c->done(c, status, text, answer);
}

int kms_call(struct seal_kms *k,
             struct kms_call *c,
             enum kms_method method,
             struct kvs_view request)
{
    static const char *const paths[KMS_METHOD_COUNT] = {
        [KMS_STATUS] = "/v2.KeyManagementService/Status",
        [KMS_ENCRYPT] = "/v2.KeyManagementService/Encrypt",
        [KMS_DECRYPT] = "/v2.KeyManagementService/Decrypt",
    };

    c->kms = k;
    c->method = method;
    c->begun_ns = clock_ns(loop_clock(k->options.loop));
    c->call = (struct rpc_client_call){.on_done = kms_call_done};
    return rpc_client_unary(k->client, &c->call, paths[method], request, k->options.timeout_ms);
}

/* --- health ----------------------------------------------------------------------------------- */

void kms_unwell(struct seal_kms *k, const char *why)
{
    if (!k->told_unwell) {
        log_warn(k->options.log, "KMS provider health check failed", LOG_STR("provider", k->name),
                 LOG_STR("endpoint", k->endpoint), LOG_STR("reason", why));
        k->told_unwell = true;
    }
    k->well = false;
    loop_timer_start(&k->poll, POLL_UNWELL_MS);
    if (!k->tried) {
        k->tried = true;
        k->options.changed(k->options.ctx, false);
    }
}

static void kms_well(struct seal_kms *k)
{
    bool recovered = !k->well;

    if (k->told_unwell) {
        log_info(k->options.log, "KMS provider is healthy again", LOG_STR("provider", k->name));
    }
    k->told_unwell = false;
    k->tried = true;
    k->well = true;
    k->current.until_ms = loop_now_ms(k->options.loop) + SEED_TTL_MS;
    loop_timer_start(&k->poll, POLL_MS);
    if (recovered) {
        kms_seeds_retry(k);
        k->options.changed(k->options.ctx, true);
    }
}

/* --- a new seed ------------------------------------------------------------------------------- */

/* Installs the seed that the plugin has encrypted. */
static const char *kms_install(struct seal_kms *k, const Kms__EncryptResponse *answer)
{
    Kms__EncryptedObject e = {.key_id = answer->key_id,
                              .encrypted_dek_source = answer->ciphertext,
                              .annotations = answer->annotations,
                              .n_annotations = answer->n_annotations,
                              .encrypted_dek_source_type = KMS_SOURCE_SEED};
    const char *wrong = kms_envelope_check(&e);
    struct kms_current *to = &k->current;

    if (wrong != NULL) {
        return wrong;
    }
    if (!view_equal(pbc_view(answer->key_id), buf_view(&k->next_id))) {
        return "Encrypt returned a different key ID than Status";
    }
    to->is_set = false;
    buf_clear(&to->key_id);
    buf_clear(&to->envelope);
    buf_append_view(&to->key_id, pbc_view(answer->key_id));
    pbc_pack(&to->envelope, &kms__encrypted_object__descriptor, &e);
    if (to->key_id.failed || to->envelope.failed || kms_seed_add(k, &e, &k->next) != 0) {
        return "out of memory";
    }
    to->key = k->next;
    to->is_set = true;
    return NULL;
}

static void
kms_encrypted(struct kms_call *c, enum rpc_status status, const char *text, struct kvs_view answer)
{
    struct seal_kms *k = c->kms;
    ARENA(arena);
    const char *wrong = text;

    if (status == RPC_OK) {
        const Kms__EncryptResponse *a =
            pbc_unpack(&arena, &kms__encrypt_response__descriptor, answer);

        wrong = a != NULL ? kms_install(k, a) : "cannot decode the response";
    }
    if (wrong != NULL) {
        kms_unwell(k, wrong);
    } else {
        kms_well(k);
    }
}

static void kms_renew(struct seal_kms *k)
{
    char uid[UID_TEXT];
    Kms__EncryptRequest q = {.plaintext = {.data = k->next.bytes, .len = SEAL_SEED_BYTES},
                             .uid = uid};
    BUF(request);
    int err;

    kms_uid(uid, sizeof uid);
    k->next.len = SEAL_SEED_BYTES;
    err = seal_random(k->next.bytes, SEAL_SEED_BYTES);
    if (err == 0) {
        pbc_pack(&request, &kms__encrypt_request__descriptor, &q);
        k->call.done = kms_encrypted;
        err = request.failed ? KVS_E_NOMEM : kms_call(k, &k->call, KMS_ENCRYPT, buf_view(&request));
    }
    if (request.len > 0) {
        OPENSSL_cleanse(request.data, request.len);
    }
    if (err != 0) {
        kms_unwell(k, kvs_strerror(err));
    }
}

/* --- status ----------------------------------------------------------------------------------- */

static const char *kms_judge(const Kms__StatusResponse *s)
{
    if (!view_equal_str(view_str(s->healthz), "ok")) {
        return "the status is not \"ok\"";
    }
    if (!view_equal_str(view_str(s->version), "v2") &&
        !view_equal_str(view_str(s->version), "v2beta1")) {
        return "the KMS API version is not v2";
    }
    if (s->key_id.len == 0 || s->key_id.len > 1024) {
        return "the key ID is empty or longer than 1 kB";
    }
    return NULL;
}

static void kms_take_status(struct seal_kms *k, const Kms__StatusResponse *s)
{
    kms_count_status(&k->counts, pbc_view(s->key_id));
    if (k->current.is_set && view_equal(pbc_view(s->key_id), buf_view(&k->current.key_id))) {
        kms_well(k);
        return;
    }
    buf_clear(&k->next_id);
    buf_append_view(&k->next_id, pbc_view(s->key_id));
    if (k->next_id.failed) {
        kms_unwell(k, "out of memory");
    } else {
        kms_renew(k);
    }
}

static void
kms_told(struct kms_call *c, enum rpc_status status, const char *text, struct kvs_view answer)
{
    struct seal_kms *k = c->kms;
    const Kms__StatusResponse *s = NULL;
    ARENA(arena);
    const char *wrong = text;

    if (status == RPC_OK) {
        s = pbc_unpack(&arena, &kms__status_response__descriptor, answer);
        wrong = s != NULL ? kms_judge(s) : "cannot decode the Status response";
    }
    if (wrong != NULL) {
        kms_unwell(k, wrong);
    } else {
        kms_take_status(k, s);
    }
}

static void kms_poll(struct loop_timer *t)
{
    struct seal_kms *k = container_of(t, struct seal_kms, poll);
    int err;

    k->call.done = kms_told;
    err = kms_call(k, &k->call, KMS_STATUS, view_make(NULL, 0));
    if (err != 0) {
        kms_unwell(k, kvs_strerror(err));
    }
}

/* --- interface -------------------------------------------------------------------------------- */

int seal_kms_new(const struct seal_kms_options *options, struct seal_kms **ret_kms)
{
    struct rpc_client_options o = {.authority = "localhost"};
    struct seal_kms *k = kvs_calloc(1, sizeof *k);
    int err = KVS_E_NOMEM;

    if (k == NULL) {
        return KVS_E_NOMEM;
    }
    k->options = *options;
    k->name = kvs_strdup(options->name);
    k->endpoint = kvs_strdup(options->endpoint);
    k->options.name = k->name;
    k->options.endpoint = k->endpoint;
    list_init(&k->seeds);
    loop_timer_init(options->loop, &k->poll, kms_poll);
    if (k->name != NULL && k->endpoint != NULL) {
        err = net_addr_unix(k->endpoint, &o.target);
    }
    if (err == 0) {
        err = rpc_client_new(options->loop, &o, &k->client);
    }
    if (err != 0) {
        seal_kms_free(k);
        return err;
    }
    loop_timer_start(&k->poll, 1);
    *ret_kms = k;
    return 0;
}

/* Replaces the owner's callback while the calls in progress are canceled. */
static void kms_ignore(void *ctx, bool recovered)
{
    (void)ctx;
    (void)recovered;
}

void seal_kms_free(struct seal_kms *k)
{
    if (k == NULL) {
        return;
    }
    k->options.changed = kms_ignore;
    k->options.log = NULL;
    rpc_client_free(k->client);
    loop_timer_stop(&k->poll);
    kms_seeds_free(k);
    buf_fini(&k->current.key_id);
    buf_fini(&k->current.envelope);
    buf_fini(&k->next_id);
    kvs_free(k->name);
    kvs_free(k->endpoint);
    OPENSSL_cleanse(k, sizeof *k);
    kvs_free(k);
}

bool seal_kms_is(const struct seal_kms *k, const struct seal_kms_options *options)
{
    return strcmp(k->name, options->name) == 0 && strcmp(k->endpoint, options->endpoint) == 0 &&
           k->options.timeout_ms == options->timeout_ms;
}

bool seal_kms_is_ready(const struct seal_kms *k)
{
    return k->current.is_set && loop_now_ms(k->options.loop) < k->current.until_ms;
}

bool seal_kms_is_well(const struct seal_kms *k)
{
    return k->well;
}

bool seal_kms_is_tried(const struct seal_kms *k)
{
    return k->tried;
}

int seal_kms_seal(struct seal_kms *k,
                  struct kvs_view context,
                  struct kvs_view plain,
                  struct buf *to)
{
    Kms__EncryptedObject e = {0};
    BUF(data);
    int err;

    if (!seal_kms_is_ready(k)) {
        return KVS_E_UNAVAILABLE;
    }
    err = seal_seed.seal(&k->current.key, context, plain, &data);
    if (err == 0) {
        e.encrypted_data = pbc_bytes(buf_view(&data));
        pbc_pack(to, &kms__encrypted_object__descriptor,
                 &e); /* the first field; the others follow */
        buf_append_view(to, buf_view(&k->current.envelope));
        kms_count_key(&k->counts, buf_view(&k->current.key_id), KMS_TO_STORE);
        err = to->failed ? KVS_E_NOMEM : 0;
    }
    return err;
}
