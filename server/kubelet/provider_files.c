#include "provider_files.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "config_files.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/images/provider.h"

static int
read_file(yyjson_mut_doc *doc, const char *path, yyjson_mut_val *all, struct kvs_error *error)
{
    yyjson_mut_val *config;
    BUF(why);
    int err = config_files_parse(doc, path, &config, error);

    if (err == 0 && (err = kubelet_providers_take(config, all, &why)) != 0) {
        config_files_blame(path, buf_view(&why), error);
    }
    return err;
}

static int
read_all(yyjson_mut_doc *doc, const char *from, yyjson_mut_val *all, struct kvs_error *error)
{
    struct listing files;
    int err = 0;

    if (listing_read(&files, from, "") != 0) {
        err = read_file(doc, from, all, error);
    }
    for (size_t i = 0; i < files.n && err == 0; i++) {
        struct kvs_view name = view_str(files.entries[i].name);
        char path[PATH_MAX];

        if (!files.entries[i].is_directory &&
            (view_ends_with(name, ".json") || view_ends_with(name, ".yaml") ||
             view_ends_with(name, ".yml"))) {
            (void)path_format(path, sizeof path, "%s/%s", from, files.entries[i].name);
            err = config_files_check_entry(path, error);
            err = err != 0 ? err : read_file(doc, path, all, error);
        }
    }
    listing_fini(&files);
    if (err == 0 && yyjson_mut_arr_size(all) == 0) {
        config_files_blame(from, view_str("no credential provider is listed"), error);
        err = KVS_E_INVALID;
    }
    return err;
}

static int check_programs(const struct kubelet_options *o, struct kvs_error *error)
{
    JSON_EACH(provider, o->providers) {
        char path[PATH_MAX];
        struct stat st;

        if (!path_format(path, sizeof path, "%s/%.*s", o->provider_dir,
                         PRINT_VIEW(kube_json_get_str(provider, "name")))) {
            return error_errno(error, path);
        }
        if (kube_json_is_set(kube_json_get(provider, "tokenAttributes")) &&
            !kube_gates_is_on(&o->settings.gates,
                              KUBE_GATE_KubeletServiceAccountTokenForCredentialProviders)) {
            config_files_blame(path,
                               view_str("tokenAttributes needs the feature gate "
                                        "KubeletServiceAccountTokenForCredentialProviders"),
                               error);
            return KVS_E_INVALID;
        }
        if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || access(path, X_OK) != 0) {
            config_files_blame(
                path, view_str("the credential provider is missing or not executable"), error);
            return KVS_E_INVALID;
        }
    }
    return 0;
}

int provider_files_read(struct kubelet_options *o, struct kvs_error *error)
{
    const yyjson_alc alc = kube_json_arena(&o->settings.arena);
    bool has_config = o->provider_config != NULL && o->provider_config[0] != '\0';
    yyjson_mut_doc *doc;
    int err;

    if (has_config != (o->provider_dir != NULL && o->provider_dir[0] != '\0')) {
        return error_set(
            error, KVS_E_INVALID,
            "--image-credential-provider-config and --image-credential-provider-bin-dir "
            "must be set together");
    }
    if (!has_config) {
        return 0;
    }
    doc = kube_json_new(&alc);
    o->providers = yyjson_mut_arr(doc);
    err = read_all(doc, o->provider_config, o->providers, error);
    return err != 0 ? err : check_programs(o, error);
}
