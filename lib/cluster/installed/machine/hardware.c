#include "cluster/installed/machine/hardware.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cluster/installed/machine/address.h"
#include "cluster/script/files.h"

#define INTERFACES      "/sys/class/net"
#define ASSIGNED_RANDOM "1" /* NET_ADDR_RANDOM */

enum { MAC_BYTES_MAX = 32 };

static const char *read_word(const char *path)
{
    return text_of(text_valid(view_trim_space(view_str(text_of(files_read(path))))));
}

static const char *firmware_id(void)
{
    const char *uuid = read_word("/sys/class/dmi/id/product_uuid");

    return *uuid != '\0' ? uuid : read_word("/sys/firmware/devicetree/base/serial-number");
}

static bool ask_driver(const char *interface, void *question)
{
    struct ifreq request = {.ifr_data = question};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool ok;

    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", interface);
    ok = ioctl(fd, SIOCETHTOOL, &request) == 0;
    (void)close(fd);
    return ok;
}

static bool is_blank(const char *mac)
{
    return mac[strspn(mac, "0:")] == '\0';
}

/* Bonds and Wi-Fi change the address in use, so the built-in one is preferred. */
static const char *lasting_mac(const char *interface)
{
    struct ethtool_perm_addr *built_in = scratch_alloc(sizeof *built_in + MAC_BYTES_MAX);
    const char *mac = "";

    if (text_is(read_word(textf(INTERFACES "/%s/addr_assign_type", interface)), ASSIGNED_RANDOM)) {
        return "";
    }
    built_in->cmd = ETHTOOL_GPERMADDR;
    built_in->size = MAC_BYTES_MAX;
    if (ask_driver(interface, built_in)) {
        for (size_t i = 0; i < built_in->size; i++) {
            mac = textf("%s%s%02x", mac, i == 0 ? "" : ":", built_in->data[i]);
        }
    }
    return is_blank(mac) ? read_word(textf(INTERFACES "/%s/address", interface)) : mac;
}

/* A container's card is virtual. Unlike the links to pods, it has an address. */
static bool is_card(const char *interface)
{
    struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};

    return files_exists(textf(INTERFACES "/%s/device", interface)) ||
           (ask_driver(interface, &info) &&
            (text_is(info.driver, "veth") || text_is(info.driver, "macvlan")) &&
            !files_exists(textf(INTERFACES "/%s/master", interface)) &&
            (yyjson_mut_arr_size(address_candidates(interface, false)) > 0 ||
             yyjson_mut_arr_size(address_candidates(interface, true)) > 0));
}

yyjson_mut_val *hardware_describe(void)
{
    yyjson_mut_val *hardware = jsonf("{\"cards\":[]}");

    json_set_str(hardware, "firmware", firmware_id());
    json_set_str(hardware, "system", read_word("/etc/machine-id"));
    JSON_EACH(name, files_list(INTERFACES)) {
        const char *mac = lasting_mac(json_str(name, ""));

        if (!is_blank(mac) && is_card(json_str(name, ""))) {
            json_push(json_find(hardware, "cards"), mac);
        }
    }
    return hardware;
}

static bool differs(const char *earlier, const char *now)
{
    return *earlier != '\0' && *now != '\0' && strcasecmp(earlier, now) != 0;
}

const char *hardware_difference(yyjson_mut_val *earlier)
{
    yyjson_mut_val *cards = json_find(earlier, "cards");
    const char *firmware = json_str(earlier, "firmware");

    if (differs(firmware, firmware_id())) {
        return "the firmware reports another machine";
    }
    if (yyjson_mut_arr_size(cards) == 0) {
        return *firmware == '\0' &&
                       differs(json_str(earlier, "system"), read_word("/etc/machine-id"))
                   ? "/etc/machine-id has changed"
                   : NULL;
    }
    JSON_EACH(name, files_list(INTERFACES)) {
        if (json_has(cards, lasting_mac(json_str(name, "")))) {
            return NULL;
        }
    }
    return textf("the network card %s is missing", json_str(yyjson_mut_arr_get_first(cards), ""));
}
