/* The permissions that an installed cluster adds to Kubernetes' default roles. */
#ifndef KEELSON_HOST_ROLES_H
#define KEELSON_HOST_ROLES_H

#include "cluster/script/api.h"
#include "kube/access/auth/joining.h"

#define ROLES_JOINERS KUBE_JOINING_USERS
/* Where the API server offers the files in HOST_DOWNLOADS to nodes. */
#define ROLES_DOWNLOADS "/keelson/downloads"

/* Creates or repairs them, the ConfigMap of lock.h and the Secret of removal.h. */
bool roles_apply(struct api *api);

#endif
