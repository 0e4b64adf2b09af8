/* Versions as semver.org 2.0.0 defines them. Any thread. */
#ifndef KUBE_SEMVER_H
#define KUBE_SEMVER_H

#include <stdint.h>

#include "base/view.h"

struct kube_semver {
    uint64_t numbers[3]; /* major, minor, patch */
    struct kvs_view pre; /* borrowed; empty: a release */
};

/* `lenient` also accepts a leading "v", leading zeros, and "1" or "1.2". */
bool kube_semver_parse(struct kvs_view text, bool lenient, struct kube_semver *ret);
bool kube_semver_is_valid(struct kvs_view text);

/* -1, 0 or 1. */
int kube_semver_compare(const struct kube_semver *a, const struct kube_semver *b);

#endif
