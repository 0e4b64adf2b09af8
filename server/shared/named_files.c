#include "shared/named_files.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/confine.h"
#include "base/error.h"
#include "base/path.h"
#include "kube/access/pki/pem_file.h"
#include "kube/storage/client/kubeconfig.h"

static bool is_given(const struct named_file *f)
{
    return f->path != NULL && f->path[0] != '\0';
}

static bool is_regular(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* 0 or an errno. */
static int check_access(const struct named_file *f)
{
    struct stat st;

    if (stat(f->path, &st) != 0) {
        return errno;
    }
    if (f->kind != NAMED_ANY && S_ISDIR(st.st_mode) != (f->kind == NAMED_DIRECTORY)) {
        return f->kind == NAMED_DIRECTORY ? ENOTDIR : EISDIR;
    }
    if (f->kind == NAMED_OUTPUT) {
        return 0;
    }
    return faccessat(AT_FDCWD, f->path, S_ISDIR(st.st_mode) ? X_OK : R_OK, AT_EACCESS) == 0 ? 0
                                                                                            : errno;
}

static int check_kubeconfig(const char *path, struct kvs_error *error)
{
    struct tls_context *tls = NULL;
    struct kubeconfig config;
    /* The server is left to the program, where --master may supply it. */
    int err = kubeconfig_read_for(path, "https://localhost", &config, error);

    if (err != 0) {
        return err;
    }
    confine_allow(config.token_file, CONFINE_READ);
    confine_allow(config.tls.ca_file, CONFINE_READ);
    confine_allow(config.tls.cert_file, CONFINE_READ);
    confine_allow(config.tls.key_file, CONFINE_READ);
    config.tls.insecure_skip_verify = true; /* nothing connects, so the system's CAs are not read */
    err = tls_context_new_client(&config.tls, &tls, error);
    tls_context_free(tls);
    kubeconfig_fini(&config);
    if (err != 0) {
        error_set(error, err, "%s: %s", path, error->msg);
    }
    return err;
}

/* `cert_file` is that of a NAMED_CERT_KEY. */
static int check_file(const struct named_file *f, const char *cert_file, struct kvs_error *error)
{
    int reason = check_access(f);

    if (reason != 0 && f->need == NAMED_EXPECTED) {
        warnx("warning: %s: %s: %s", f->setting, f->path, strerror(reason));
    } else if (reason != 0 && (reason != ENOENT || f->need == NAMED_REQUIRED)) {
        return error_set(error, KVS_E_INVALID, "%s: %s", f->path, strerror(reason));
    }
    /* What a program may write or create, it has to say itself. */
    if (f->kind != NAMED_OUTPUT && (reason == 0 || f->need != NAMED_OPTIONAL)) {
        confine_allow(f->path, CONFINE_READ);
    }
    if (!is_regular(f->path)) {
        return 0;
    }
    if (f->kind == NAMED_CERTS) {
        return kube_pki_check_cert_file(f->path, error);
    }
    if (f->kind == NAMED_KEY || f->kind == NAMED_CERT_KEY) {
        return kube_pki_check_key_file(
            cert_file != NULL && is_regular(cert_file) ? cert_file : NULL, f->path, error);
    }
    return f->kind == NAMED_KUBECONFIG ? check_kubeconfig(f->path, error) : 0;
}

/* Several flags often name one kubeconfig, and checking it means loading its keys. */
static bool is_checked_kubeconfig(const struct named_files *all, const struct named_file *f)
{
    for (size_t i = 0; f->kind == NAMED_KUBECONFIG && i < all->n; i++) {
        const struct named_file *earlier = &all->items[i];

        if (earlier->kind == f->kind && earlier->need == f->need &&
            strcmp(earlier->path, f->path) == 0) {
            return true;
        }
    }
    return false;
}

int named_files_check(struct named_files *all,
                      const struct named_file *files,
                      size_t n,
                      struct kvs_error *error)
{
    kvs_assert(all->n + n <= NAMED_FILES_MAX && (n == 0 || files[0].kind != NAMED_CERT_KEY));
    for (size_t i = 0; i < n; i++) {
        const struct named_file *f = &files[i];
        const struct named_file *cert = f->kind == NAMED_CERT_KEY ? &files[i - 1] : NULL;

        if (is_given(f) && !is_checked_kubeconfig(all, f) &&
            check_file(f, cert != NULL ? cert->path : NULL, error) != 0) {
            all->failed = f->setting;
            return KVS_E_INVALID;
        }
        if (cert != NULL && is_given(cert) != is_given(f)) {
            const struct named_file *alone = is_given(f) ? f : cert;

            all->failed = alone->setting;
            return error_set(error, KVS_E_INVALID, "%s: must be given together with %s",
                             alone->path, alone == f ? cert->setting : f->setting);
        }
        if (is_given(f)) {
            all->items[all->n++] = *f;
        } else if (f->kind == NAMED_KUBECONFIG && access(KUBECONFIG_POD_FOLDER, F_OK) == 0) {
            confine_allow(KUBECONFIG_POD_FOLDER, CONFINE_READ);
        }
    }
    return 0;
}

int named_files_check_sni(struct named_files *all,
                          const struct tls_policy *policy,
                          struct kvs_error *error)
{
    for (size_t i = 0; i < policy->n_named; i++) {
        char pair[2 * PATH_MAX];
        char *rest = pair;
        struct named_file cert = {.kind = NAMED_CERTS};
        struct named_file key = {.kind = NAMED_CERT_KEY};

        if (!path_format(pair, sizeof pair, "%.*s", (int)strcspn(policy->named[i], ":"),
                         policy->named[i])) {
            return error_errno(error, policy->named[i]);
        }
        cert.path = strsep(&rest, ",");
        key.path = rest; /* if it is missing, the server explains the syntax */
        if (key.path != NULL &&
            (check_file(&cert, NULL, error) != 0 || check_file(&key, cert.path, error) != 0)) {
            all->failed = "--tls-sni-cert-key";
            return KVS_E_INVALID;
        }
    }
    return 0;
}

void named_files_drop_empty(const char **const *paths, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (*paths[i] != NULL && **paths[i] == '\0') {
            *paths[i] = NULL;
        }
    }
}

/* As a whole word, or as the directory of one. */
static bool mentions(const char *text, const char *path)
{
    for (const char *at = strstr(text, path); at != NULL; at = strstr(at + 1, path)) {
        if ((at == text || strchr(" \"", at[-1]) != NULL) &&
            strchr(":/\",", at[strlen(path)]) != NULL) {
            return true;
        }
    }
    return false;
}

/* The modules that parse files know only their paths. NULL: the message has none, or has its
 * setting. */
static const char *find_setting(const struct named_files *all, const char *message)
{
    const struct named_file *found = NULL;

    for (size_t i = 0; i < all->n; i++) {
        const struct named_file *f = &all->items[i];

        if (mentions(message, f->path) &&
            (found == NULL || strlen(f->path) > strlen(found->path))) {
            found = f;
        }
    }
    return found == NULL || strstr(message, found->setting) != NULL ? NULL : found->setting;
}

void named_files_print_error(const struct named_files *all,
                             const char *program,
                             const struct kvs_error *error)
{
    const char *setting = all->failed != NULL ? all->failed : find_setting(all, error->msg);

    (void)fprintf(stderr, "%s: %s%s%s\n", program, setting != NULL ? setting : "",
                  setting != NULL ? ": " : "", error->msg);
}
