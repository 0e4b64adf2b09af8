/* What follows from the API server's options alone. */
#ifndef KUBE_APISERVER_OPTIONS_H
#define KUBE_APISERVER_OPTIONS_H

#include "kube/api/apiserver.h"

/* A flag that writes which bypass this server would not honour; NULL if there is none. */
const char *apiserver_strict_setting(const struct kube_apiserver_options *o);

#endif
