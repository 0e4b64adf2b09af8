/* Imports image archives into the node's container runtime, and lists their images in HOST_PINNED
 * so that the kubelet never removes them. */
#ifndef KEELSON_HOST_IMAGES_H
#define KEELSON_HOST_IMAGES_H

#include "cluster/installed/state/state.h"

/* An archive in HOST_OLD_IMAGES whose name starts so moves to HOST_IMAGES, which pins its images.
 */
#define IMAGES_OLD_PINNED "pinned-"

/* Our own archive, then the files in HOST_IMAGES. Skips those that are unchanged and whose images
 * the runtime has. Continues after an error. */
bool images_sync(const struct host *h);
/* Only our own, and those of a migration. Both wait up to 15 s for the runtime's socket. */
bool images_sync_own(const struct host *h);
/* The program that decompresses this open file; NULL if it is not compressed. */
const char *images_decompressor(int fd);

#endif
