/* Gives each runtime handler a RuntimeClass. A worker may not create one, so it labels its Node,
 * and a server does. Existing classes are never changed or deleted. */
#ifndef CLUSTER_INSTALLED_RUNTIME_CLASSES_H
#define CLUSTER_INSTALLED_RUNTIME_CLASSES_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Also an annotation, which lists the handlers. */
#define RUNTIME_CLASSES_LABEL "keelson.io/new-runtimes"
#define RUNTIME_CLASSES_NODES "/api/v1/nodes?labelSelector=" RUNTIME_CLASSES_LABEL

bool runtime_classes_sync(const struct host *h, struct api *api);

#endif
