#include "kube/api/apiserver_renewal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/path.h"
#include "base/tls_policy.h"
#include "base/view.h"
#include "kube/access/pki/pki.h"
#include "kube/access/pki/renewal.h"

enum {
    FIRST_MS = 1000,
    CLOCK_MS = 5000, /* timers do not follow the wall clock, which may jump */
    CHECK_S = 3600,
    RETRY_S = 60,
    WARN_S = 24 * 3600,
};

static bool renew(const struct apiserver_renewal *r, const char *store_dir)
{
    const struct kube_apiserver_options *o = r->options;
    struct kvs_error error = {0};
    bool ok = true;

    if (!r->paths->all_given || o->store_listen != NULL) {
        ok = kube_pki_renew_dir(store_dir, r->log);
    }
    if (!r->paths->all_given) {
        ok = kube_pki_renew_dir(o->cert_dir, r->log) && ok;
    }
    if (o->kubeconfig != NULL &&
        kube_pki_refresh_kubeconfig(o->kubeconfig, r->paths->admin_cert, &error) != 0) {
        log_warn(r->log, "cannot renew a certificate", LOG_STR("reason", error.msg));
        ok = false;
    }
    return ok;
}

/* True if kube_pki_warn_dir covers the file. */
static bool is_in_dir(const char *file, const char *dir)
{
    const char *slash = strrchr(file, '/');

    return slash != NULL && view_equal_str(view_between(file, slash), dir) &&
           view_ends_with(view_str(file), ".crt");
}

static void warn(const struct apiserver_renewal *r, const char *store_dir)
{
    const struct kube_apiserver_options *o = r->options;
    const char *const given[] = {o->tls_cert_file,       o->client_ca_file,   o->kubelet_cert_file,
                                 o->kubelet_ca_file,     o->proxy_cert_file,  o->proxies.ca_file,
                                 o->store_tls.cert_file, o->store_tls.ca_file};

    kube_pki_warn_dir(o->cert_dir, r->log);
    kube_pki_warn_dir(store_dir, r->log);
    for (size_t i = 0; i < ARRAY_LEN(given); i++) {
        if (given[i] != NULL && !is_in_dir(given[i], o->cert_dir) &&
            !is_in_dir(given[i], store_dir)) {
            kube_pki_warn_expiry(given[i], r->log);
        }
    }
    for (size_t i = 0; o->tls_policy != NULL && i < o->tls_policy->n_named; i++) {
        const char *pair = o->tls_policy->named[i];
        char file[PATH_LEN_MAX];

        (void)path_format(file, sizeof file, "%.*s", (int)strcspn(pair, ","), pair);
        kube_pki_warn_expiry(file, r->log);
    }
}

static void renewal_tick(struct loop_timer *t)
{
    struct apiserver_renewal *r = container_of(t, struct apiserver_renewal, timer);
    char store_dir[PATH_LEN_MAX];
    int64_t now_s = time(NULL);

    if (llabs(now_s - r->checked_s) < (r->failed ? RETRY_S : CHECK_S)) {
        return;
    }
    (void)path_format(store_dir, sizeof store_dir, "%s/store", r->options->cert_dir);
    r->checked_s = now_s;
    r->failed = !renew(r, store_dir);
    if (llabs(now_s - r->warned_s) >= WARN_S) {
        r->warned_s = now_s;
        warn(r, store_dir);
    }
}

void apiserver_renewal_start(struct apiserver_renewal *r, struct loop *loop)
{
    loop_timer_init(loop, &r->timer, renewal_tick);
    loop_timer_start_repeat(&r->timer, FIRST_MS, CLOCK_MS);
}

void apiserver_renewal_stop(struct apiserver_renewal *r)
{
    loop_timer_stop(&r->timer);
}
