/* YAML of the add-ons that local and installed clusters both have. */
#ifndef KEELSON_ADDON_MANIFESTS_H
#define KEELSON_ADDON_MANIFESTS_H

#include <stdbool.h>
#include <stdio.h>

/* The content of `data` in the ConfigMap kube-system/coredns. */
void addon_write_corefile(FILE *to, const char *domain);
/* The other objects of cluster DNS, with the service at `address`. It runs as one pod, or as one on
 * each control-plane node. */
void addon_write_dns(FILE *to, const char *address, bool on_each_server);
/* The default StorageClass. */
void addon_write_storage(FILE *to);

#endif
