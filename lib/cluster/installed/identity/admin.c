#include "cluster/installed/identity/admin.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/address_text.h"

/* The user's file, or a new one. NULL if it is not YAML. */
static yyjson_mut_val *admin_read(void)
{
    return json_from_yaml(files_exists(HOST_ADMIN) ? files_read(HOST_ADMIN)
                                                   : view_str(plan_kubeconfig("", "")),
                          NULL);
}

/* `kind`: "cluster" or "user". */
static yyjson_mut_val *admin_entry(yyjson_mut_val *config, const char *kind)
{
    JSON_EACH(entry, kube_json_get(config, textf("%ss", kind))) {
        if (kube_json_is(entry, "name", "keelson")) {
            return json_object(entry, kind);
        }
    }
    return NULL;
}

bool admin_is_ours(void)
{
    yyjson_mut_val *config = admin_read();

    return admin_entry(config, "cluster") != NULL && admin_entry(config, "user") != NULL;
}

/* In place, since a unit that hides the file from a server does not hide a new one of that name.
 * The file is valid at each step: the text is padded with empty lines, and has its space first. */
static bool admin_replace(struct kvs_view text)
{
    struct stat old;
    bool ok;
    int fd;
    BUF(padded);

    if (stat(HOST_ADMIN, &old) != 0) {
        return files_make_dir(HOST_ETC, 0755) && files_write(HOST_ADMIN, text, 0600);
    }
    buf_append_view(&padded, text);
    while (padded.len < (size_t)old.st_size) {
        buf_append_u8(&padded, '\n');
    }
    fd = open(HOST_ADMIN, O_WRONLY | O_CLOEXEC);
    ok = fd >= 0 &&
         (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)padded.len) == 0 || errno == EOPNOTSUPP) &&
         write(fd, padded.data, padded.len) == (ssize_t)padded.len &&
         ftruncate(fd, (off_t)text.len) == 0 && fsync(fd) == 0;
    ok = ok || fail("cannot write " HOST_ADMIN ": %s", strerror(errno));
    if (fd >= 0) {
        (void)close(fd);
    }
    return ok;
}

bool admin_write(const struct host *h)
{
    const char *virtual = h->cluster.virtual_address;
    const char *pair = text_of(files_read(HOST_PKI "/admin.pem"));
    const char *cert = strstr(pair, "-----BEGIN CERTIFICATE");
    const char *key = strstr(pair, "-----BEGIN PRIVATE KEY");
    yyjson_mut_val *config = admin_read();
    yyjson_mut_val *cluster = admin_entry(config, "cluster");
    yyjson_mut_val *user = admin_entry(config, "user");
    const char *before = json_text(config);

    if (cert == NULL || key == NULL) {
        return fail(HOST_PKI "/admin.pem is damaged; run keelson certs renew");
    }
    if (cluster == NULL || user == NULL) {
        (void)fail(HOST_ADMIN " has no cluster and user named keelson, so it is not renewed; move "
                              "it away to get a new one");
        return true;
    }
    json_set_str(
        cluster, "server",
        textf("https://%s:" HOST_API_PORT, address_host(*virtual != '\0' ? virtual : h->address)));
    json_set_str(cluster, "certificate-authority-data",
                 text_base64(files_read(HOST_PKI "/cluster-ca.crt")));
    json_set_str(user, "client-certificate-data", text_base64(view_between(cert, key)));
    json_set_str(user, "client-key-data", text_base64(view_str(key)));
    if (text_is(before, json_text(config))) {
        return true;
    }
    return admin_replace(json_to_yaml(config));
}

bool admin_remove(void)
{
    yyjson_mut_val *config = admin_read();

    return !admin_is_ours() || yyjson_mut_arr_size(kube_json_get(config, "clusters")) > 1 ||
           yyjson_mut_arr_size(kube_json_get(config, "users")) > 1 || files_remove(HOST_ADMIN);
}
