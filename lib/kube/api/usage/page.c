/* Parses a kubelet's metrics page. Each container has several series, so lines are collected,
 * sorted by container, and then merged. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/metrics_label.h"
#include "base/view.h"
#include "kube/api/usage/usage_int.h"

enum { NUMBER_MAX = 64 };

enum figure { CPU, MEMORY, BEGAN };

/* One relevant line. */
struct mark {
    struct kvs_view namespace; /* of a container; a node's line has no names */
    struct kvs_view pod;
    struct kvs_view container;
    enum figure figure;
    double value;
    int64_t at_ms; /* 0: not given */
};

static const struct {
    const char *name;
    enum figure figure;
} known[] = {
    {"container_cpu_usage_seconds_total", CPU}, {"container_memory_working_set_bytes", MEMORY},
    {"container_start_time_seconds", BEGAN},    {"node_cpu_usage_seconds_total", CPU},
    {"node_memory_working_set_bytes", MEMORY},
};

/* --- lines ------------------------------------------------------------------------------------ */

/* Advances `at` past the labels. False if they are not terminated. */
static bool read_labels(const char **at, const char *end, struct mark *m)
{
    struct kvs_view name;
    struct kvs_view value;

    if (*at == end || **at != '{') {
        return true;
    }
    (*at)++;
    while (metrics_read_label(at, end, &name, &value)) {
        if (view_equal_str(name, "namespace")) {
            m->namespace = value;
        } else if (view_equal_str(name, "pod")) {
            m->pod = value;
        } else if (view_equal_str(name, "container")) {
            m->container = value;
        }
    }
    while (*at < end && **at != '}') {
        (*at)++;
    }
    return *at < end && *(*at)++ == '}';
}

/* The value, and the time if there is one. */
static bool read_numbers(const char *at, const char *end, struct mark *m)
{
    char text[NUMBER_MAX];
    char *value_end;
    char *time_end;

    if (end - at >= NUMBER_MAX || at == end) {
        return false;
    }
    memcpy(text, at, (size_t)(end - at));
    text[end - at] = '\0';
    m->value = strtod(text, &value_end);
    m->at_ms = strtoll(value_end, &time_end, 10);
    return value_end != text && m->value >= 0 && m->value < 1e18 && m->at_ms >= 0 &&
           m->at_ms <=
               INT64_MAX / 1000000; /* the time between two samples has to fit into nanoseconds */
}

static bool read_line(const char *at, const char *end, struct mark *ret)
{
    size_t len = 0;

    while (at + len < end && at[len] != '{' && at[len] != ' ') {
        len++;
    }
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        struct mark m = {.figure = known[i].figure};
        bool is_node = known[i].name[0] == 'n';
        const char *rest = at + len;

        if (view_equal_str(view_make(at, len), known[i].name) && read_labels(&rest, end, &m) &&
            read_numbers(rest, end, &m) && is_node == (m.container.len == 0)) {
            *ret = m;
            return true;
        }
    }
    return false;
}

static size_t read_lines(struct kvs_view text, struct mark *marks)
{
    const char *at = text.data;
    const char *end = at + text.len;
    size_t n = 0;

    while (at < end) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));

        stop = stop == NULL ? end : stop;
        n += read_line(at, stop, &marks[n]);
        at = stop + 1;
    }
    return n;
}

/* --- points ----------------------------------------------------------------------------------- */

static int compare_names(const struct kvs_view *a, const struct kvs_view *b)
{
    int order = view_compare(a[0], b[0]);

    order = order != 0 ? order : view_compare(a[1], b[1]);
    return order != 0 ? order : view_compare(a[2], b[2]);
}

int usage_compare(const struct usage_container *a, const struct usage_container *b)
{
    const struct kvs_view of_a[] = {a->namespace, a->pod, a->name};
    const struct kvs_view of_b[] = {b->namespace, b->pod, b->name};

    return compare_names(of_a, of_b);
}

static int compare_marks(const void *a, const void *b)
{
    const struct mark *x = a;
    const struct mark *y = b;
    const struct kvs_view of_x[] = {x->namespace, x->pod, x->container};
    const struct kvs_view of_y[] = {y->namespace, y->pod, y->container};

    return compare_names(of_x, of_y);
}

static int compare_containers(const void *a, const void *b)
{
    return usage_compare(a, b);
}

/* Merges the marks from `m` on that belong to the same container or node. Without CPU time or
 * memory there is no point. */
