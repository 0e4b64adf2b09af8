/* The grammar of image names: [registry/]path[:tag][@digest]. Pure; any thread. */
#ifndef KUBE_KUBELET_IMAGE_NAME_H
#define KUBE_KUBELET_IMAGE_NAME_H

/* NULL if `image` is a valid image name, else a static message. The runtime validates the registry
 * and the digest. */
const char *kubelet_image_name_fault(const char *image);

#endif
