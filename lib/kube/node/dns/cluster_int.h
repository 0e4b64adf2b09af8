/* Shared by cluster.c and cluster_read.c. Each parser returns one allocation, for kvs_free, that is
 * not in any map yet. */
#ifndef KUBE_DNS_CLUSTER_INT_H
#define KUBE_DNS_CLUSTER_INT_H

#include "kube/node/dns/cluster.h"

enum { DNS_KEY_MAX = 512 };

struct dns_service_spec *dns_read_service(yyjson_val *object, enum dns_service_type *ret_type);
struct dns_slice *dns_read_slice(struct kvs_view key, yyjson_val *object, bool with_pod_names);
struct dns_pod *dns_read_pod(struct kvs_view key, yyjson_val *object);

/* The name of the service that a slice belongs to; empty if it names none. */
struct kvs_view dns_read_slice_service(yyjson_val *object);

#endif
