/* Messages of device plugins, the pod resources API and the pods API. kube/object/pbc/pbc.h says
 * what may be NULL. */
#ifndef KUBE_DEVICES_MESSAGE_H
#define KUBE_DEVICES_MESSAGE_H

#include <deviceplugin.pb-c.h>
#include <podresources.pb-c.h>
#include <pods.pb-c.h>

#include "kube/object/pbc/pbc.h"

#define DEVICE_METHOD(name) ((struct pbc_method){&dp__device_plugin__descriptor, (name)})

#endif
