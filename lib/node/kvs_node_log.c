/* --log-package-levels: "raft=DEBUG,etcdserver=WARNING", with etcd's names of levels and packages.
 */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/log_levels.h"
#include "base/view.h"
#include "node/kvs_node.h"

/* In whose files the log's lines about a package's subject are. */
static const struct {
    const char *package;
    const char *folder;
} packages[] = {
    {"*", "*"},
    {"loop", "loop"},
    {"node", "node"},
    {"replica", "replica"},
    {"rpc", "rpc"},
    {"alarm", "node"},
    {"auth", "node"},
    {"compactor", "node"},
    {"embed", "node"},
    {"etcdmain", "node"},
    {"etcdserver", "node"},
    {"etcdserver/api", "node"},
    {"etcdserver/api/etcdhttp", "rpc"},
    {"etcdserver/api/v3rpc", "rpc"},
    {"etcdserver/auth", "node"},
    {"etcdserver/membership", "node"},
    {"mvcc", "node"},
    {"mvcc/backend", "node"},
    {"raft", "replica"},
    {"rafthttp", "replica"},
    {"snap", "node"},
    {"snapshot", "node"},
    {"wal", "replica"},
};

static const struct {
    const char *name;
    char letter;
    char digit;
    enum log_level level;
} levels[] = {
    {"CRITICAL", 'C', 'C', LOG_FATAL}, {"ERROR", 'E', '0', LOG_ERROR},
    {"WARNING", 'W', '1', LOG_WARN},   {"NOTICE", 'N', '2', LOG_INFO},
    {"INFO", 'I', '3', LOG_INFO},      {"DEBUG", 'D', '4', LOG_DEBUG},
    {"TRACE", 'T', '5', LOG_DEBUG},
};

static const char *folder_of(struct kvs_view package)
{
    for (size_t i = 0; i < ARRAY_LEN(packages); i++) {
        if (view_equal_str(package, packages[i].package)) {
            return packages[i].folder;
        }
    }
    return NULL;
}

/* -1: none. */
static int level_of(struct kvs_view text)
{
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        char first = text.len == 1 ? *(const char *)text.data : '\0';

        if (view_equal_str(text, levels[i].name) ||
            (first != '\0' && (first == levels[i].letter || first == levels[i].digit))) {
            return (int)levels[i].level;
        }
    }
    return -1;
}

/* "name=LEVEL"; false: it is none. */
static bool set_level(struct log *log, struct kvs_view item)
{
    const char *at = item.data;
    const char *equals = memchr(at, '=', item.len);
    const char *folder;
    int level;

    if (equals == NULL) {
        return false;
    }
    folder = folder_of(view_make(at, (size_t)(equals - at)));
    level = level_of(view_make(equals + 1, item.len - (size_t)(equals - at) - 1));
    return folder != NULL && level >= 0 && log_set_folder(log, folder, (enum log_level)level) == 0;
}

void kvs_node_set_log_levels(struct log *log, const char *list)
{
    struct kvs_view item;

    while (list != NULL && view_next_item(&list, &item)) {
        char text[80];

        if (item.len > 0 && !set_level(log, item)) {
            (void)snprintf(text, sizeof text, "%.*s", (int)(item.len < 79 ? item.len : 79),
                           (const char *)item.data);
            log_warn(log,
                     "ignored an invalid entry in --log-package-levels; expected package=LEVEL",
                     LOG_STR("item", text));
        }
    }
}
