/* The setting `dataDir`. All paths stay as they are: HOST_DATA becomes a link to that folder, and
 * HOST_VOLUMES one to "volumes" in it. */
#ifndef CLUSTER_INSTALLED_DATA_DIR_H
#define CLUSTER_INSTALLED_DATA_DIR_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"
#include "cluster/script/scratch.h"

bool data_dir_check_setting(const char *key, yyjson_mut_val *value);
/* Copies the setting to `machine`, if that folder can be used. Changes no file. */
bool data_dir_choose(struct host *h, const struct given *given);
/* Where the data is or will be. */
const char *data_dir_of(const struct host *h);
/* Makes the links. Images, backups and volumes that are in their place are moved. */
bool data_dir_link(const struct host *h);
/* Removes those that lead to nothing that remains. */
void data_dir_unlink(const struct host *h);

#endif
