/* The grammar of image names: [registry/]path[:tag][@digest]. Pure; any thread. */
#ifndef KUBE_KUBELET_IMAGE_NAME_H
#define KUBE_KUBELET_IMAGE_NAME_H

/* Why `image` is no name of an image, a constant; NULL: it is one. The registry's part and the
 * digest are left to the runtime. */
const char *kubelet_image_name_fault(const char *image);

#endif
