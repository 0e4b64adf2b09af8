/* What a container runtime asks for: a command in the environment, and a configuration on standard
 * input. Pure; the CNI specification says what is an error, and its number. */
#ifndef CNI_CALL_H
#define CNI_CALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kube/object/json/json.h"
#include "kube/object/text/ip.h"

enum cni_code {
    CNI_BAD_VERSION = 1,
    CNI_NO_CONTAINER = 3,
    CNI_BAD_ENVIRONMENT = 4,
    CNI_IO = 5,
    CNI_BAD_JSON = 6,
    CNI_BAD_CONFIG = 7,
    CNI_TRY_AGAIN = 11,
    CNI_FAILED = 100, /* from here on, numbers are the plugin's own */
};

struct cni_fault {
    int code; /* 0, or one of the above */
    char msg[256];
};

/* Says what is wrong and returns `code`. */
int cni_fail(struct cni_fault *fault, int code, const char *format, ...) KVS_PRINTF(3, 4);

enum cni_command { CNI_ADD, CNI_DEL, CNI_CHECK, CNI_VERSION };

/* The variables that the specification names; NULL: not set. */
struct cni_environment {
    const char *command;
    const char *container;
    const char *netns;
    const char *interface;
};

/* Oldest first; closed by NULL. */
extern const char *const cni_versions[];

/* A port of the node that leads to the pod. */
struct cni_port {
    char protocol[5]; /* tcp, udp, sctp */
    uint16_t host;
    uint16_t container;
    struct kube_ip at;
    bool has_address; /* `at`: only there */
};

struct cni_call {
    enum cni_command command;
    struct cni_environment environment;
    const char *version;  /* one of cni_versions */
    bool was_never_added; /* DEL with names that ADD refuses */
    bool is_loopback;     /* the type of the configuration: only `lo` is wanted */
    const char *network;
    const char *bridge;
    const char *folder; /* of all networks' records */
    uint32_t mtu;       /* 0: the kernel's choice */
    /* By family, 0: IPv4. The pod gets an address of each. */
    struct kube_ip_range subnets[2];
    bool has_subnet[2];
    struct cni_port *ports;
    size_t n_ports;
    yyjson_mut_val *dns;      /* for the result as it is; may be NULL */
    yyjson_mut_val *previous; /* result of ADD, or of the plugin before; may be NULL */
};

/* Everything in `ret_call` lives in `arena` and `environment`. 0 or the code in `fault`; its
 * version is then set if the configuration has a known one. */
KVS_MUST_USE int cni_call_read(const struct cni_environment *environment,
                               struct kvs_view config,
                               struct arena *arena,
                               struct cni_call *ret_call,
                               struct cni_fault *fault);

/* Likewise, but only the network's names and subnets, from a configuration list. */
KVS_MUST_USE int cni_network_read(struct kvs_view list,
                                  struct arena *arena,
                                  struct cni_call *ret_call,
                                  struct cni_fault *fault);

#endif
