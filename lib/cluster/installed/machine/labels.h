/* SELinux labels of a member's programs and folders. systemd may not start a program that has the
 * label of /var/lib. They are in a policy module, so that they survive a relabelling of the disk.
 */
#ifndef KEELSON_HOST_LABELS_H
#define KEELSON_HOST_LABELS_H

#include <stdbool.h>

/* Whether this machine has SELinux with a policy. */
bool labels_are_used(void);
/* Loads the module and labels the files, if the programs or the places of the folders have changed.
 * While SELinux is permissive, a failure is only printed. `programs` is their ID. */
bool labels_write(const char *programs);
/* Removes the module. Call it before HOST_GENERATED is removed. */
void labels_remove(void);

#endif
