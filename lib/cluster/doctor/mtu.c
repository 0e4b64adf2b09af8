/* A network that drops large packets without a word. It can break TLS too, so a machine behind it
 * looks as if it were off. */
#include <stdlib.h>

#include "cluster/doctor/doctor_int.h"
#include "cluster/doctor/probe.h"
#include "cluster/script/files.h"

void doctor_report_mtu(struct doctor *d, const char *to, const struct probe *p, unsigned overhead)
{
    const char *command = textf("keelson init --mtu %u", p->largest + overhead);

    DOCTOR_FIND(d, "mtu",
                textf("Large packets to %s are lost: those of %u bytes arrive, and those of %u do "
                      "not. The network's MTU is smaller than that of the machines.",
                      to, p->largest, p->size),
                d->host->is_server ? NULL : textf("Run %s on a server.", command),
                d->host->is_server ? command : NULL, true);
}

bool doctor_check_mtu(struct doctor *d, const char *name, const char *address)
{
    const char *path = textf("/sys/class/net/%s/mtu", d->host->interface);
    int64_t own = strtol(text_of(files_read(path)), NULL, 10);
    int64_t limit = d->host->cluster.mtu;
    struct probe p = {.kind = PROBE_SIZE,
                      .addresses = {address},
                      .size = (unsigned)(limit > 0 && limit < own ? limit : own),
                      .needs_answer = true};

    if (probe_run(&p, d->patience_ms / 4) || !p.was_answered) {
        return true;
    }
    doctor_report_mtu(d, name, &p, 0);
    return false;
}

bool doctor_check_mtu_of_servers(struct doctor *d)
{
    for (const struct doctor_server *s = d->servers; s < d->servers + d->n_servers; s++) {
        if (!s->is_here && (s->api.code == 0 || d->nodes.code == 0) &&
            strstr(s->api.message, "refused") == NULL) {
            return doctor_check_mtu(d, s->name, s->address);
        }
    }
    return true;
}
