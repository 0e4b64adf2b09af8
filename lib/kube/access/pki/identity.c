#include "kube/access/pki/identity.h"

#include <stdio.h>

#include "base/path.h"
#include "kube/access/pki/pki.h"

enum { PATH_LEN_MAX = 1024, NAME_LEN_MAX = 300, CERT_DAYS = 365 };

struct identity_paths {
    char ca_cert[PATH_LEN_MAX];
    char ca_key[PATH_LEN_MAX];
    char cert[PATH_LEN_MAX];
    char key[PATH_LEN_MAX];
    char config[PATH_LEN_MAX];
};

static int identity_too_long(struct kvs_error *error, const char *name)
{
    if (error != NULL) {
        error->code = KVS_E_TOO_LONG;
        (void)snprintf(error->msg, sizeof error->msg, "%.100s: file name too long", name);
    }
    return KVS_E_TOO_LONG;
}

int kube_pki_ensure_identity(const char *dir,
                             const char *name,
                             const char *user,
                             const char *group,
                             const char *server_url,
                             struct kvs_error *error)
{
    const struct kube_pki_subject subject = {
        .common_name = user, .organization = group, .client = true, .days = CERT_DAYS};
    struct identity_paths p;
    int err;

    (void)path_format(p.ca_cert, PATH_LEN_MAX, "%s/ca.crt", dir);
    (void)path_format(p.ca_key, PATH_LEN_MAX, "%s/ca.key", dir);
    (void)path_format(p.cert, PATH_LEN_MAX, "%s/%s.crt", dir, name);
    (void)path_format(p.key, PATH_LEN_MAX, "%s/%s.key", dir, name);
    if (!path_format(p.config, PATH_LEN_MAX, "%s/%s.conf", dir, name)) {
        return identity_too_long(error, name); /* the longest of them */
    }
    err = kube_pki_ensure(p.ca_cert, p.ca_key, p.cert, p.key, &subject, error);
    if (err == 0 && !kube_pki_may_write_kubeconfig(p.config)) {
        return kube_pki_refresh_kubeconfig(p.config, p.cert, error);
    }
    return err != 0 ? err
                    : kube_pki_write_kubeconfig(p.config, server_url, p.ca_cert, p.cert, p.key,
                                                user, error);
}

int kube_pki_ensure_parts(const char *dir, const char *server_url, struct kvs_error *error)
{
    int err = kube_pki_ensure_identity(dir, "scheduler", "system:kube-scheduler", NULL, server_url,
                                       error);

    return err != 0 ? err
                    : kube_pki_ensure_identity(dir, "controller-manager",
                                               "system:kube-controller-manager", NULL, server_url,
                                               error);
}

int kube_pki_ensure_node(const char *dir,
                         const char *node,
                         const char *server_url,
                         char *ret_file,
                         size_t file_size,
                         struct kvs_error *error)
{
    char name[NAME_LEN_MAX];
    char user[NAME_LEN_MAX];
    int err;

    if (snprintf(name, sizeof name, "kubelet-%s", node) >= NAME_LEN_MAX ||
        snprintf(user, sizeof user, "system:node:%s", node) >= NAME_LEN_MAX) {
        return identity_too_long(error, node);
    }
    err = kube_pki_ensure_identity(dir, name, user, "system:nodes", server_url, error);
    if (err == 0 && ret_file != NULL &&
        (size_t)snprintf(ret_file, file_size, "%s/%s.conf", dir, name) >= file_size) {
        err = identity_too_long(error, node);
    }
    return err;
}
