/* Imports image archives into the node's container runtime, and lists their images in HOST_PINNED
 * so that the kubelet never removes them. */
#ifndef KEELSON_HOST_IMAGES_H
#define KEELSON_HOST_IMAGES_H

#include "cluster/installed/state/state.h"

/* Without it, ctr on amd64 also wants the variant for 386 that an index lists. */
#ifdef __aarch64__
#define IMAGES_CTR_PLATFORM "--platform=linux/arm64"
#else
#define IMAGES_CTR_PLATFORM "--platform=linux/amd64"
#endif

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
