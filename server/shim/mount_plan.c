/* Reads a mount of containerd. */
#include "base/alloc.h"
#include "base/mount_flags.h"
#include "mounts.h"
#include "wire.h"

enum {
    DATA_MAX = 4096, /* the kernel reads one page, and silently drops the rest */
    ABSOLUTE_MAX = DATA_MAX - 512,
};

/* "0:1000:10,10:5000:90" becomes "0 1000 10\n10 5000 90". NULL if it has other characters. */
static char *id_map(struct kvs_view text)
{
    char *map = wire_text(text);

    if (map[0] == '\0' || map[strspn(map, "0123456789:,")] != '\0') {
        kvs_free(map);
        return NULL;
    }
    for (char *at = map; *at != '\0'; at++) {
        *at = (char)(*at == ':' ? ' ' : *at == ',' ? '\n' : *at);
    }
    return map;
}

static const char *take_map(struct kvs_view text, char **to)
{
    kvs_free(*to);
    *to = id_map(text);
    return *to == NULL ? "a map of IDs is malformed" : NULL;
}

static const char *
take_option(struct kvs_view option, struct mount_plan *plan, struct kvs_view *lower)
{
    struct kvs_view value;

    if (memchr(option.data, 0, option.len) != NULL) {
        return "an option contains a NUL";
    }
    if (view_equal_str(option, "loop")) {
        return "loop devices need containerd's own shim";
    }
    if (view_cut_prefix(option, "uidmap=", &value)) {
        return take_map(value, &plan->uid_map);
    }
    if (view_cut_prefix(option, "gidmap=", &value)) {
        return take_map(value, &plan->gid_map);
    }
    if (view_equal_str(option, "bind") || view_equal_str(option, "rbind")) {
        plan->flags |= MS_BIND | (view_equal_str(option, "rbind") ? MS_REC : 0);
    } else if (strcmp(plan->type, "overlay") == 0 && view_cut_prefix(option, "lowerdir=", &value)) {
        *lower = value;
    } else if (!mount_flags_apply(option, &plan->flags)) {
        buf_printf(&plan->data, "%s%.*s", plan->data.len > 0 ? "," : "", PRINT_VIEW(option));
    }
    return NULL;
}

static const char *next_layer(const char *layer)
{
    layer = strchr(layer, ':');
    return layer != NULL ? layer + 1 : NULL;
}

/* The length of the folder that holds all layers, with its last slash; 0 if there is none. */
static size_t common_folder(const char *layers)
{
    size_t len = strcspn(layers, ":");

    for (const char *layer = layers; layer != NULL; layer = next_layer(layer)) {
        size_t own = strcspn(layer, ":");
        size_t same = 0;

        while (same < len && same + 1 < own && layer[same] == layers[same]) {
            same++;
        }
        len = same;
    }
    while (len > 0 && layers[len - 1] != '/') {
        len--;
    }
    return len;
}

/* Absolute paths are kept where they fit, because monitoring agents read them in the mount table.
 */
static const char *take_layers(struct kvs_view lower, struct mount_plan *plan)
{
    char *layers = wire_text(lower);
    bool is_relative = plan->uid_map != NULL || plan->data.len + lower.len > ABSOLUTE_MAX;
    size_t skipped = is_relative ? common_folder(layers) : 0;

    buf_printf(&plan->data, "%slowerdir=", plan->data.len > 0 ? "," : "");
    for (const char *layer = layers; layer != NULL; layer = next_layer(layer)) {
        buf_append_str(&plan->data, layer == layers ? "" : ":");
        buf_append(&plan->data, layer + skipped, strcspn(layer, ":") - skipped);
    }
    plan->layers = skipped > 0 ? kvs_strndup(layers, skipped) : NULL;
    kvs_free(layers);
    return plan->uid_map != NULL && skipped == 0 ? "the layers have no common folder" : NULL;
}

const char *mounts_plan(struct kvs_view mount, struct mount_plan *ret_plan)
{
    struct wire_fields f;
    struct kvs_view option;
    struct kvs_view lower = {0};
    const char *why =
        wire_read(mount, WIRE_TEXT(1) | WIRE_TEXT(2) | WIRE_TEXT(3), &f) ? NULL : "it is malformed";

    *ret_plan = (struct mount_plan){.type = wire_text(f.bytes[1]),
                                    .source = wire_text(f.bytes[2]),
                                    .target = wire_text(f.bytes[3])};
    while (why == NULL && wire_next(&mount, 4, &option)) {
        why = take_option(option, ret_plan, &lower);
    }
    if (why == NULL && (ret_plan->uid_map == NULL) != (ret_plan->gid_map == NULL)) {
        why = "uidmap and gidmap need each other";
    }
    if (why == NULL && strncmp(ret_plan->type, "fuse", 4) == 0) {
        why = "FUSE needs containerd's own shim";
    }
    if (why == NULL && lower.len > 0) {
        why = take_layers(lower, ret_plan);
    }
    buf_append_u8(&ret_plan->data, 0);
    return why == NULL && ret_plan->data.len > DATA_MAX ? "its options are too long" : why;
}

void mounts_plan_fini(struct mount_plan *plan)
{
    kvs_free(plan->type);
    kvs_free(plan->source);
    kvs_free(plan->target);
    buf_fini(&plan->data);
    kvs_free(plan->layers);
    kvs_free(plan->uid_map);
    kvs_free(plan->gid_map);
}
