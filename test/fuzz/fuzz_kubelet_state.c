/* The kubelet's state files: a device checkpoint or a list of CPUs that can be read is written so
 * that it reads back the same. The same input is also read as the state of the CPU and memory
 * managers and of resource claims, a pull record, an env file, SELinux settings, a pressure file
 * and a disk. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/resources/cpu_set.h"
#include "kube/node/kubelet/devices/checkpoint.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/external/external_int.h"
#include "kube/node/kubelet/driver/memory/memory_int.h"
#include "kube/node/kubelet/pod/env_file.h"
#include "kube/node/kubelet/images/pull_record.h"
#include "kube/node/kubelet/pod/selinux_label.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool rewrite_checkpoint(struct kvs_view text, struct buf *to)
{
    struct device_inventory all;
    bool ok;

    inventory_init(&all);
    ok = device_checkpoint_read(text, &all) == 0;
    device_checkpoint_write(&all, to);
    inventory_fini(&all);
    return ok;
}

static bool rewrite_cpus(struct kvs_view text, struct buf *to)
{
    struct kubelet_cpus set;
    bool ok = kubelet_cpus_parse(text, &set);

    kubelet_cpus_print(&set, to);
    return ok;
}

static void fuzz(bool (*rewrite)(struct kvs_view text, struct buf *to), struct kvs_view text)
{
    BUF(first);
    BUF(second);

    if (rewrite(text, &first)) {
        kvs_assert(rewrite(buf_view(&first), &second));
        kvs_assert(view_equal(buf_view(&first), buf_view(&second)));
    }
}

static char root[] = "/tmp/fuzz-kubelet-XXXXXX";
static char links[3][PATH_BYTES];
static struct kubelet kubelet;
static int input;

static void root_remove(void)
{
    (void)unlink(links[0]);
    (void)unlink(links[1]);
    (void)unlink(links[2]);
    (void)rmdir(root);
}

/* The state files are links to one file in memory. */
static void root_make(void)
{
    char target[PATH_BYTES];

    input = memfd_create("state", MFD_CLOEXEC);
    kubelet.options.root_dir = mkdtemp(root);
    kvs_assert(input >= 0 && kubelet.options.root_dir != NULL && atexit(root_remove) == 0);
    (void)snprintf(target, sizeof target, "/proc/self/fd/%d", input);
    (void)snprintf(links[0], PATH_BYTES, "%s/cpu_manager_state", root);
    (void)snprintf(links[1], PATH_BYTES, "%s/dra_state.json", root);
    (void)snprintf(links[2], PATH_BYTES, "%s/memory_manager_state", root);
    for (size_t i = 0; i < ARRAY_LEN(links); i++) {
        kvs_assert(symlink(target, links[i]) == 0);
    }
    kvs_assert(loop_new(&kubelet.loop) == 0);
}

static void load_memory(void)
{
    struct memory memory = {.kubelet = &kubelet, .types = {"memory"}, .n_types = 1};
    struct kvs_error error = {0};

    kubelet.numa.nodes = 3;
    list_init(&memory.assignments);
    kvs_assert(memory_load(&memory, &error) == 0 || strstr(error.msg, links[2]) != NULL);
    LIST_FOREACH_SAFE(it, after, &memory.assignments)
    {
        struct memory_assignment *a = list_entry(it, struct memory_assignment, node);

        kvs_assert(a->share.nodes >= 1 && a->share.nodes <= 3 && a->share.bytes[0] >= 0);
        memory_forget(a);
    }
}

static void load_files(struct kvs_view text)
{
    struct cpus cpus = {.kubelet = &kubelet};
    struct kvs_error error = {0};

    if (kubelet.loop == NULL) {
        root_make();
    }
    kvs_assert(ftruncate(input, 0) == 0 &&
               pwrite(input, text.data, text.len, 0) == (ssize_t)text.len);
    kvs_assert(dra_open(&kubelet, &error) == 0 || strstr(error.msg, links[1]) != NULL);
    dra_free(&kubelet);
    load_memory();

    list_init(&cpus.assignments);
    kvs_assert(kubelet_cpus_parse(view_str("1-7"), &cpus.assignable));
    kvs_assert(cpus_load(&cpus, &error) == 0 || strstr(error.msg, links[0]) != NULL);
    LIST_FOREACH_SAFE(it, after, &cpus.assignments)
    {
        struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);

        kvs_assert(kubelet_cpus_contain(&cpus.assignable, &a->cpus));
        cpus_forget(a);
    }
}

/* Whatever a record holds, it allows a puller that was added. */
static void extend_record(struct kvs_view text)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *puller = edit_json(&e, view_str("{\"uid\":\"u\",\"credentialHash\":\"h\"}"));
    yyjson_mut_val *record = edit_json(&e, text);

    if (yyjson_mut_is_obj(record) && !kubelet_pull_record_allows(record, puller)) {
        kubelet_pull_record_add(&e, record, "r", puller);
        kvs_assert(e.failed || kubelet_pull_record_allows(record, puller));
    }
    yyjson_mut_doc_free(e.doc);
}

static void check_disk(struct kvs_view text)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *source = edit_json(&e, text);

    (void)disk_fc.check(source);
    kvs_assert(disk_iscsi.check(source) != NULL ||
               strchr(external_text(source, "targetPortal"), '/') == NULL);
    yyjson_mut_doc_free(e.doc);
}

static void read_input(void *text, const char *controller, const char *name, struct buf *to)
{
    (void)controller;
    (void)name;
    buf_append_view(to, *(struct kvs_view *)text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view text = view_make(data, size);
    struct kubelet_psi pressure[KUBELET_PSI_COUNT];
    struct kvs_view value;

    (void)kubelet_env_file_find(text, view_str("A"), &value);
    kvs_assert(value.len == 0 || (size_t)((const uint8_t *)value.data - data) + value.len <= size);
    fuzz(rewrite_checkpoint, text);
    fuzz(rewrite_cpus, text);
    load_files(text);
    extend_record(text);
    check_disk(text);
    kvs_assert(kubelet_selinux_setting(text, "file").len <= size);
    kubelet_usage_pressure(read_input, &text, pressure);
    return 0;
}
