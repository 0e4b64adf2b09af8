#include "cluster/installed/procedures/unread.h"

#include <fnmatch.h>

#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"

static bool matches(const char *name, const char *patterns)
{
    struct kvs_view pattern;

    while (view_next_item(&patterns, &pattern)) {
        if (fnmatch(text_of(pattern), name, FNM_CASEFOLD | FNM_PERIOD) == 0) {
            return true;
        }
    }
    return false;
}

/* The settings, and the files that they name, which may name further ones. */
static const char *references(const struct host *h, const struct given *given, const char *config)
{
    const char *all =
        textf("%s %s %s %s", json_text(given->all), json_text(cluster_to_json(&h->cluster)),
              json_text(host_to_json(h)), files_resolve(config));
    const char *named = "";

    JSON_EACH(name, files_list(HOST_ETC)) {
        const char *path = textf(HOST_ETC "/%s", json_str(name, ""));

        if (strstr(all, path) != NULL && !text_is(path, config)) {
            named = textf("%s %s", named, text_of(files_read(path)));
        }
    }
    return textf("%s %s", all, named);
}

static bool is_misnamed_config(const char *name)
{
    return !text_is(name, "config.yaml") &&
           matches(name, "config*.y*ml, config.y*ml.txt, config.json, keelson.y*ml, settings.y*ml");
}

/* NULL for a file that nobody would expect to be read. */
static const char *advice(const char *name, const char *config)
{
    if (text_is(name, "config.yaml")) {
        return "--config replaces it";
    }
    if (matches(name, "registr*.y*ml")) {
        return textf("put its content into %s, indented below the key \"registries:\"", config);
    }
    if (is_misnamed_config(name) || matches(name, "config, conf*.d, *.toml, keelson.conf")) {
        return textf("put its settings into %s", config);
    }
    if (matches(name, "*.y*ml, *.json, manifest, manifests.d")) {
        return textf("settings belong in %s, objects in " HOST_MANIFESTS ", and the file of a "
                     "component needs a flag (--extra-config)",
                     config);
    }
    return matches(name, "images") ? "image archives belong in " HOST_IMAGES : NULL;
}

bool unread_check(const struct host *h, const struct given *given, const char *config)
{
    bool lacks_config = !host_has_cluster(h) && config == NULL && !files_exists(HOST_CONFIG);
    const char *used;
    bool ok = true;

    config = config != NULL ? config : HOST_CONFIG;
    used = references(h, given, config);
    JSON_EACH(item, files_list(HOST_ETC)) {
        const char *name = json_str(item, "");
        const char *path = textf(HOST_ETC "/%s", name);

        if (advice(name, config) == NULL || strstr(used, path) != NULL ||
            strstr(used, files_resolve(path)) != NULL) {
            continue;
        }
        if (ok && lacks_config && is_misnamed_config(name)) {
            ok = fail("%s is not read, and some settings cannot be changed later. Move it away, or "
                      "give it the right name:\n  $ mv %s " HOST_CONFIG,
                      path, shell_word(path));
        } else {
            (void)fail("warning: %s is not read; %s", path, advice(name, config));
        }
    }
    return ok;
}
