/* Paths and files of cgroups. */
#include "kube/node/kubelet/resources/cgroup.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/view.h"

/* --- paths ------------------------------------------------------------------------------------ */

struct path {
    enum kubelet_cgroup_driver driver;
    struct arena *arena;
    struct kvs_view text;  /* the path so far */
    struct kvs_view slice; /* systemd: the prefix of the next slice's name */
    bool is_given;         /* an existing cgroup may have any name */
    int err;
};

/* systemd treats - as a level separator, so it becomes _. Names that already contain _ would be
 * ambiguous. */
static struct kvs_view escape(struct path *p, struct kvs_view name)
{
    char *copy = arena_strndup(p->arena, name.data, name.len);

    for (size_t i = 0; i < name.len; i++) {
        copy[i] = (char)(copy[i] == '-' ? '_' : copy[i]);
    }
    return view_make(copy, name.len);
}

static bool is_name(const struct path *p, struct kvs_view name)
{
    return name.len > 0 && !view_equal_str(name, ".") && !view_equal_str(name, "..") &&
           memchr(name.data, '/', name.len) == NULL &&
           (p->is_given || memchr(name.data, '_', name.len) == NULL) &&
           memchr(name.data, '\0', name.len) == NULL;
}

static void step_down(struct path *p, struct kvs_view name)
{
    struct kvs_view folder = name;

    if (p->err == 0 && !is_name(p, name)) {
        p->err = KVS_E_INVALID;
    }
    if (p->err != 0) {
        return;
    }
    if (p->driver == KUBELET_SYSTEMD) {
        name = escape(p, name);
        p->slice = arena_printf(p->arena, "%.*s%s%.*s", PRINT_VIEW(p->slice),
                                p->slice.len > 0 ? "-" : "", PRINT_VIEW(name));
        folder = arena_printf(p->arena, "%.*s.slice", PRINT_VIEW(p->slice));
    }
    p->text = arena_printf(p->arena, "%.*s/%.*s", PRINT_VIEW(p->text), PRINT_VIEW(folder));
}

/* Appends each component of "/a/b". */
static void step_down_to(struct path *p, struct kvs_view root)
{
    const char *at = root.data;
    const char *end = at + root.len;

    while (at < end) {
        const char *slash = memchr(at, '/', (size_t)(end - at));
        const char *stop = slash == NULL ? end : slash;

        if (stop > at) {
            step_down(p, view_make(at, (size_t)(stop - at)));
        }
        at = slash == NULL ? end : slash + 1;
    }
}

int kubelet_cgroup_path(enum kubelet_cgroup_driver driver,
                        struct kvs_view root,
                        enum kubelet_qos class,
                        struct kvs_view uid,
                        struct arena *arena,
                        struct kvs_view *ret_path)
{
    static const char *const classes[KUBELET_QOS_COUNT] = {
        [KUBELET_BURSTABLE] = "burstable",
        [KUBELET_BEST_EFFORT] = "besteffort",
    };
    struct path p = {.driver = driver, .arena = arena};

    if (root.len > 0) {
        p.is_given = driver == KUBELET_CGROUPFS;
        step_down_to(&p, root);
        p.is_given = false;
    }
    step_down(&p, VIEW_LITERAL("kubepods"));
    if (classes[class] != NULL) {
        step_down(&p, view_str(classes[class]));
    }
    if (uid.len > 0) {
        step_down(&p, arena_printf(arena, "pod%.*s", PRINT_VIEW(uid)));
    }
    if (p.err == 0) {
        *ret_path = p.text;
    }
    return p.err;
}

/* --- files ------------------------------------------------------------------------------------ */

struct files {
    struct kubelet_cgroup_file *items;
    size_t n;
};

static void KVS_PRINTF(4, 5)
    add(struct files *f, const char *controller, const char *name, const char *format, ...)
{
    struct kubelet_cgroup_file *file = &f->items[f->n++];
    va_list args;

    kvs_assert(f->n <= KUBELET_CGROUP_FILES_MAX);
    file->controller = controller;
    (void)snprintf(file->name, sizeof file->name, "%s", name);
    va_start(args, format);
    (void)vsnprintf(file->value, sizeof file->value, format, args);
    va_end(args);
}

void kubelet_page_size_print(int64_t bytes, char *ret_text, size_t size)
{
    static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB"};
    size_t unit = 0;

    while (bytes >= 1024 && bytes % 1024 == 0 && unit + 1 < ARRAY_LEN(units)) {
        bytes /= 1024;
        unit++;
    }
    (void)snprintf(ret_text, size, "%" PRId64 "%s", bytes, units[unit]);
}

int64_t kubelet_cpu_weight(int64_t shares)
{
    return shares >= 262144 ? 10000 : 1 + (shares - 2) * 9999 / 262142;
}

static void add_cpu_1(struct files *f, const struct kubelet_resources *r)
{
    if (r->cpu_shares > 0) {
        add(f, "cpu", "cpu.shares", "%" PRId64, r->cpu_shares);
    }
    if (r->cpu_period_us > 0) {
        add(f, "cpu", "cpu.cfs_period_us", "%" PRId64, r->cpu_period_us);
    }
    if (r->cpu_quota_us != 0) {
        add(f, "cpu", "cpu.cfs_quota_us", "%" PRId64, r->cpu_quota_us);
    }
}

static void add_cpu_2(struct files *f, const struct kubelet_resources *r)
{
    if (r->cpu_shares > 0) {
        add(f, "cpu", "cpu.weight", "%" PRId64, kubelet_cpu_weight(r->cpu_shares));
    }
    if (r->cpu_quota_us > 0) {
        add(f, "cpu", "cpu.max", "%" PRId64 " %" PRId64, r->cpu_quota_us, r->cpu_period_us);
    } else if (r->cpu_period_us > 0) {
        add(f, "cpu", "cpu.max", "max %" PRId64, r->cpu_period_us);
    }
}

static void add_memory_qos(struct files *f, const struct kubelet_memory_qos *qos)
{
    add(f, "memory", "memory.min", "%" PRId64, qos->min_bytes);
    add(f, "memory", "memory.low", "%" PRId64, qos->low_bytes);
    if (qos->high_bytes > 0) {
        add(f, "memory", "memory.high", "%" PRId64, qos->high_bytes);
    } else if (qos->high_bytes == 0) {
        add(f, "memory", "memory.high", "max");
    }
}

size_t kubelet_cgroup_files(const struct kubelet_machine *machine,
                            const struct kubelet_resources *r,
                            int version,
                            struct kubelet_cgroup_file ret_files[KUBELET_CGROUP_FILES_MAX])
{
    struct files f = {.items = ret_files};

    (version == 1 ? add_cpu_1 : add_cpu_2)(&f, r);
    if (r->memory_bytes > 0) {
        add(&f, "memory", version == 1 ? "memory.limit_in_bytes" : "memory.max", "%" PRId64,
            r->memory_bytes);
    }
    if (version == 2 && r->memory_qos.is_set) {
        add_memory_qos(&f, &r->memory_qos);
    }
    if (r->pids_max > 0) {
        add(&f, "pids", "pids.max", "%" PRId64, r->pids_max);
    }
    for (size_t i = 0; i < machine->n_page_sizes; i++) {
        char size[24];
        char name[48];

        kubelet_page_size_print(machine->page_sizes[i], size, sizeof size);
        (void)snprintf(name, sizeof name, "hugetlb.%s.%s", size,
                       version == 1 ? "limit_in_bytes" : "max");
        add(&f, "hugetlb", name, "%" PRId64, r->page_bytes[i]);
    }
    return f.n;
}
