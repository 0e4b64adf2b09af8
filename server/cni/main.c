/* keelson-cni: connects pods with their node, for container runtimes, in one process a call. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kube/node/proxy/driver/pod_mtu.h"
#include "answer.h"
#include "base/alloc.h"
#include "base/path.h"
#include "flags/flags.h"
#include "kube/object/schema/version.h"
#include "ports.h"
#include "flags/release.h"

/* --- commands --------------------------------------------------------------------------------- */

/* Frees what this container has, and what is left of others that are gone. */
static int open_released(struct cni_records *records,
                         const struct cni_call *call,
                         struct arena *arena,
                         struct cni_fault *fault)
{
    int code = records_open(records, call, arena, fault);

    if (code == 0) {
        records_release(records, call);
        code = records->freed_ports ? ports_apply(records, call, fault) : 0;
    }
    if (code == 0) {
        records_drop(records);
    }
    return code;
}

static int
release_addresses(const struct cni_call *call, struct arena *arena, struct cni_fault *fault)
{
    struct cni_records records;
    int code = open_released(&records, call, arena, fault);

    records_close(&records);
    return code;
}

/* For a pod whose interface is there already, by which the record is known to be in use. */
static int take_addresses(const struct cni_call *call,
                          const char *link,
                          struct arena *arena,
                          struct kube_ip ips[2],
                          struct cni_fault *fault)
{
    struct cni_records records;
    int code = open_released(&records, call, arena, fault);

    for (int six = 0; code == 0 && six < 2; six++) {
        if (call->has_subnet[six]) {
            code = records_take(&records, call, link, six != 0, &ips[six], fault);
        }
    }
    if (code == 0 && call->n_ports > 0) {
        code = ports_apply(&records, call, fault);
        ports_forget(call, ips);
    }
    records_close(&records);
    return code;
}

static int command_add(struct cni_call *call,
                       struct wire *wire,
                       struct arena *arena,
                       struct buf *answer,
                       struct cni_fault *fault)
{
    struct wire_end bridge;
    struct wire_end ends[2];
    struct kube_ip ips[2] = {0};
    struct cni_fault ignored;
    int code = wire_bridge(wire, call, &bridge, fault);

    code = code != 0 ? code : wire_join(wire, call, &bridge, fault);
    if (code != 0) {
        return code; /* an interface that was there before stays */
    }
    code = take_addresses(call, wire->link, arena, ips, fault);
    code = code != 0 ? code : wire_start(wire, call, ips, ends, fault);
    if (code != 0) {
        (void)wire_cut(wire, call, &ignored);
        (void)release_addresses(call, arena, &ignored);
        return code;
    }
    answer_added(call, wire->link, &bridge, ends, ips, answer);
    return 0;
}

static int command_check(const struct cni_call *call,
                         struct wire *wire,
                         struct arena *arena,
                         struct cni_fault *fault)
{
    struct cni_records records;
    int code = records_open(&records, call, arena, fault);
    size_t n = 0;

    for (size_t i = 0; code == 0 && i < records.n; i++) {
        const struct cni_record *record = &records.all[i];

        if (record_is_of(record, call)) {
            n++;
            code = answer_has(call->previous, &record->ip)
                       ? wire_check(wire, call, &record->ip, fault)
                       : cni_fail(fault, CNI_FAILED, "prevResult lacks an address of the pod");
        }
    }
    records_close(&records);
    return code != 0 || n > 0 ? code
                              : cni_fail(fault, CNI_NO_CONTAINER, "container %.100s has no address",
                                         call->environment.container);
}

static int run_loopback(const struct cni_call *call,
                        struct wire *wire,
                        struct buf *answer,
                        struct cni_fault *fault)
{
    struct wire_end end;
    int code = wire->netns < 0 ? 0 : wire_loopback(wire, call->command != CNI_DEL, &end, fault);

    if (code == 0 && call->command == CNI_ADD) {
        answer_loopback(call, answer);
    }
    return code;
}

static int run(struct cni_call *call, struct arena *arena, struct buf *answer, struct cni_fault *f)
{
    struct wire wire;
    int code = wire_open(&wire, call, f);

    if (code == 0 && call->is_loopback) {
        code = run_loopback(call, &wire, answer, f);
    } else if (code == 0 && call->command == CNI_ADD) {
        code = command_add(call, &wire, arena, answer, f);
    } else if (code == 0 && call->command == CNI_DEL) {
        code = wire_cut(&wire, call, f);
        code = code != 0 ? code : release_addresses(call, arena, f);
    } else if (code == 0) {
        code = command_check(call, &wire, arena, f);
    }
    wire_close(&wire);
    return code;
}

