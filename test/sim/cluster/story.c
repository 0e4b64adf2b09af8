#include "story.h"

#include <err.h>
#include <glob.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/text_file.h"
#include "checks/checks.h"
#include "cluster.h"
#include "user.h"

enum { STORIES_MAX = 256, FILE_BYTES_MAX = 1 << 20 };

static struct story stories[STORIES_MAX];
static size_t n_stories;

static void load_line(const char *file, char *line)
{
    static const char *const parts[STORY_PARTS] = {"let",    "first", "action", "last",
                                                   "expect", "stuck", "needs"};
    const char *word = story_word(&line);
    struct story *s = &stories[n_stories > 0 ? n_stories - 1 : 0];
    size_t part = 0;

    while (part < STORY_PARTS && !same(parts[part], word)) {
        part++;
    }
    if (same(word, "define")) {
        word = story_word(&line);
        story_define(word, line);
    } else if (same(word, "story") && n_stories < STORIES_MAX) {
        s = &stories[n_stories++];
        s->name = story_word(&line);
        s->weight = (unsigned)strtoul(line, NULL, 10);
    } else if (part < STORY_PARTS && n_stories > 0 && s->n_lines[part] < STORY_LINES_MAX) {
        s->lines[part][s->n_lines[part]++] = line;
    } else if (word[0] != '#') {
        errx(2, "%s: unexpected line: %s %s", file, word, line);
    }
}

static void load_file(const char *file)
{
    struct kvs_error error = {0};
    struct buf text = {0};
    char *rest = NULL;

    if (text_file_read(file, FILE_BYTES_MAX, &text, &error) != 0) {
        errx(2, "%s", error.msg);
    }
    buf_append_u8(&text, 0);
    for (char *at = (char *)text.data; (at = strstr(at, "\n ")) != NULL;) {
        *at = ' ';
    }
    for (char *line = strtok_r((char *)text.data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        load_line(file, line);
    }
}

void stories_load(const char *folder)
{
    glob_t files;

    if (glob(sim_text("%s/*.txt", folder), 0, NULL, &files) != 0) {
        errx(2, "there are no stories in %s", folder);
    }
    for (size_t i = 0; i < files.gl_pathc; i++) {
        load_file(files.gl_pathv[i]);
    }
    globfree(&files);
}

const struct story *story_named(const char *name)
{
    for (size_t i = 0; i < n_stories; i++) {
        if (same(stories[i].name, name)) {
            return &stories[i];
        }
    }
    errx(2, "there is no story \"%s\"", name);
}

const struct story *story_pick(struct rng *rng)
{
    const struct story *picked = NULL;
    unsigned total = 0;

    for (const struct story *s = stories; s < stories + n_stories; s++) {
        if (s->weight > 0 &&
            (s->n_lines[STORY_NEEDS] == 0 || cluster_has(s->lines[STORY_NEEDS][0]))) {
            total += s->weight;
            picked = rng_below(rng, total) < s->weight ? s : picked;
        }
    }
    kvs_assert(picked != NULL);
    return picked;
}

void story_play(const struct story *s, enum story_part part)
{
    for (size_t i = 0; i < s->n_lines[part]; i++) {
        char *line = story_expand(s->lines[part][i]);
        const char *name = part == STORY_LET || part == STORY_EXPECT ? story_word(&line) : NULL;

        if (part == STORY_LET) {
            sim_trace("let %s %s", name, line);
            story_define(name, line);
        } else if (part == STORY_EXPECT) {
            settled_expect(name, line);
        } else {
            story_do(line);
            kvs_free(line);
        }
    }
}

char *story_any(const struct story *s, enum story_part part)
{
    size_t n = s->n_lines[part];

    return n == 0 ? NULL : story_expand(s->lines[part][rng_below(sim_rng(), n)]);
}

void story_json(const char *yaml, struct buf *to)
{
    char *expanded = story_expand(yaml);

    user_json(expanded, NULL, to);
    kvs_free(expanded);
}
