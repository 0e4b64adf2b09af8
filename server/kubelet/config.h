/* The fields of a KubeletConfiguration, up to Kubernetes 1.36. One table says which are supported,
 * which setting each one sets, and what /configz shows.
 *
 * shared/config_file.h does not fit: it is strict, while a kubelet only warns about most values of
 * the wrong type, and takes a duration of 0s to mean the default. */
#ifndef KUBELET_CONFIG_H
#define KUBELET_CONFIG_H

#include "base/buf.h"
#include "kube/object/json/json.h"

enum field_use {
    USED,    /* a value of the wrong type causes a warning */
    GUARD,   /* used, and protects the node: a value of the wrong type is an error */
    IGNORED, /* causes a warning */
    REFUSED, /* is an error */
};

enum field_type { BOOL, INT, REAL, TEXT, LIST, MAP, OBJECT };

/* How a value is stored in struct kubelet_settings. */
enum field_form {
    FORM_NONE,
    FORM_STRING,      /* const char *; "" keeps the default */
    FORM_LIST,        /* const char *: "a,b" */
    FORM_PAIRS,       /* const char *: "a=1,b=2" */
    FORM_THRESHOLDS,  /* const char *: "a<1,b<2" */
    FORM_GATES,       /* const char *: "A=true,B=false" */
    FORM_TAINTS,      /* const char *: "a=1:NoSchedule,b:NoExecute" */
    FORM_BOOL,        /* bool */
    FORM_MODE,        /* bool: AlwaysAllow, not Webhook */
    FORM_ENFORCEMENT, /* bool: [pods], not [none] or [] */
    FORM_COUNT,       /* unsigned: up to INT32_MAX */
    FORM_PORT,        /* unsigned: up to 65535 */
    FORM_PERCENT,     /* unsigned: up to 100 */
    FORM_FRACTION,    /* double: up to 1; 0 for none */
    FORM_DURATION,    /* uint32_t, in milliseconds; 0s keeps the default */
    FORM_INTEGER,     /* int64_t */
    FORM_LIMIT,       /* int64_t; 0 for no limit, which is -1 in the file */
    FORM_SIZE,        /* int64_t, in bytes; a quantity in the file */
    FORM_NUMA_SIZES,  /* int64_t[KUBELET_NUMA_MAX], in bytes */
};

struct field {
    const char *place; /* "logging.format" */
    enum field_use use;
    enum field_type type; /* the members of an OBJECT have their own rows, after it */
    /* IGNORED and REFUSED: the values that describe what this kubelet does anyway, as JSON,
     * separated by spaces. Zero values other than false need not be listed. */
    const char *values;
    const char *choices; /* the valid strings, separated by spaces; NULL: not checked here */
    enum field_form form;
    bool shown;    /* in /configz */
    size_t offset; /* in struct kubelet_settings */
};

/* Ends with a row whose `place` is NULL. */
extern const struct field kubelet_fields[];

/* Appends a line to `warnings` for each field that will have no effect. KVS_E_INVALID for an
 * unknown field, an unsupported value, or a GUARD of the wrong type; `why` names the field. Ranges
 * are checked when the values are read. */
KVS_MUST_USE int
kubelet_config_check(yyjson_mut_val *config, struct buf *warnings, struct buf *why);

#endif
