#include "cluster/installed/machine/standing.h"

#include "cluster/installed/machine/hardware.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/state/finding.h"

const char *standing_reason(const struct host *h)
{
    const char *saved = h->barred;

    return *saved == '\0' && hardware_difference(h->hardware) != NULL ? STANDING_COPY : saved;
}

void standing_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    struct finding f = {.id = standing_reason(h),
                        .cause = "This machine was removed from the cluster.",
                        .fix = "Reset it, which changes only this machine. It can then join again.",
                        .commands = "keelson reset"};

    if (*f.id == '\0') {
        return;
    }
    if (text_is(f.id, STANDING_COPY)) {
        const char *sign = hardware_difference(h->hardware);

        f.cause = textf("This machine seems to have a copy of the disk of %s: %s.", h->name,
                        sign != NULL ? sign : textf("the original answered at %s", h->address));
        f.fix = "If the disk has moved or the hardware was changed, run keelson adopt. If this is "
                "a copy, reset it, which changes only this machine.";
    } else if (text_is(f.id, STANDING_DISPLACED)) {
        f.cause = textf("Another machine has become the node %s.", h->name);
    } else if (text_is(f.id, STANDING_REPLACED)) {
        f.cause = "This server's cluster was replaced by one that was restored from a backup.";
        f.fix = "keelson backup can still save this server's data. Then reset it, which changes "
                "only this machine, and join the restored cluster.";
    }
    f.cause = textf("%s Kubernetes is stopped here.", f.cause);
    finding_add(findings, f);
}

bool standing_require(const struct host *h)
{
    yyjson_mut_val *findings = jsonf("[]");

    standing_diagnose(h, findings);
    if (yyjson_mut_arr_size(findings) == 0) {
        return true;
    }
    (void)fail("this machine may not act as %s", h->name);
    finding_print_all(stderr, findings);
    return false;
}

bool standing_require_ready(const struct host *h, bool needs_server)
{
    if (host_is_pending(h)) {
        return fail("keelson %s has not finished on this machine; repeat it, or run keelson %s",
                    h->pending, strstr(h->pending, "migrate") != NULL ? "migrate --undo" : "reset");
    }
    return standing_require(h) && (h->is_server || !needs_server ||
                                   fail("run this command on a machine of the control plane"));
}

bool standing_open(struct host *h, bool needs_server)
{
    return host_lock() && disks_check(COMPONENT_COUNT) && host_load(h) &&
           standing_require_ready(h, needs_server);
}
