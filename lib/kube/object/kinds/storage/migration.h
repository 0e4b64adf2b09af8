/* Validation of StorageVersionMigrations. */
#ifndef KUBE_KINDS_MIGRATION_H
#define KUBE_KINDS_MIGRATION_H

#include "kube/object/kinds/status.h"

strategy_check_fn migration_validate;
status_check_fn migration_check_status;

#endif
