/* Stories: what users do in a run, from the files in stories/. README.md has the syntax. */
#ifndef SIM_CLUSTER_STORY_H
#define SIM_CLUSTER_STORY_H

#include "base/buf.h"
#include "sim.h"

enum story_part {
    STORY_LET,
    STORY_FIRST,
    STORY_ACTION,
    STORY_LAST,
    STORY_EXPECT,
    STORY_STUCK,
    STORY_NEEDS,
    STORY_PARTS,
};

enum { STORY_LINES_MAX = 32 };

struct story {
    const char *name;
    unsigned weight; /* 0: it is only played by name */
    const char *lines[STORY_PARTS][STORY_LINES_MAX];
    size_t n_lines[STORY_PARTS];
};

/* Exits after a message if a file is invalid. */
void stories_load(const char *folder);
const struct story *story_named(const char *name);
/* Picks one that suits the cluster's layout. */
const struct story *story_pick(struct rng *rng);

/* Plays all lines of a part, in order. */
void story_play(const struct story *s, enum story_part part);
/* A random line of the part, expanded; NULL if it has none. The caller frees it with kvs_free. */
char *story_any(const struct story *s, enum story_part part);
/* Expands YAML, and appends it as JSON. */
void story_json(const char *yaml, struct buf *to);

/* --- story_text.c ----------------------------------------------------------------------------- */

/* Borrows both. A later definition replaces an earlier one. */
void story_define(const char *name, const char *text);
/* Replaces macros and makes choices. The caller frees the result with kvs_free. */
char *story_expand(const char *text);
/* Cuts the first word off `*text`; "" at the end. */
char *story_word(char **text);

/* --- story_steps.c ---------------------------------------------------------------------------- */

/* Carries out an expanded line, which is changed. */
void story_do(char *steps);

#endif
