/* What the API says of itself: clients choose features by the Kubernetes version. */
#ifndef KUBE_VERSION_H
#define KUBE_VERSION_H

#include "base/buf.h"

#define KUBE_VERSION_MAJOR "1"
#define KUBE_VERSION_MINOR "36"
#define KUBE_VERSION       "v1.36.4"

/* The answer to /version, for the emulated version 1.`minor`. `version` NULL: KUBE_VERSION. */
void kube_version_write(const char *version, unsigned minor, struct buf *to);
/* The same for Prometheus. */
void kube_version_metrics(struct buf *to);

/* What this build runs on, by Go's name for it. */
#if defined(__x86_64__)
#define KUBE_ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define KUBE_ARCHITECTURE "arm64"
#elif defined(__powerpc64__) && defined(__LITTLE_ENDIAN__)
#define KUBE_ARCHITECTURE "ppc64le"
#elif defined(__s390x__)
#define KUBE_ARCHITECTURE "s390x"
#elif defined(__arm__)
#define KUBE_ARCHITECTURE "arm"
#elif defined(__riscv) && defined(__LP64__)
#define KUBE_ARCHITECTURE "riscv64"
#else
#error "unknown architecture"
#endif

#endif
