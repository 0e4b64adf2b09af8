/* Strict parsing of the configuration. Reading a member removes it, and leftover members are
 * rejected, so no field is accepted without being read. After the first error all values read as
 * absent. */
#ifndef KUBE_SCHED_CONFIG_INT_H
#define KUBE_SCHED_CONFIG_INT_H

#include "kube/object/json/json.h"
#include "kube/control/scheduler/config.h"

struct setting_reader {
    struct sched_config *config;
    yyjson_mut_doc *doc;
    struct buf *warnings;
    struct kvs_error error;
};

struct setting {
    struct setting_reader *reader;
    yyjson_mut_val *value; /* NULL: absent, or null */
    char path[160];
};

/* Records "PATH TEXT" as the error, unless one is set already, or as a warning. */
void KVS_PRINTF(2, 3) setting_fail(const struct setting *s, const char *format, ...);
void setting_warn(const struct setting *s, const char *text);

/* Takes a member out of an object. */
struct setting setting_take(const struct setting *object, const char *name);
/* Refuses the members that were not taken. */
void setting_end(const struct setting *object);

/* The length of a list, which may be at most `max`. */
size_t setting_count(const struct setting *list, size_t max);
struct setting setting_at(const struct setting *list, size_t i);
/* Allocates a zeroed array for the elements in the configuration; `*ret_n` is 0 after an error. */
void *setting_array(const struct setting *list, size_t max, size_t size, size_t *ret_n);

/* A copy in the configuration; "" if it is absent. */
const char *setting_as_text(const struct setting *s);
/* These take a member. */
const char *setting_text(const struct setting *object, const char *name);
struct sched_texts setting_texts(const struct setting *object, const char *name);
bool setting_bool(const struct setting *object, const char *name);
int64_t setting_int(
    const struct setting *object, const char *name, int64_t absent, int64_t min, int64_t max);
/* The value's index in `names`, which ends with NULL. A negative `absent` makes it required. */
int setting_choice(const struct setting *object,
                   const char *name,
                   const char *const *names,
                   int absent);

/* Appends to a list in the configuration. */
void setting_add_text(const struct setting *s, struct sched_texts *to, const char *text);

enum { SETTING_LIST_MAX = 1000 };

/* The members `plugins` and `pluginConfig` of a profile. */
void sched_config_plugins(const struct setting *plugins, struct sched_profile *profile);
void sched_config_args(const struct setting *list, struct sched_profile *profile);
void sched_config_extenders(const struct setting *list);

#endif
