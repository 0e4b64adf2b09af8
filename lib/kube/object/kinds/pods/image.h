/* References to container images: [domain/]path[:tag][@digest]. Any thread. */
#ifndef KUBE_KINDS_IMAGE_H
#define KUBE_KINDS_IMAGE_H

#include <stdbool.h>

#include "kvstore/types.h"

/* True for a well-formed reference with the tag "latest", or with neither tag nor digest. */
bool image_is_latest(struct kvs_view image);

#endif
