/* The grammar of image names: [registry/]path[:tag][@digest]. Pure; any thread. */
#ifndef KUBE_KUBELET_IMAGE_NAME_H
#define KUBE_KUBELET_IMAGE_NAME_H

#include "base/buf.h"

/* NULL if `image` is a valid image name, else a static message. The runtime validates the registry
 * and the digest. */
const char *kubelet_image_name_fault(const char *image);

/* Appends the name by which runtimes list a valid `image`, with its NUL: "redis" becomes
 * "docker.io/library/redis:latest". A digest replaces the tag. */
void kubelet_image_name_full(const char *image, struct buf *to);

#endif
