/* --log-package-levels: which lines etcd's names of packages and levels let through. */
#include "test_base.h"

#include "base/log.h"
#include "node/kvs_node.h"

static unsigned n_lines;

static void count_line(void *ctx, const char *line, size_t len)
{
    (void)ctx;
    (void)line;
    (void)len;
    n_lines++;
}

/* How many lines a folder's file gets written, if it has one of each level. */
static unsigned lines_of(const char *levels, const char *caller)
{
    struct log *log = log_new(LOG_INFO, LOG_FORMAT_JSON, count_line, NULL);

    kvs_node_set_log_levels(log, levels);
    n_lines = 0;
    for (int level = LOG_DEBUG; level <= LOG_ERROR; level++) {
        if (log_enabled(log, (enum log_level)level)) {
            log_line(log, (enum log_level)level, caller, "said", NULL, 0);
        }
    }
    log_free(log);
    return n_lines;
}

TEST(test_levels)
{
    static const struct {
        const char *levels;
        unsigned node;
        unsigned replica;
    } rows[] = {
        {NULL, 3, 3},
        {"", 3, 3},
        {"raft=DEBUG", 3, 4},
        {"etcdserver=WARNING, raft=T", 2, 4},
        {"*=ERROR", 1, 1},
        {"*=E,rafthttp=I", 1, 3},
        {"node=C,replica=1", 0, 2},
        {"etcdserver=LOUD,nothing=DEBUG,raft", 3, 3},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(lines_of(rows[i].levels, "lib/node/a.c:1"), rows[i].node);
        assert_int_equal(lines_of(rows[i].levels, "lib/replica/a.c:1"), rows[i].replica);
    }
}

TEST(test_what_is_left_out_is_told)
{
    struct log *log = log_new(LOG_INFO, LOG_FORMAT_JSON, count_line, NULL);

    n_lines = 0;
    kvs_node_set_log_levels(log, "raft=DEBUG,raft,x=DEBUG,raft=debug");
    assert_int_equal(n_lines, 3);
    log_free(log);
}
