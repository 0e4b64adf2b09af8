/* The result of one check of the Pod Security Standards, and helpers that build its message. */
#ifndef KUBE_POD_SECURITY_FINDING_H
#define KUBE_POD_SECURITY_FINDING_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/fields.h"

/* A list of borrowed strings. All zeros: empty. */
struct texts {
    struct kvs_view *at;
    size_t n;
};

struct finding {
    struct corev1_pod_spec spec; /* in: of the pod */
    yyjson_mut_val *annotations; /* in */
    int64_t minor;               /* in: the version of the standard */
    int64_t latest;              /* in: the emulated version */
    struct arena *arena;         /* in */
    const char *reason;          /* the name of the check in messages */
    struct buf detail;           /* empty: the pod passes. `failed`: out of memory */
    bool in_pod;                 /* the pod's own security context is at fault */
    struct texts names;          /* of the containers or volumes at fault */
    struct texts values;         /* their offending values */
};

/* The settings that the security contexts of pods and of containers have in common. */
struct common_settings {
    struct corev1_app_armor_profile app_armor;
    struct corev1_seccomp_profile seccomp;
    struct corev1_se_linux_options selinux;
    struct corev1_windows_security_context_options windows;
    struct field_bool non_root;
    struct field_int user;
};

/* True if a container, or a security context, is at fault. May add to f->values. */
typedef bool finding_test_fn(struct finding *f, struct corev1_container container);
typedef bool finding_settings_fn(struct finding *f, const struct common_settings *settings);

/* Resets the finding and tests every container. True if any is at fault. */
bool finding_in_containers(struct finding *f, finding_test_fn *test);
/* The same, and also tests the pod's spec. */
bool finding_in_pod(struct finding *f, finding_settings_fn *test);

void finding_put(struct finding *f, struct texts *to, struct kvs_view text);
/* Adds a copy of `text`, and frees the buffer. */
void finding_add_buf(struct finding *f, struct texts *to, struct buf *text);

/* Sorts, and removes duplicates. */
void texts_sort(struct texts *t);
/* `t` must be sorted. */
bool texts_have(const struct texts *t, struct kvs_view text);

/* These append to f->detail: a text; `"a", "b"` with that quote; `volumes "a", "b"`;
 * `pod and container "c"`; the sorted values, quoted. */
void finding_say(struct finding *f, const char *text);
void finding_say_list(struct finding *f, const struct texts *t, const char *quote);
void finding_say_names(struct finding *f, const char *noun);
void finding_say_who(struct finding *f);
void finding_say_values(struct finding *f);

#endif
