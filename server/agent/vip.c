#include "vip.h"

#include <net/if.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/vip_link.h"
#include "cluster/plan/paths.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
#define LEASE  LEASES "/keelson-vip"

/* The holder's address expires in the kernel before another server may take the Lease, even if this
 * process is killed. Only monotonic clocks are compared. The address's time counts from the start
 * of the write, which may wait for a slow disk. */
enum { RENEW_S = 2, ADDRESS_MS = 8500, TAKEOVER_S = 9, ANNOUNCE_ROUNDS = 3 };
enum { CALL_MS = 1500, WRITE_MS = 7000 };

struct vip {
    struct api *api;
    char interface[IF_NAMESIZE];
    char address[INET6_ADDRSTRLEN]; /* "": not held */
    uint64_t renewed_ms;            /* the start of the last successful write */
    unsigned n_rounds;              /* since it was taken */
    char seen[32];                  /* the Lease's resource version */
    uint64_t seen_ms;
};

static bool lease_write(const struct vip *v, const char *holder, const char *version)
{
    const char *now = text_time(time(NULL));
    const char *lease =
        textf("{\"metadata\":{\"name\":\"keelson-vip\",\"resourceVersion\":%s},\"spec\":{"
              "\"holderIdentity\":\"%s\",\"leaseDurationSeconds\":%d,\"renewTime\":"
              "\"%.19s.000000Z\"}}",
              text_quoted(version), holder, TAKEOVER_S, now);

    return *version == '\0' ? api_once(v->api, "POST", LEASES, lease).ok
                            : api_once(v->api, "PUT", LEASE, lease).ok;
}

/* `ret_is_lost`: another server holds it. */
static bool lease_renew(struct vip *v, const char *name, bool *ret_is_lost)
{
    struct api_response r = api_once(v->api, "GET", LEASE, NULL);
    const char *holder = json_str(r.body, "spec.holderIdentity");
    const char *version = r.ok ? json_str(r.body, "metadata.resourceVersion") : "";
    uint64_t began_ms = deadline_now_ms();
    bool ok;

    if (!r.ok && r.code != 404) {
        return false;
    }
    if (!text_is(version, v->seen)) {
        (void)snprintf(v->seen, sizeof v->seen, "%s", version);
        v->seen_ms = deadline_now_ms();
    }
    *ret_is_lost = *holder != '\0' && !text_is(holder, name) &&
                   deadline_now_ms() - v->seen_ms < (uint64_t)TAKEOVER_S * 1000;
    api_set_timeout(v->api, WRITE_MS);
    ok = !*ret_is_lost && lease_write(v, name, version);
    api_set_timeout(v->api, CALL_MS);
    v->renewed_ms = ok ? began_ms : v->renewed_ms;
    return ok;
}

static unsigned vip_left_s(const struct vip *v)
{
    uint64_t age_ms = deadline_now_ms() - v->renewed_ms;

    return age_ms < ADDRESS_MS ? (unsigned)(ADDRESS_MS - age_ms) / 1000 : 0;
}

static void vip_drop(struct vip *v)
{
    if (v->address[0] != '\0') {
        (void)vip_link_remove(v->interface, v->address); /* it may have expired */
        (void)fprintf(stderr, "released the virtual address %s\n", v->address);
        v->address[0] = '\0';
    }
}

static void vip_hold(struct vip *v, const char *interface, const char *address)
{
    int err = vip_link_add(interface, address, vip_left_s(v));

    if (err != 0) {
        (void)fail("cannot add %s to %s: %s", address, interface, strerror(err));
        return;
    }
    if (v->address[0] == '\0') {
        (void)snprintf(v->interface, sizeof v->interface, "%s", interface);
        (void)snprintf(v->address, sizeof v->address, "%s", address);
        (void)fprintf(stderr, "holding the virtual address %s on %s\n", address, interface);
        v->n_rounds = 0;
    }
    if (v->n_rounds < ANNOUNCE_ROUNDS) {
        v->n_rounds++;
        (void)vip_link_announce(interface, address); /* caches also expire by themselves */
    }
}

static void vip_round(struct vip *v, const struct host *h)
{
    const char *address = h->cluster.virtual_address;
    const char *own = families_address(h, address);
    const char *interface = address_interface(own);
    bool is_lost = interface == NULL || !address_is_neighbor(own, address);

    if (!text_is(address, v->address)) {
        vip_drop(v);
    }
    if (!is_lost && lease_renew(v, h->name, &is_lost) && vip_left_s(v) > 0) {
        vip_hold(v, interface, address);
    } else if (is_lost || vip_left_s(v) == 0) {
        vip_drop(v);
    }
}

static void vip_hand_over(struct vip *v, const char *name)
{
    struct api_response r = api_once(v->api, "GET", LEASE, NULL);

    vip_drop(v);
    if (text_is(json_str(r.body, "spec.holderIdentity"), name)) {
        (void)lease_write(v, "", json_str(r.body, "metadata.resourceVersion"));
    }
}

bool vip_run(void)
{
    struct timespec pause = {0};
    struct vip v = {0};
    struct host h = {.name = ""};
    sigset_t stop;

    (void)sigemptyset(&stop);
    (void)sigaddset(&stop, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &stop, NULL);
    /* Through the local API server: a server that cannot serve clients cannot renew. */
    v.api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    if (v.api == NULL) {
        return false;
    }
    api_set_timeout(v.api, CALL_MS);
    do {
        uint64_t began_ms = deadline_now_ms();

        scratch_reset();
        if (host_load(&h)) {
            vip_round(&v, &h);
        }
        pause.tv_sec = deadline_now_ms() - began_ms < (uint64_t)RENEW_S * 1000 ? RENEW_S : 0;
    } while (sigtimedwait(&stop, NULL, &pause) != SIGTERM);
    vip_hand_over(&v, h.name);
    api_close(v.api);
    return true;
}
