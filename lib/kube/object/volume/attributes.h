/* The VolumeAttributesClasses that a claim or a volume refers to. */
#ifndef KUBE_VOLUME_ATTRIBUTES_H
#define KUBE_VOLUME_ATTRIBUTES_H

#include "kube/object/json/json.h"

enum { VOLUME_ATTRIBUTES_MAX = 3 };

/* The requested class, the current one, and the one being applied, as far as they are set.
 * Borrowed. Returns how many there are. */
size_t volume_attributes_classes(yyjson_mut_val *object,
                                 struct kvs_view ret_names[VOLUME_ATTRIBUTES_MAX]);

#endif
