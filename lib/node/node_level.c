#include "node/node_level.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/checksum.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "node/levels.h"
#include "node/node_int.h"

enum { LEVELS_PATH_MAX = 4096 + 16, LEVELS_FILE_MAX = 4096, LEVELS_SUM_BYTES = 8 };

struct node_levels {
    struct levels table;
    struct node *node;
    uint64_t dialled_ms; /* from then on, a member that is not connected is taken to be down */
    bool unsaved;
    bool saving; /* `file` and `saved` belong to the worker */
    bool saved;
    struct node_work work;
    struct buf file;
};

/* --- the file --- */

static void levels_path(const struct node *n, const char *name, char path[LEVELS_PATH_MAX])
{
    (void)path_format(path, LEVELS_PATH_MAX, "%s/%s", n->config.data_dir, name);
}

static void levels_load(struct node_levels *l)
{
    char path[LEVELS_PATH_MAX];
    uint8_t bytes[LEVELS_FILE_MAX];
    uint32_t level;
    ssize_t got;
    size_t len;
    int fd;

    levels_path(l->node, "levels", path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    got = read(fd, bytes, sizeof bytes);
    (void)close(fd);
    len = got > LEVELS_SUM_BYTES ? (size_t)got - LEVELS_SUM_BYTES : 0;
    if (len == 0 || load_le64(bytes + len) != checksum64(bytes, len, 0) ||
        levels_merge(&l->table, view_make(bytes, len), &level) != 0) {
        log_warn(l->node->env.log, "ignored a damaged file; querying the members for their levels",
                 LOG_STR("path", path));
    }
}

static void levels_save_run(struct node_work *w)
{
    struct node_levels *l = container_of(w, struct node_levels, work);
    char part[LEVELS_PATH_MAX];
    char path[LEVELS_PATH_MAX];
    int fd;

    levels_path(l->node, "levels.part", part);
    levels_path(l->node, "levels", path);
    fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    l->saved = fd >= 0 && file_write_all(fd, buf_view(&l->file)) == 0 && fsync(fd) == 0 &&
               rename(part, path) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    if (!l->saved) {
        (void)unlink(path); /* an unknown level is safer than an outdated one */
    }
}

static void levels_save(struct node_levels *l);

static void levels_save_done(struct node_work *w)
{
    struct node_levels *l = container_of(w, struct node_levels, work);

    if (!l->saved) {
        log_warn(l->node->env.log, "cannot save the members' levels",
                 LOG_STR("path", l->node->config.data_dir));
    }
    l->saving = false;
    buf_fini(&l->file);
    if (l->unsaved) {
        levels_save(l);
    }
    node_work_done(l->node); /* last: the node may be gone */
}

static void levels_save(struct node_levels *l)
{
    l->unsaved = true;
    if (l->saving) {
        return;
    }
    buf_init(&l->file);
    levels_encode(&l->table, &l->file);
    if (!l->file.failed) {
        buf_append_le64(&l->file, checksum64(l->file.data, l->file.len, 0));
    }
    l->work = (struct node_work){.run = levels_save_run, .done = levels_save_done};
    l->saving = !l->file.failed && node_work_submit(l->node, &l->work) == 0;
    l->unsaved = !l->saving;
    if (!l->saving) {
        buf_fini(&l->file);
    }
}

int node_levels_open(struct node *n)
{
    n->levels = kvs_calloc(1, sizeof *n->levels);
    if (n->levels == NULL) {
        return KVS_E_NOMEM;
    }
    n->levels->node = n;
    n->levels->dialled_ms = node_now_ms(n) + n->config.election_ms;
    levels_load(n->levels);
    return 0;
}

/* --- what the process finds out --- */

void node_level_connected(struct node *n, uint64_t id, bool connected)
{
    if (n->levels != NULL) {
        levels_set_connected(&n->levels->table, id, connected);
    }
}

static void levels_forget_removed(struct node *n)
{
    struct levels *t = &n->levels->table;

    for (size_t i = t->n_notes; i > 0; i--) {
        if (apply_member_was_removed(n->apply, t->notes[i - 1].id)) {
            levels_forget(t, t->notes[i - 1].id);
        }
    }
}

void node_level_observed(struct node *n, uint64_t id, uint32_t level)
{
    if (n->levels == NULL || n->closing) {
        return;
    }
    levels_forget_removed(n);
    levels_observe(&n->levels->table, id, level,
                   n->env.clock->wall_ns(n->env.clock->ctx) / 1000000);
    levels_save(n->levels);
    node_clock_follow(n, id);
    log_info(n->env.log, "learned a member's level", LOG_HEX("peer-id", id),
             LOG_U64("peer-level", level), LOG_U64("local-level", FEATURE_LEVEL_OWN));
    if (level < feature_level_used(n->apply)) {
        log_warn(n->env.log,
                 "a member is too old for features that the cluster has used; upgrade it",
                 LOG_HEX("peer-id", id));
    }
    n->env.wake(n->env.ctx); /* for the writes that wait */
}

int node_level_reported(struct node *n, uint64_t id, struct kvs_view report)
{
    uint32_t level;
    int err = n->levels != NULL ? levels_merge(&n->levels->table, report, &level) : KVS_E_MALFORMED;

    if (err == 0) {
        node_level_observed(n, id, level);
    }
    return err;
}

void node_levels_report(const struct node *n, struct buf *to)
{
    static const struct levels none;

    levels_encode(n != NULL && n->levels != NULL ? &n->levels->table : &none, to);
}

/* --- decisions --- */

static int level_check_member(struct node *n, const struct kvs_member *m, uint32_t needed)
{
    struct level_note note = levels_get(&n->levels->table, m->id);
    bool never_started = m->name.len == 0 && !core_conf_is_voter(replica_conf(n->replica), m->id);

    if (note.link == LEVEL_ASKED ||
        (note.link == LEVEL_AWAY && node_now_ms(n) < n->levels->dialled_ms)) {
        return KVS_E_BUSY;
    }
    if (note.level != FEATURE_LEVEL_UNKNOWN) {
        return note.level >= needed ? 0 : KVS_E_NOT_CAPABLE;
    }
    /* Both have to read what is in the log by the time they start. */
    return never_started || feature_level_used(n->apply) >= needed ? 0 : KVS_E_NOT_CAPABLE;
}

static const char *level_refusal(const struct node *n,
                                 const struct kvs_member *m,
                                 enum feature feature,
                                 struct arena *arena)
{
    bool known = levels_get(&n->levels->table, m->id).level != FEATURE_LEVEL_UNKNOWN;
    char text[256];

    (void)snprintf(text, sizeof text,
                   "%s: %s need support by all members, and member %" PRIx64 " %s",
                   kvs_strerror(KVS_E_NOT_CAPABLE), feature_name(feature), m->id,
                   known ? "runs an older version; upgrade or remove it"
                         : "is unreachable and its version unknown; start or remove it");
    return arena_strndup(arena, text, strlen(text));
}

int node_feature_check(struct node *n,
                       enum feature feature,
                       struct arena *arena,
                       const char **ret_text)
{
    uint32_t needed = feature_level(feature);
    const struct kvs_member *members;
    size_t n_members;
    int verdict = 0;

    /* A member below the required level cannot run at all, and must not block the others. */
    if (needed == FEATURE_LEVEL_FIRST || n->levels == NULL ||
        needed <= feature_level_required(n->apply)) {
        return 0;
    }
    members = apply_members(n->apply, &n_members);
    for (size_t i = 0; i < n_members; i++) {
        const struct kvs_member *m = &members[i];
        int err = m->id != n->config.member_id ? level_check_member(n, m, needed) : 0;

        if (err == KVS_E_NOT_CAPABLE) {
            if (arena != NULL) {
                *ret_text = level_refusal(n, m, feature, arena);
            }
            return err;
        }
        verdict = err != 0 ? err : verdict;
    }
    return verdict;
}

bool node_level_hears(const struct node *n, uint64_t id, uint32_t level)
{
    return n->levels == NULL || (levels_get(&n->levels->table, id).link == LEVEL_CURRENT &&
                                 !node_level_is_below(n, id, level));
}

bool node_level_is_below(const struct node *n, uint64_t id, uint32_t level)
{
    uint32_t known = n->levels != NULL ? levels_get(&n->levels->table, id).level : level;

    return known != FEATURE_LEVEL_UNKNOWN && known < level;
}

bool node_level_may_vote(struct node *n, uint64_t id)
{
    const struct kvs_member *m = apply_member_find(n->apply, id);
    struct level_note note;

    if (n->levels == NULL) {
        return true;
    }
    note = levels_get(&n->levels->table, id);
    if (m == NULL || note.link != LEVEL_CURRENT) {
        return false;
    }
    /* Not every entry leaves a trace in the state. A member publishes its name once it has applied
     * the log up to its own addition. */
    return note.level >= FEATURE_LEVEL_OWN ||
           (note.level >= feature_level_used(n->apply) && m->name.len > 0);
}
