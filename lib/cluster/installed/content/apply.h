/* The folder of manifests on a server. */
#ifndef KEELSON_HOST_APPLY_H
#define KEELSON_HOST_APPLY_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Applies the *.yaml, *.yml and *.json files below `folder`. Deletes the objects that were created
 * from them and are no longer in any server's folder. Continues after an error. */
bool apply_folder(struct host *h, struct api *api, const char *folder);

#endif
