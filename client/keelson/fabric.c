#include "fabric.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "command.h"

enum { NUMBERS = 10, BATCH_MAX = 1024, OUTPUT_MAX = 4096 };

#define SERVICES "10.96.0.0/16"

void fabric_name(struct fabric *f, unsigned number)
{
    unsigned third = (49 + 9 * number) % 256;

    f->number = number;
    (void)snprintf(f->bridge, sizeof f->bridge, "keelson%u", number % 100);
    (void)snprintf(f->host, sizeof f->host, "192.168.%u.1", third);
    (void)snprintf(f->pods, sizeof f->pods, "10.%u.0.0/16", (244 + number) % 256);
}

void fabric_node(const struct fabric *f, unsigned node, char ret_address[FABRIC_ADDRESS_MAX])
{
    (void)snprintf(ret_address, FABRIC_ADDRESS_MAX, "%.*s%u", (int)strlen(f->host) - 1, f->host,
                   (node + 1) % 255);
}

/* --- rules ------------------------------------------------------------------------------------ */

/* Nodes reach the outside with this machine's address, also where forwarding is forbidden otherwise
 * (Docker does that). Other hosts reach them only where this machine forwards a port. `insert`
 * "-I", which puts the last rule first, or "-D" to remove them. */
static int fabric_rules(const struct fabric *f, const char *insert, struct kvs_error *error)
{
    static const char *const args[] = {"iptables-restore", "--wait", "--noflush", NULL};
    char input[BATCH_MAX];

    (void)snprintf(input, sizeof input,
                   "*nat\n%s POSTROUTING -s %s/24 ! -o %s -j MASQUERADE\nCOMMIT\n"
                   "*filter\n%s FORWARD -o %s -j DROP\n"
                   "%s FORWARD -o %s -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT\n"
                   "%s FORWARD -i %s -j ACCEPT\nCOMMIT\n",
                   insert, f->host, f->bridge, insert, f->bridge, insert, f->bridge, insert,
                   f->bridge);
    return command_must(args, input, error);
}

/* What an earlier release has left if it crashed: it let every host in. */
static void fabric_remove_open_rules(const struct fabric *f)
{
    static const char *const args[] = {"iptables-restore", "--wait", "--noflush", NULL};
    char input[BATCH_MAX];
    struct kvs_error ignored;

    (void)snprintf(input, sizeof input,
                   "*filter\n-D FORWARD -o %s -j ACCEPT\n-D FORWARD -i %s -j ACCEPT\nCOMMIT\n",
                   f->bridge, f->bridge);
    (void)!command_must(args, input, &ignored);
}

static void fabric_forward(void)
{
    int fd = open("/proc/sys/net/ipv4/ip_forward", O_WRONLY | O_CLOEXEC);

    if (fd >= 0) {
        (void)!write(fd, "1", 1);
        (void)close(fd);
    }
}

/* --- the bridge ------------------------------------------------------------------------------- */

/* Its alias says whose it is. */
static bool fabric_is_free(const struct fabric *f, const char *owner)
{
    const char *const link[] = {"ip", "link", "show", "dev", f->bridge, NULL};
    const char *const routes[] = {"ip", "route", "show", "match", f->host, NULL};
    const char *const remove[] = {"ip", "link", "delete", f->bridge, NULL};
    char output[OUTPUT_MAX];
    struct kvs_error ignored;
    const char *alias;

    if (command_run(link, NULL, output, sizeof output) == 0) {
        alias = strstr(output, "alias ");
        if (alias == NULL || strcmp(alias + strlen("alias "), owner) != 0) {
            return false;
        }
        (void)!fabric_rules(f, "-D", &ignored);
        fabric_remove_open_rules(f);
        (void)command_run(remove, NULL, output, sizeof output);
    }
    /* Other networks may have these addresses; a default route matches every one. */
    return command_run(routes, NULL, output, sizeof output) == 0 &&
           (output[0] == '\0' ||
            (strncmp(output, "default", 7) == 0 && strstr(output, "\n1") == NULL));
}

static int fabric_make(const struct fabric *f, const char *owner, struct kvs_error *error)
{
    const char *const links[] = {"ip", "-batch", "-", NULL};
    char input[BATCH_MAX];
    char first[FABRIC_ADDRESS_MAX];

    fabric_node(f, 1, first);
    (void)snprintf(input, sizeof input,
                   "link add %s type bridge\nlink set %s alias \"%s\"\naddress add %s/24 dev %s\n"
                   "link set %s up\n",
                   f->bridge, f->bridge, owner, f->host, f->bridge, f->bridge);
    return command_must(links, input, error);
}

/* The first node passes on what goes to others. Another cluster may have the routes: then its
 * services are reached from here, and these only from their nodes. */
static void fabric_route(const struct fabric *f)
{
    char first[FABRIC_ADDRESS_MAX];
    const char *const pods[] = {"ip", "route", "add", f->pods, "via", first, NULL};
    const char *const services[] = {"ip", "route", "add", SERVICES, "via", first, NULL};
    char output[OUTPUT_MAX];

    fabric_node(f, 1, first);
    (void)command_run(pods, NULL, output, sizeof output);
    (void)command_run(services, NULL, output, sizeof output);
}

int fabric_open(struct fabric *f, const char *owner, struct kvs_error *error)
{
    int err = KVS_E_UNAVAILABLE;

    (void)snprintf(error->msg, sizeof error->msg, "no free address range for nodes");
    for (unsigned number = 0; number < NUMBERS; number++) {
        fabric_name(f, number);
        if (fabric_is_free(f, owner)) {
            err = fabric_make(f, owner, error);
            break;
        }
    }
    if (err == 0) {
        fabric_forward();
        fabric_route(f);
        err = fabric_rules(f, "-I", error);
    }
    return err;
}

void fabric_close(const struct fabric *f)
{
    const char *const remove[] = {"ip", "link", "delete", f->bridge, NULL};
    char output[OUTPUT_MAX];
    struct kvs_error ignored;

    (void)!fabric_rules(f, "-D", &ignored);
    (void)command_run(remove, NULL, output, sizeof output); /* routes go with it */
}
