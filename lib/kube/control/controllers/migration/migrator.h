/* Carries out StorageVersionMigrations, one at a time for each resource:
 *
 *   mark the definition, Running --> rewrite page by page --> storedVersions, Succeeded or Failed
 */
#ifndef KUBE_CONTROLLERS_MIGRATOR_H
#define KUBE_CONTROLLERS_MIGRATOR_H

#include "kube/control/runner/control.h"

extern const struct controller controller_migrator;

#endif