/* --- the program ------------------------------------------------------------------------------ */

static void read_input(struct buf *to)
{
    uint8_t *room;
    ssize_t len = 1;

    while (len > 0 && to->len <= KUBE_JSON_BYTES_MAX && (room = buf_reserve(to, 16384)) != NULL) {
        len = read(STDIN_FILENO, room, 16384);
        to->len += len > 0 ? (size_t)len : 0;
    }
}

static int answer_runtime(void)
{
    const struct cni_environment environment = {.command = getenv("CNI_COMMAND"),
                                                .container = getenv("CNI_CONTAINERID"),
                                                .netns = getenv("CNI_NETNS"),
                                                .interface = getenv("CNI_IFNAME")};
    struct cni_fault fault = {0};
    struct cni_call call;
    ARENA(arena);
    BUF(input);
    BUF(answer);
    int code;

    if (environment.command != NULL && strcmp(environment.command, "VERSION") != 0) {
        read_input(&input);
    }
    code = cni_call_read(&environment, buf_view(&input), &arena, &call, &fault);
    if (code == 0 && call.command == CNI_VERSION) {
        answer_version(&answer);
    } else if (code == 0 && !call.was_never_added) {
        code = run(&call, &arena, &answer, &fault);
    }
    if (code != 0) {
        buf_clear(&answer);
        answer_fault(&call, &fault, &answer);
    }
    if (answer.len > 0) {
        (void)fwrite(answer.data, 1, answer.len, stdout);
    }
    return fflush(stdout) == 0 && code == 0 ? 0 : 1;
}

static int restore_host_ports(void)
{
    char folder[RECORDS_PATH_MAX];
    struct cni_fault fault = {0};
    struct cni_records records;
    struct cni_call call;
    ARENA(arena);
    BUF(input);
    int code;

    read_input(&input);
    code = cni_network_read(buf_view(&input), &arena, &call, &fault);
    /* Without the folder there has been no pod. records_open reports other failures. */
    if (code == 0 && (!path_format(folder, sizeof folder, "%s/%s", call.folder, call.network) ||
                      access(folder, F_OK) == 0 || errno != ENOENT)) {
        code = records_open(&records, &call, &arena, &fault);
        code = code != 0 ? code : ports_restore(&records, &call, &fault);
        records_close(&records);
    }
    if (code != 0) {
        (void)fprintf(stderr, "keelson-cni: %s\n", fault.msg);
    }
    return code == 0 ? 0 : 1;
}

static int set_mtu(unsigned mtu)
{
    struct kvs_error error = {0};

    if (pod_mtu_apply(mtu, &error) != 0) {
        (void)fprintf(stderr, "keelson-cni: cannot change the MTU of running pods: %s\n",
                      error.msg);
        return 1;
    }
    return 0;
}

int main(int argc, char **argv)
{
    unsigned mtu = 0;
    bool restore = false;
    bool version = false;
    bool help = false;
    const struct flag table[] = {
        {"Repair", "restore-host-ports", FLAG_BOOL, &restore, "",
         "write the rules of host ports again, for the configuration list on standard input"},
        {NULL, "set-mtu", FLAG_UINT, &mtu, "",
         "give this MTU to the running pods of the bridge cni0"},
        {"Other", "version", FLAG_BOOL, &version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &help, "", "print this text and exit"},
    };
    const struct flags flags = {
        .table = table, .n = ARRAY_LEN(table), .env_prefix = "KEELSON_CNI_"};
    struct kvs_error error = {0};

    kvs_alloc_exit_on_failure();
    /* As the interpreter of a script, it gets the script's path first. */
    if (argc > 1 && argv[1][0] == '/') {
        argc--;
        argv++;
    }
    if (flags_parse(&flags, argc, argv, &error) != 0) {
        (void)fprintf(stderr, "keelson-cni: %s\n", error.msg);
        return 2;
    }
    if (help) {
        (void)puts("Container runtimes start this program as a CNI plugin; see keelson-cni(8).\n");
        flags_print(&flags);
        return 0;
    }
    if (version) {
        (void)printf("keelson-cni %s%s\n", KUBE_VERSION, release_suffix());
        return 0;
    }
    if (mtu != 0) {
        return set_mtu(mtu);
    }
    return restore ? restore_host_ports() : answer_runtime();
}
