/* /statusz and /flagz: a program's version, uptime and flags. Any thread. */
#ifndef KUBE_ZPAGES_H
#define KUBE_ZPAGES_H

#include "base/buf.h"
#include "kube/object/schema/gates.h"

struct kube_zpages {
    const char *name; /* of the program */
    const struct kube_gates *gates;
    const char *const *flags; /* names and values in turn, then NULL; may be NULL */
    const char *paths;        /* its other pages, with commas */
};

/* Appends the page in the form that the Accept header asks for, and sets its media type. Returns
 * 200 or 406; 0 if the path is no such page. Lack of memory marks `to`. */
unsigned kube_zpage(const struct kube_zpages *z,
                    struct kvs_view path,
                    struct kvs_view accept,
                    const char **ret_type,
                    struct buf *to);

#endif
