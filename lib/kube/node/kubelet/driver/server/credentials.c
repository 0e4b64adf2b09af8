#include "kube/node/kubelet/driver/server/credentials.h"

#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/text_file.h"
#include "kube/access/pki/pki.h"
#include "rpc/front.h"

enum { CERT, KEY, CA, PARTS };
enum { CHECK_MS = 1000, FILE_BYTES_MAX = 16 << 20, TEMPORARY_DAYS = 365 };

struct serve_credentials {
    struct kubelet *kubelet;
    struct loop_timer timer;
    const char *files[PARTS]; /* NULL: a temporary certificate, or no CA */
    struct stat seen[PARTS];
    struct buf texts[PARTS];
};

static bool credentials_have_changed(struct serve_credentials *c)
{
    bool changed = false;

    for (size_t i = 0; i < PARTS; i++) {
        struct stat *seen = &c->seen[i];
        struct stat now;

        if (c->files[i] != NULL && stat(c->files[i], &now) == 0) {
            changed = changed || now.st_ino != seen->st_ino || now.st_size != seen->st_size ||
                      now.st_mtim.tv_sec != seen->st_mtim.tv_sec ||
                      now.st_mtim.tv_nsec != seen->st_mtim.tv_nsec;
            *seen = now;
        }
    }
    return changed;
}

/* A context is made only to find out what is wrong with which file. */
static int credentials_send(struct serve_credentials *c, struct kvs_error *error)
{
    struct tls_options options = {.cert_file = c->files[CERT],
                                  .key_file = c->files[KEY],
                                  .ca_file = c->files[CA],
                                  .policy = &c->kubelet->settings.process.tls};
    struct tls_context *trial = NULL;
    int err = 0;

    for (size_t i = 0; i < PARTS && err == 0; i++) {
        if (c->files[i] != NULL) {
            err = text_file_read(c->files[i], FILE_BYTES_MAX, &c->texts[i], error);
            buf_append_u8(&c->texts[i], 0);
        }
    }
    options.cert_text = (const char *)c->texts[CERT].data;
    options.key_text = (const char *)c->texts[KEY].data;
    err = err != 0 ? err : tls_context_new_server(&options, &trial, error);
    tls_context_free(trial);
    if (err == 0) {
        rpc_front_use_tls(c->kubelet->front, buf_view(&c->texts[CERT]), buf_view(&c->texts[KEY]),
                          buf_view(&c->texts[CA]));
    }
    return err;
}

static void credentials_check(struct loop_timer *timer)
{
    struct serve_credentials *c = container_of(timer, struct serve_credentials, timer);
    struct kvs_error error = {0};

    if (credentials_have_changed(c) && credentials_send(c, &error) != 0) {
        log_warn(c->kubelet->log, "port 10250 keeps its previous certificates",
                 LOG_STR("reason", error.msg));
    }
}

void serve_credentials_use(struct kubelet *k, const char *file)
{
    struct serve_credentials *c = k->credentials;

    c->files[CERT] = c->files[KEY] = file;
    memset(c->seen, 0, sizeof c->seen);
    credentials_check(&c->timer);
}

int serve_credentials_open(struct kubelet *k, struct kvs_error *error)
{
    const char *names[] = {k->options.hostname, k->node.machine.address, "localhost", "127.0.0.1"};
    const struct kube_pki_subject subject = {.common_name = k->options.hostname,
                                             .names = names,
                                             .n_names = ARRAY_LEN(names),
                                             .server = true,
                                             .days = TEMPORARY_DAYS};
    const struct kubelet_settings *s = &k->settings;
    struct serve_credentials *c = kvs_malloc(sizeof *c);
    int err = 0;

    *c = (struct serve_credentials){.kubelet = k,
                                    .files = {s->cert_file, s->key_file, s->client_ca_file}};
    k->credentials = c;
    loop_timer_init(k->loop, &c->timer, credentials_check);
    loop_timer_start_repeat(&c->timer, CHECK_MS, CHECK_MS);
    (void)credentials_have_changed(c);
    if (s->cert_file == NULL && k->node.machine.address[0] == '\0') {
        err = error_set(
            error, KVS_E_INVALID,
            "the machine has no address besides loopback; bring up an interface, or set --node-ip");
    } else if (s->cert_file == NULL) {
        err = kube_pki_temporary(&subject, &c->texts[CERT], &c->texts[KEY], error);
    }
    return err != 0 ? err : credentials_send(c, error);
}

void serve_credentials_close(struct kubelet *k)
{
    loop_timer_stop(&k->credentials->timer);
    for (size_t i = 0; i < PARTS; i++) {
        buf_fini(&k->credentials->texts[i]);
    }
    kvs_free(k->credentials);
    k->credentials = NULL;
}
