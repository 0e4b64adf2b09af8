#include "cluster/installed/network/nat_device.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if_tun.h>

#include "cluster/script/run.h"
#include "kube/object/meta/behind_nat.h"

#define DRIVER "/dev/net/tun"

static int driver_open(void)
{
    int fd;

    if (access(DRIVER, F_OK) != 0) {
        (void)run_quietly(ARGS("modprobe", "tun"), NULL);
    }
    fd = open(DRIVER, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        (void)fail("the tunnel for workers behind NAT needs " DRIVER ": %s; install the kernel's "
                   "module \"tun\", or give that device to this container",
                   strerror(errno));
    }
    return fd;
}

static int device_attach(unsigned long persists)
{
    struct ifreq request = {.ifr_name = NAT_DEVICE, .ifr_flags = IFF_TUN | IFF_NO_PI};
    int fd = driver_open();

    if (fd >= 0 &&
        (ioctl(fd, TUNSETIFF, &request) != 0 || ioctl(fd, TUNSETPERSIST, persists) != 0)) {
        (void)fail("cannot open the device " NAT_DEVICE ": %s", strerror(errno));
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool was_opened(int fd)
{
    return fd >= 0 && close(fd) == 0;
}

bool nat_device_check(void)
{
    return was_opened(driver_open());
}

int nat_device_open(void)
{
    return device_attach(1);
}

bool nat_device_remove(void)
{
    return if_nametoindex(NAT_DEVICE) == 0 || was_opened(device_attach(0));
}
