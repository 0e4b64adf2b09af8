#include "kube/node/proxy/driver/forward.h"

#include <string.h>

#include "base/buf.h"
#include "base/view.h"
#include "base/program.h"

#define MARK "--comment pod-network -j ACCEPT\n"

static const char *const forward_lists[2] = {"iptables", "ip6tables"};
static const char *const forward_restores[2] = {"iptables-restore", "ip6tables-restore"};

/* Lists the FORWARD chain in iptables-save format; empty without iptables. */
static int forward_list(bool is_six, struct buf *ret_rules, struct kvs_error *error)
{
    const char *const argv[] = {forward_lists[is_six], "-w", "5", "-S", "FORWARD", NULL};
    int err = program_run(argv, view_make("", 0), ret_rules, error);

    buf_append_u8(ret_rules, '\0');
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int forward_change(bool is_six, struct buf *rules, struct kvs_error *error)
{
    const char *const argv[] = {forward_restores[is_six], "-w", "5", "--noflush", NULL};
    BUF(script);

    buf_append_str(&script, "*filter\n");
    buf_append_view(&script, buf_view(rules));
    buf_append_str(&script, "COMMIT\n");
    return program_run(argv, buf_view(&script), NULL, error);
}

/* Appends the rules for one family that are not in `there`. */
static void forward_lacking(const struct kube_ip_range *pods, const char *there, struct buf *to)
{
    static const char *const sides[] = {"-s", "-d"};
    char range[KUBE_IP_TEXT_MAX];

    (void)kube_ip_range_print(pods, range);
    for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
        size_t len = to->len;

        buf_printf(to, "-A FORWARD %s %s -m comment " MARK, sides[i], range);
        if (memmem(there, strlen(there), to->data + len, to->len - len) != NULL) {
            to->len = len;
        }
    }
}

int forward_accept(const struct proxy_ranges *pods, struct kvs_error *error)
{
    BUF(there);
    BUF(rules);
    int err = 0;

    for (int six = 0; six < 2 && err == 0; six++) {
        buf_clear(&there);
        buf_clear(&rules);
        err = pods->has[six] ? forward_list(six != 0, &there, error) : 0;
        if (err == 0 && there.len > 0 &&
            strncmp((const char *)there.data, "-P FORWARD DROP", 15) == 0) {
            forward_lacking(&pods->of[six], (const char *)there.data, &rules);
            err = rules.len > 0 ? forward_change(six != 0, &rules, error) : 0;
        }
    }
    return err;
}

void forward_clean(void)
{
    struct kvs_error error;
    BUF(there);
    BUF(rules);

    for (int six = 0; six < 2; six++) {
        buf_clear(&there);
        buf_clear(&rules);
        if (forward_list(six != 0, &there, &error) != 0) {
            continue;
        }
        for (const char *at = (const char *)there.data; *at != '\0'; at += strcspn(at, "\n") + 1) {
            size_t len = strcspn(at, "\n") + 1;

            if (strncmp(at, "-A ", 3) == 0 && memmem(at, len, MARK, strlen(MARK)) != NULL) {
                buf_append_str(&rules, "-D ");
                buf_append(&rules, at + 3, len - 3);
            }
        }
        if (rules.len > 0) {
            (void)forward_change(six != 0, &rules, &error); /* they are gone already */
        }
    }
}
