/* Changing objects: members set, filled in and copied, with one look at failures at the end. An
 * object that is NULL is a failure, too, so that nobody has to look in between.
 *
 * `doc` is that of the objects; what is given is copied into it, names of members apart: those are
 * literals. Any thread that owns the document. */
#ifndef KUBE_EDIT_H
#define KUBE_EDIT_H

#include "base/view.h"
#include "kube/object/json/json.h"

struct kube_change;

/* An object being changed. A failure sticks: whoever began looks once, at the end. */
struct kube_edit {
    yyjson_mut_doc *doc;
    const struct kube_change *change; /* what a strategy is asked for; else NULL */
    bool failed;                      /* out of memory */
};

/* A new object. NULL after a failure. */
yyjson_mut_val *edit_new(struct kube_edit *e);

/* Sets a member, copying `name` never: a literal. Takes `value`; NULL is a failure. */
void edit_put(struct kube_edit *e, yyjson_mut_val *object, const char *name, yyjson_mut_val *value);
void edit_text(struct kube_edit *e, yyjson_mut_val *object, const char *name, struct kvs_view text);
void edit_int(struct kube_edit *e, yyjson_mut_val *object, const char *name, int64_t number);
void edit_bool(struct kube_edit *e, yyjson_mut_val *object, const char *name, bool value);
/* 0 removes the member, as Go's types leave out most counts. */
void edit_count(struct kube_edit *e, yyjson_mut_val *object, const char *name, int64_t count);
/* `seconds` since 1970, as RFC 3339. */
void edit_time(struct kube_edit *e, yyjson_mut_val *object, const char *name, int64_t seconds);
/* A copy of `value` (NULL removes the member). */
void edit_copy(struct kube_edit *e,
               yyjson_mut_val *object,
               const char *name,
               yyjson_mut_val *value);
/* Copies text into a map under a key that is no literal. */
void edit_map(struct kube_edit *e, yyjson_mut_val *map, struct kvs_view key, struct kvs_view value);

/* Copies into the map `to` what the map `from` has and `to` lacks; both are members of `object`. */
void edit_fill(struct kube_edit *e, yyjson_mut_val *object, const char *to, const char *from);

/* The member as an object, made if it is absent or null. NULL after a failure, which
 * everything here takes for an object that nothing is set in. */
yyjson_mut_val *edit_object(struct kube_edit *e, yyjson_mut_val *object, const char *name);

/* The same for a list, and an item behind its others; NULL for `value` is a failure. */
yyjson_mut_val *edit_list(struct kube_edit *e, yyjson_mut_val *object, const char *name);
void edit_push(struct kube_edit *e, yyjson_mut_val *list, yyjson_mut_val *value);
/* Both in one. */
void edit_append(struct kube_edit *e,
                 yyjson_mut_val *object,
                 const char *name,
                 yyjson_mut_val *value);

/* The value that a JSON text stands for. NULL after a failure. */
yyjson_mut_val *edit_json(struct kube_edit *e, struct kvs_view text);

/* Set what is absent or null; texts also what is empty, as Go cannot tell. */
void edit_default_text(struct kube_edit *e,
                       yyjson_mut_val *object,
                       const char *name,
                       const char *text);
void edit_default_int(struct kube_edit *e,
                      yyjson_mut_val *object,
                      const char *name,
                      int64_t number);
void edit_default_bool(struct kube_edit *e, yyjson_mut_val *object, const char *name, bool value);
/* Absent only: for pointers to texts, where "" is a value. */
void edit_default_pointer(struct kube_edit *e,
                          yyjson_mut_val *object,
                          const char *name,
                          const char *text);
/* A list of one text, where there is none or it is empty. */
void edit_default_list(struct kube_edit *e,
                       yyjson_mut_val *object,
                       const char *name,
                       const char *text);

/* Calls `fn` for each item of a list member. */
typedef void edit_fn(struct kube_edit *e, yyjson_mut_val *object);
void edit_each(struct kube_edit *e, yyjson_mut_val *object, const char *list, edit_fn *fn);

#endif
