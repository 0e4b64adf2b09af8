#include "tunnel.h"

#include <errno.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/confine.h"
#include "cluster/installed/network/nat_device.h"
#include "loop/heap.h"
#include "loop/ready.h"
#include "tunnel_int.h"

enum { TURN_BYTES = 64 * 1024 };

void tunnel_deliver(const struct tunnel *t, struct kvs_view packet)
{
    ssize_t written = write(loop_ready_fd(t->device), packet.data, packet.len);

    (void)written; /* IP may lose packets */
}

static void device_readable(void *ctx)
{
    static uint8_t room[UINT16_MAX];
    struct tunnel *t = ctx;
    ssize_t len = 0;

    for (ssize_t total = 0;
         total < TURN_BYTES && (len = read(loop_ready_fd(t->device), room, sizeof room)) > 0;
         total += len) {
        struct kvs_view packet = view_make(room, (size_t)len);
        struct tunnel_ends ends;
        struct tunnel_link *link =
            tunnel_read_packet(packet, &ends) ? t->route(t->end, &ends.to) : NULL;

        if (link != NULL) {
            (void)tunnel_link_send(link, TUNNEL_PACKET, packet);
        }
    }
    /* Only root can create it again, so the service manager has to restart this process. */
    if (len < 0 && errno != EAGAIN && errno != EINTR) {
        (void)fail("cannot read the tunnel's device: %s", strerror(errno));
        _exit(1);
    }
}

bool tunnel_run(void)
{
    static struct tunnel t;
    static struct heap_care heap;
    struct host h;
    int fd = host_load(&h) ? nat_device_open() : -1;

    if (fd < 0) {
        return false;
    }
    kvs_alloc_exit_on_failure();
    if (!(h.is_server ? tunnel_server_open(&t, &h) : tunnel_worker_open(&t, &h))) {
        return false;
    }
    /* The loop comes later: since libuv 1.45 it would depend on io_uring, which is now denied. */
    confine_unprivileged("keelson-tunnel", CONFINE_CONNECTS);
    if (loop_new(&t.loop) != 0 || loop_ready_new(t.loop, fd, device_readable, &t, &t.device) != 0) {
        return fail("out of memory");
    }
    t.log = log_new(LOG_INFO, LOG_FORMAT_CONSOLE, NULL, NULL);
    if (t.start(&t)) {
        heap_care_start(&heap, t.loop);
        loop_run(t.loop);
    }
    return false;
}
