/* keelson save: a cluster into a folder, from which copies start. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#include "cluster/local/pause.h"
#include "cluster/local/roster.h"
#include "cluster/local/saved.h"
#include "cluster/script/activity.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"
#include "local_flags.h"
#include "local_nodes.h"

#define COPYING "Copy the cluster's files"

/* The lock on the folder holds off `keelson node`. */
static bool save_running(struct cluster *c, const char *folder)
{
    int64_t resumed_s;
    int pause;
    bool ok;

    (void)flock(open(c->run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), LOCK_EX);
    if (!pause_await_ready(c)) {
        return false;
    }
    cluster_load(c);
    activity_set("Stop the cluster for the copy");
    if (!saved_check(c, folder) || (pause = pause_begin(c)) < 0) {
        return false;
    }
    activity_set(COPYING);
    ok = saved_write(c, folder);
    activity_set("Start the cluster again");
    resumed_s = time(NULL);
    if (pause_end(c, pause) && local_nodes_await(c, resumed_s)) {
        return ok;
    }
    return ok && fail("the copy in %s is complete, but the cluster is not ready again", folder);
}

static bool save(struct cluster *c, const char *folder)
{
    switch (roster_enter(c)) {
    case ROSTER_ENTERED:
        activity_set(COPYING);
        return saved_check(c, folder) && saved_write(c, folder);
    case ROSTER_RUNNING:
        return save_running(c, folder);
    case ROSTER_FAILED:
        break;
    }
    return false;
}

static int run_save(const char *const *words, size_t n_words)
{
    struct cluster *c;
    int status;

    if (n_words == 0 || *words[0] == '\0') {
        return subcommand_usage(&save_command);
    }
    c = local_cluster(1, &status);
    if (c == NULL) {
        return status;
    }
    (void)umask(022);
    if (!save(c, files_resolve(words[0]))) {
        return 1;
    }
    (void)printf("Saved the cluster%s. To start a copy: keelson start --cluster NAME --from ",
                 c->saved.machines > 0 ? " with its nodes' images and volumes" : "");
    shell_write(stdout, words[0]);
    (void)putchar('\n');
    return 0;
}

static const struct flag flags[] = {FLAG_DIR, FLAG_CLUSTER};

const struct subcommand save_command = {
    .name = "save",
    .synopsis = "FOLDER",
    .summary = "save the cluster, so that copies of it can be started",
    .description =
        "Writes the cluster's objects, keys and settings to a folder, with the images and volumes "
        "of its nodes. Files of this machine that pods mount are not saved. keelson start and "
        "keelson run make copies with --from. A running cluster is stopped for the time of the "
        "copy, so its containers restart.",
    .max_words = 1,
    .flags = flags,
    .n_flags = ARRAY_LEN(flags),
    .need = NEED_LOCAL,
    .instead = "use keelson backup",
    .run = run_save};
