/* A node's /etc/resolv.conf: the relay (dns_relay.h), with the machine's search domains. */
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "node.h"

enum { TEXT_MAX = 4096 };

/* The file is often a link into /run, which the node covers. */
static int machine_root = -1;
static char written[TEXT_MAX];

void node_resolvers_open(void)
{
    /* The /proc of the machine is still mounted, and names the cluster's supervisor. */
    const char *parent = strstr(text_of(files_read("/proc/self/status")), "\nPPid:");

    if (parent != NULL) {
        machine_root = open(textf("/proc/%ld/root", strtol(parent + strlen("\nPPid:"), NULL, 10)),
                            O_PATH | O_CLOEXEC);
    }
}

static FILE *open_machines(void)
{
    static const char path[] = "etc/resolv.conf";
    struct open_how how = {.flags = O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
    int fd = (int)syscall(SYS_openat2, machine_root, path, &how, sizeof how);

    if (fd < 0 && errno != ENOENT) { /* before Linux 5.6 */
        fd = openat(machine_root, path, O_RDONLY | O_CLOEXEC);
    }
    return fd < 0 ? NULL : fdopen(fd, "r");
}

int node_resolvers_follow(const struct node *n, struct kvs_error *error)
{
    FILE *file = open_machines();
    char text[TEXT_MAX];
    char line[TEXT_MAX];
    size_t len = (size_t)snprintf(text, sizeof text, "nameserver %s\n", n->fabric.host);
    int err;

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        int line_len = (int)strcspn(line, "\n");
        char word[16] = "";

        (void)sscanf(line, "%15s", word);
        if ((text_is(word, "search") || text_is(word, "domain") || text_is(word, "options")) &&
            len + (size_t)line_len + 1 < sizeof text) {
            len += (size_t)snprintf(text + len, sizeof text - len, "%.*s\n", line_len, line);
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    if (text_is(text, written)) {
        return 0;
    }
    err = files_put("/etc/resolv.conf", view_str(text), 0644, error);
    if (err == 0) {
        memcpy(written, text, len + 1);
    }
    return err;
}
