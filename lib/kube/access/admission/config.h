/* Admission configuration: the enabled plugins, and their settings from flags and from an
 * AdmissionConfiguration. Constant once it has been read; any thread. */
#ifndef KUBE_ADMISSION_CONFIG_H
#define KUBE_ADMISSION_CONFIG_H

#include "kube/access/admission/admission.h"
#include "kube/access/admission/pod_security.h"

enum { KUBE_TOLERATION_S = 300, KUBE_EVENT_LIMITS_MAX = 16 };

enum kube_event_scope {
    KUBE_EVENT_SERVER,
    KUBE_EVENT_NAMESPACE,
    KUBE_EVENT_USER,
    KUBE_EVENT_SOURCE
};

struct kube_event_limit {
    enum kube_event_scope scope;
    const char *type; /* the scope's name; static */
    int64_t qps;
    int64_t burst;
    int64_t cache_size; /* buckets that are kept */
};

struct kube_image_policy {
    const char *kubeconfig; /* NULL: not configured */
    uint32_t allow_ttl_ms;  /* how long responses are cached; 0: not at all */
    uint32_t deny_ttl_ms;
    bool allows_on_failure;
};

struct kube_admission_config {
    uint64_t plugins;    /* bits of the enabled plugins */
    int64_t not_ready_s; /* of the default tolerations */
    int64_t unreachable_s;
    bool allows_privileged;

    /* From the file. Values and strings are in `doc`; NULL: none. */
    yyjson_mut_doc *doc;
    yyjson_mut_val *node_selectors; /* maps of labels, by namespace */
    yyjson_mut_val *default_tolerations;
    yyjson_mut_val *allowed_tolerations;
    struct kube_event_limit event_limits[KUBE_EVENT_LIMITS_MAX];
    size_t n_event_limits;
    struct kube_image_policy image_policy;
    const char *manifest_folders[KUBE_PLUGIN_COUNT]; /* staticManifestsDir */
    struct kube_pod_security pod_security;
    struct arena arena; /* for the names in `pod_security` */
};

/* Sets the defaults. */
void kube_admission_config_init(struct kube_admission_config *c);
void kube_admission_config_fini(struct kube_admission_config *c);

/* Reads an AdmissionConfiguration and the files that it names (`path` NULL: there is none), and
 * checks that the enabled plugins have what they need. A configuration for a plugin that has no
 * reader is an error. Blocks. KVS_E_INVALID, KVS_E_NOMEM, described in `error`. */
KVS_MUST_USE int kube_admission_config_read(struct kube_admission_config *c,
                                            const char *path,
                                            struct kvs_error *error);

#endif