static size_t put_together(const struct mark *m, size_t n, int64_t now_ms, struct usage_point *ret)
{
    struct usage_point p = {0};
    bool has_cpu = false;
    bool has_memory = false;
    size_t i;

    for (i = 0; i < n && compare_marks(m, m + i) == 0; i++) {
        if (m[i].figure == CPU) {
            p.cpu_ns = (uint64_t)(m[i].value < 1e10 ? m[i].value * 1e9 : 0);
            p.at_ms = m[i].at_ms == 0 ? now_ms : m[i].at_ms;
            has_cpu = true;
        } else if (m[i].figure == MEMORY) {
            p.memory_bytes = (uint64_t)m[i].value;
            has_memory = true;
        } else {
            p.began_ms = (int64_t)(m[i].value < 1e12 ? m[i].value * 1000 : 0);
        }
    }
    *ret = has_cpu && has_memory ? p : (struct usage_point){0};
    return i;
}

/* Sets the baseline for the CPU rate: the last page's point if the container has not restarted, or
 * that page's baseline if the sample is not newer. For a recently started container, its start. */
static void set_before(struct usage_container *c, const struct usage_container *last)
{
    enum { LEAST_MS = 10 * 1000, MOST_MS = 60 * 1000 };
    int64_t age_ms = c->now.at_ms - c->now.began_ms;

    if (last != NULL && last->now.at_ms >= c->now.began_ms && c->now.cpu_ns >= last->now.cpu_ns) {
        c->before = c->now.at_ms > last->now.at_ms ? last->now : last->before;
    } else if (c->now.began_ms > 0 && age_ms >= LEAST_MS && age_ms < MOST_MS) {
        c->before = (struct usage_point){.at_ms = c->now.began_ms};
    }
}

static const struct usage_container *find_last(const struct usage_page *last,
                                               const struct usage_container *c)
{
    return last == NULL || last->n == 0
               ? NULL
               : bsearch(c, last->containers, last->n, sizeof *c, compare_containers);
}

/* Containers of one pod share the copies of its namespace and name. */
static int copy_names(struct usage_page *p, const struct mark *m, struct usage_container *c)
{
    const struct usage_container *other = p->n == 0 ? NULL : c - 1;
    int err = arena_copy(&p->arena, m->container, &c->name);

    if (other != NULL && view_equal(other->namespace, m->namespace) &&
        view_equal(other->pod, m->pod)) {
        c->namespace = other->namespace;
        c->pod = other->pod;
        return err;
    }
    if (err == 0) {
        err = arena_copy(&p->arena, m->namespace, &c->namespace);
    }
    return err != 0 ? err : arena_copy(&p->arena, m->pod, &c->pod);
}

static int build(struct usage_page *p,
                 const struct mark *marks,
                 size_t n,
                 int64_t now_ms,
                 const struct usage_page *last)
{
    size_t n_containers = 0;

    for (size_t i = 0; i < n; i++) {
        n_containers += i == 0 || compare_marks(&marks[i - 1], &marks[i]) != 0;
    }
    p->containers = arena_calloc(&p->arena, n_containers, sizeof *p->containers);
    if (p->containers == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n;) {
        const struct mark *m = &marks[i];
        struct usage_container *c = m->container.len == 0 ? &p->node : &p->containers[p->n];

        i += put_together(m, n - i, now_ms, &c->now);
        if (c == &p->node) {
            set_before(c, last == NULL ? NULL : &last->node);
        } else if (c->now.at_ms > 0) {
            if (copy_names(p, m, c) != 0) {
                return KVS_E_NOMEM;
            }
            set_before(c, find_last(last, c));
            p->n++;
        }
    }
    return 0;
}

int usage_page_read(struct kvs_view text,
                    int64_t now_ms,
                    const struct usage_page *last,
                    struct usage_page **ret_page)
{
    struct usage_page *p = kvs_calloc(1, sizeof *p);
    struct mark *marks;
    size_t n_lines = 1;
    size_t n;
    int err = KVS_E_NOMEM;

    for (size_t i = 0; i < text.len; i++) {
        n_lines += ((const char *)text.data)[i] == '\n';
    }
    marks = kvs_calloc(n_lines, sizeof *marks);
    if (p != NULL && marks != NULL) {
        arena_init(&p->arena, 0);
        n = read_lines(text, marks);
        qsort(marks, n, sizeof *marks, compare_marks);
        err = build(p, marks, n, now_ms, last);
    }
    kvs_free(marks);
    if (err != 0) {
        usage_page_free(p);
        return err;
    }
    *ret_page = p;
    return 0;
}

void usage_page_free(struct usage_page *p)
{
    if (p != NULL) {
        arena_fini(&p->arena);
        kvs_free(p);
    }
}

size_t usage_page_bytes(const struct usage_page *p)
{
    return sizeof *p + p->arena.used_bytes;
}
