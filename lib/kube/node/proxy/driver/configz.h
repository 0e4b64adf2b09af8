/* The configuration in use, as /configz shows it. */
#ifndef KUBE_PROXY_CONFIGZ_H
#define KUBE_PROXY_CONFIGZ_H

#include "base/buf.h"
#include "kube/node/proxy/driver/process.h"

/* Appends a KubeProxyConfiguration, as --config accepts it. `mode`: the one in use. An error marks
 * the buffer. Any thread. */
void configz_print(const struct proxy_process_options *options, const char *mode, struct buf *to);

#endif
