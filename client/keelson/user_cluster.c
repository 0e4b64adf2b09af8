#include "user_cluster.h"

#include <stdlib.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "kube/object/json/lists.h"

bool user_cluster_is_named(void)
{
    return local_given.options.dir != NULL || local_given.options.cluster != NULL;
}

/* That of the current context; "" if there is none. */
static const char *server_of(const char *file)
{
    yyjson_mut_val *root = json_from_yaml(view_str(text_of(files_read(file))), NULL);
    yyjson_mut_val *context = kube_json_list_find(json_find(root, "contexts"), "name",
                                                  kube_json_get_str(root, "current-context"));

    return json_str(kube_json_list_find(json_find(root, "clusters"), "name",
                                        view_str(json_str(context, "context.cluster"))),
                    "cluster.server");
}

/* When neither a flag nor $KUBECONFIG has chosen. NULL if there is none. */
static const char *usual_file(const struct cluster *local, const char *context, bool prefers_near)
{
    const char *home = getenv("HOME");
    const char *own = textf("%s/.kube/config", home != NULL ? home : "");
    const char *near = cluster_pid(local) != 0         ? local->kubeconfig
                       : access(HOST_ADMIN, R_OK) == 0 ? HOST_ADMIN
                                                       : NULL;
    const char *chosen;

    if (near == NULL || !files_exists(own)) {
        return files_exists(own) ? own : near;
    }
    chosen = prefers_near && context == NULL ? near : own;
    if (context == NULL && !text_is(server_of(own), server_of(near))) {
        (void)fail("note: using %s, although %s leads to another cluster; choose with --kubeconfig",
                   chosen, chosen == own ? near : own);
    }
    return chosen;
}

static bool load(struct upstream *u, struct cluster *local, bool prefers_near)
{
    struct cluster_options options = {.dir = local_given.options.dir,
                                      .cluster = local_given.options.cluster};
    const char *variable = getenv("KUBECONFIG");
    bool is_named = user_cluster_is_named();

    if (u->files == NULL && !is_named && variable != NULL && *variable != '\0') {
        u->files = variable;
    }
    if (u->files != NULL && !prefers_near) {
        return is_named ? fail("--kubeconfig excludes --dir and --cluster") : upstream_load(u);
    }
    /* After `keelson env --dir`, only the kubeconfig's path names the directory. */
    if (u->files != NULL && !is_named) {
        const char *folder = files_parent(files_resolve(u->files));

        options.dir = files_exists(textf("%s/run/kube-apiserver.pid", folder)) ? folder : NULL;
    }
    if (!cluster_find(local, &options)) {
        return false;
    }
    if (is_named && cluster_pid(local) == 0) {
        return fail("no cluster is running in %s; run keelson start", local->dir);
    }
    if (u->files == NULL) {
        u->files = is_named ? local->kubeconfig : usual_file(local, u->context, prefers_near);
    }
    if (u->files == NULL) {
        return prefers_near
                   ? fail("found no cluster; run keelson start, or pass --kubeconfig. On a "
                          "machine of keelson init, use sudo")
                   : fail("found no kubeconfig; set $KUBECONFIG, or pass --kubeconfig");
    }
    return upstream_load(u);
}

bool user_cluster_load(struct upstream *u)
{
    static struct cluster local;

    return load(u, &local, false);
}

bool user_cluster_load_nearest(struct upstream *u, struct cluster *ret_local)
{
    return load(u, ret_local, true);
}
