#include "user_cluster.h"

#include <stdlib.h>
#include <unistd.h>

#include "cluster/local/cluster.h"
#include "cluster/script/files.h"

static const char *find_kubeconfig(void)
{
    static struct cluster local;
    const char *variable = getenv("KUBECONFIG");
    const char *home = getenv("HOME");
    const char *own = textf("%s/.kube/config", home != NULL ? home : "");

    if (variable != NULL && *variable != '\0') {
        return variable;
    }
    if (files_exists(own)) {
        return own;
    }
    if (cluster_find(&local, &(struct cluster_options){0}) && cluster_pid(&local) != 0) {
        return local.kubeconfig;
    }
    return access(HOST_ADMIN, R_OK) == 0 ? HOST_ADMIN : NULL;
}

bool user_cluster_load(struct upstream *u)
{
    u->files = u->files != NULL ? u->files : find_kubeconfig();
    return u->files != NULL ? upstream_load(u)
                            : fail("found no kubeconfig; set $KUBECONFIG, or pass --kubeconfig");
}
