#include "cluster/migrate/origin.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/text_file.h"
#include "cluster/installed/services/manager.h"
#include "cluster/migrate/old_unit.h"
#include "cluster/migrate/options.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "kube/object/text/names.h"

enum { FILE_BYTES_MAX = 64 << 20 };

bool origin_is_k3s(struct origin *origin)
{
    return text_is(origin->kind, "k3s");
}

bool origin_has_external_store(struct origin *origin)
{
    return json_find(origin->settings, "store") != NULL;
}

bool origin_ignores(struct origin *origin, const char *name)
{
    return json_has(origin->ignored, name);
}

bool origin_may_skip(struct origin *origin, const char *name, const char *without)
{
    return origin_ignores(origin, name) || fail("--ignore=%s continues without %s", name, without);
}

bool origin_is_live(struct origin *origin)
{
    return *origin->root == '\0';
}

const char *origin_path(struct origin *origin, const char *path)
{
    return textf("%s%s", origin->root, path);
}

const char *origin_text(struct origin *origin, const char *path)
{
    struct kvs_error error = {0};
    BUF(text);

    if (text_file_read(origin_path(origin, path), FILE_BYTES_MAX, &text, &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    return text_take(&text).data;
}

yyjson_mut_val *origin_yaml(struct origin *origin, const char *path)
{
    const char *text = origin_text(origin, path);
    struct kvs_error error = {0};
    yyjson_mut_val *value = text == NULL ? NULL : json_from_yaml(view_str(text), &error);

    if (text != NULL && value == NULL) {
        (void)fail("%s: %s", origin_path(origin, path), error.msg);
    }
    return value;
}

static void add_once(yyjson_mut_val *list, const char *text)
{
    if (*text != '\0' && !json_has(list, text)) {
        json_push(list, text);
    }
}

void origin_note(struct origin *origin, const char *text)
{
    add_once(origin->notes, text);
}

void origin_warn(struct origin *origin, const char *text)
{
    add_once(origin->warnings, text);
}

void origin_set(yyjson_mut_val *part, const char *key, const char *value)
{
    if (*value != '\0') {
        json_set_str(part, key, value);
    }
}

void origin_set_addon(struct origin *origin, const char *name, bool is_on)
{
    json_set(json_object(origin->settings, "addons"), name, yyjson_mut_bool(json_doc(), is_on));
}

void origin_add_name(struct origin *origin, const char *name)
{
    struct kvs_view plain = view_trim(view_str(options_lower(name)), ".");
    struct kube_name_messages messages;

    if (kube_name_dns1123_subdomain(plain, &messages) ||
        kube_name_wildcard_subdomain(plain, &messages) || kube_name_ip(plain, &messages)) {
        add_once(json_list(origin->settings, "tlsSANs"), text_of(plain));
    } else if (plain.len > 0) {
        origin_warn(origin,
                    textf("The name %s in the API server's certificate, which is not valid.",
                          text_quoted(name)));
    }
}

void origin_add_file(struct origin *origin, const char *name, struct kvs_view content)
{
    json_set_str(origin->files, name, text_base64(content));
}

bool origin_take_static_pods(struct origin *origin, const char *folder)
{
    JSON_EACH(entry, files_list(origin_path(origin, folder))) {
        const char *name = json_str(entry, "");
        const char *path = textf("%s/%s", folder, name);
        const char *text = *name == '.' || files_is_dir(origin_path(origin, path))
                               ? ""
                               : origin_text(origin, path);

        if (text == NULL) {
            return false;
        }
        /* By its content, since a copy such as etcd.yaml.orig would run too. */
        if (*text == '\0' ||
            options_match("etcd, kube-apiserver, kube-controller-manager, kube-scheduler",
                          json_str(json_from_yaml(view_str(text), NULL), "metadata.name"))) {
            continue;
        }
        if (origin_is_live(origin)) {
            origin_add_file(origin, textf("static-pods/%s", name), view_str(text));
            origin_note(origin,
                        "It recreates your static pods, which lose their emptyDir volumes.");
        } else {
            origin_warn(origin, textf("The static pod in %s.", path));
        }
    }
    json_set_str(origin_flags(origin, COMPONENT_KUBELET), "pod-manifest-path",
                 HOST_ETC "/static-pods");
    return true;
}

static bool has(struct origin *origin, const char *path)
{
    return files_exists(origin_path(origin, path));
}

static void warn_of_other_disk(struct origin *origin, const char *folder)
{
    struct stat old;
    struct stat ours;

    if (stat(folder, &old) == 0 &&
        stat(files_exists(HOST_DATA) ? HOST_DATA : files_parent(HOST_DATA), &ours) == 0 &&
        old.st_dev != ours.st_dev) {
        origin_warn(origin, textf("Keeping the data on the disk of %s. It goes to " HOST_DATA
                                  ", unless you give --data-dir.",
                                  folder));
    }
}

struct origin *origin_read(const char *root)
{
    struct origin *origin = origin_blank();
    bool is_kubeadm;
    bool is_k3s;

    if (root != NULL) {
        origin->root = files_resolve(root);
    }
    is_kubeadm = has(origin, root != NULL ? "/etc/kubernetes/manifests/kube-apiserver.yaml"
                                          : "/etc/kubernetes/kubelet.conf");
    is_k3s = has(origin, "/var/lib/rancher/k3s") || has(origin, "/etc/rancher/k3s") ||
             has(origin, HOST_UNITS "/k3s-agent.service");
    if (is_kubeadm == is_k3s) {
        (void)fail("%s has the files of %s kubeadm (etc/kubernetes) %s k3s (etc/rancher/k3s, "
                   "var/lib/rancher/k3s)",
                   root != NULL ? root : "this machine", is_k3s ? "both" : "neither",
                   is_k3s ? "and" : "nor");
        return NULL;
    }
    if (root == NULL && !system_has_systemd()) {
        (void)fail("only machines with systemd can be migrated; use keelson restore --from");
        return NULL;
    }
    origin->kind = is_k3s ? "k3s" : "kubeadm";
    if (!(is_k3s ? k3s_read(origin) : kubeadm_read(origin)) ||
        (root == NULL && !old_unit_read(origin))) {
        return NULL;
    }
    if (root == NULL) {
        warn_of_other_disk(origin, is_k3s ? origin->data_dir : origin->store);
    }
    return origin;
}

static void print_settings(const char *title, yyjson_mut_val *settings)
{
    yyjson_mut_val *shown = jsonf("{}");
    const char *text;

    JSON_EACH_KEY(key, settings) {
        bool may_have_password = options_match("registries, http*Proxy", json_str(key, ""));

        json_set(shown, json_str(key, ""),
                 may_have_password ? jsonf("\"(not shown)\"") : yyjson_mut_obj_iter_get_val(key));
    }
    text = text_of(json_to_yaml(shown));
    (void)printf("\n%s:\n", title);
    for (const char *line; text_next_line(&text, &line);) {
        (void)printf("  %s\n", line);
    }
}

static void print_list(const char *title, yyjson_mut_val *list)
{
    (void)printf("\n%s:\n%s", title, kube_json_is_empty(list) ? "  Nothing was found.\n" : "");
    JSON_EACH(text, list) {
        (void)printf("  - %s\n", json_str(text, ""));
    }
}

void origin_print(struct origin *origin, bool with_cluster)
{
    yyjson_mut_val *notes = jsonf("[]");
    yyjson_mut_val *warnings = jsonf("[]");

    if (with_cluster) {
        print_settings("The cluster's settings", origin->settings);
    }
    if (origin_is_live(origin)) {
        print_settings("This machine's settings", origin->machine);
    }
    json_extend(notes, origin->notes);
    JSON_EACH_KEY(name, origin->files) {
        add_once(notes, textf("It writes " HOST_ETC "/%s.", json_str(name, "")));
    }
    json_extend(warnings, origin->warnings);
    JSON_EACH_KEY(name, origin->unknown) {
        json_push(warnings, textf("%s, which Keelson does not know.",
                                  json_str(yyjson_mut_obj_iter_get_val(name), "")));
    }
    json_extend(warnings, origin->refused);
    print_list("What Keelson does", notes);
    print_list("What will not work", warnings);
    (void)printf("\n");
    (void)fflush(stdout);
}
