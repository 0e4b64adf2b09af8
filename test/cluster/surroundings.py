"""The networks and firewalls that a test machine can be put into. README.md describes each."""
from collections.abc import Collection
from dataclasses import dataclass

PROXY = "http://192.168.83.1:3128"
FIREWALLS = "ufw,firewalld,libpam-systemd"


@dataclass(frozen=True)
class Surrounding:
    """The texts are shell scripts that get the variables of `variables`. All but `set_up` use the real machine's programs."""

    address: str = ""  # the variable with the address that the cluster should use, if that is not `lan`
    router: str = ""  # runs on the router at each boot
    machine: str = ""  # runs in the machine's network at each boot, after eth0 has got `lan` and the default route
    packages: str = ""
    set_up: str = ""  # runs on the machine after its first boot
    environment: tuple[str, ...] = ()  # of root's shell
    program: str = ""  # that the real machine must have


def variables(lan: str) -> dict[str, str]:
    """The file `boot` adds folder, bridge, link and gateway."""
    subnet, host = lan.split(".")[2:]
    return {"lan": lan, "six": f"2001:db8:{subnet}::{host}", "gateway6": f"2001:db8:{subnet}::1", "vpn": f"100.64.{subnet}.{host}",
            "private": f"172.20.{subnet}.{host}", "number": f"{subnet}{host}"}


ROUTER_6 = """
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
ip address replace $gateway6/64 dev $bridge nodad
ip address replace 2001:db8:83::1/64 dev client nodad
nsenter --net=$folder/../../client sh -ec 'ip address replace 2001:db8:83::2/64 dev eth0 nodad
    ip route replace default via 2001:db8:83::1'
"""
MACHINE_6 = "ip address add $six/64 dev eth0 nodad; ip route add default via $gateway6"
VPN_HUB = """
ip link add vpn mtu 1280 address 02:00:00:00:00:03 up type bridge 2>/dev/null && ip address add 100.64.0.1/16 dev vpn
ip link show vpn$number >/dev/null 2>&1 ||
    ip link add vpn$number mtu 1280 master vpn up type vxlan id $number remote $lan dstport 4789
"""
VPN_UP = """
ip link add vpn0 mtu 1280 type vxlan id $number remote ${lan%.*}.1 dstport 4789
echo 1 >/proc/sys/net/ipv4/conf/vpn0/arp_notify
ip address add $vpn/16 dev vpn0
ip link set vpn0 up
"""
VPN_DELAY_S = 8
NAT = """
ip link add nat address 02:00:00:00:00:04 up type bridge 2>/dev/null && ip address add 172.20.0.1/16 dev nat && nft 'table ip home {
    chain out { type nat hook postrouting priority 0; ip saddr 172.20.0.0/16 oif != nat snat to 192.168.84.1 random; }
    chain in { type filter hook forward priority 0; iif != nat oif nat ct state != { established, related } drop; }; }'
ip link set $link master nat
"""
FILTER = """
nft "table bridge provider { chain in { type filter hook prerouting priority 0
    iifname $link ip saddr != 192.168.0.0/16 drop; iifname $link ip daddr != 192.168.0.0/16 drop
    iifname $link ip6 saddr != { ::, fe80::/10, 2001:db8:80::/44 } drop; }; }"
"""
SECOND_CARD = """
ip route add 192.168.80.0/21 via $gateway
ip tuntap add wan0 mode tap
ip address add 10.0.2.15/24 dev wan0
ip link set wan0 up
ip route replace default via 10.0.2.2
"""
ONLY_BY_PROXY = """
nft "table ip office { chain through { type filter hook forward priority 0; ip saddr $lan oif client ct state new reject; }
    chain out { type filter hook output priority 0; ip daddr $lan ip protocol tcp ct state new reject; }; }"
"""
PROXY_CONFIG = 'Listen 192.168.83.1\nPort 3128\nTimeout 600\nMaxClients 100\nLogLevel Connect\nLogFile "%s/proxy.log"\n'

ALL = {
    "ufw": Surrounding(packages=FIREWALLS, set_up="ufw allow 22/tcp; ufw --force enable"),
    "firewalld": Surrounding(packages=FIREWALLS,
                             set_up="systemctl unmask firewalld; systemctl start firewalld; firewall-cmd --reload"),
    "address-filter": Surrounding(router=FILTER),
    "two-cards": Surrounding(machine=SECOND_CARD),
    "nat": Surrounding("private", NAT,
                       "ip -4 address flush eth0; ip address add $private/16 dev eth0; ip route add default via 172.20.0.1"),
    "vpn": Surrounding("vpn", VPN_HUB, VPN_UP),
    "late-vpn": Surrounding("vpn", VPN_HUB),
    "small-mtu": Surrounding(router="ip link set $link mtu 1300", machine="ip link set eth0 mtu 1300"),
    "no-gateway": Surrounding(machine="ip route delete default; ip route add 192.168.83.2 via $gateway"),
    "dual-stack": Surrounding("", ROUTER_6, MACHINE_6),
    "ipv6-only": Surrounding("six", ROUTER_6, f"ip -4 address flush eth0; {MACHINE_6}",
                             set_up="echo nameserver 2001:db8:83::1 >/etc/resolv.conf"),
    "http-proxy": Surrounding(router=ONLY_BY_PROXY, environment=(f"http_proxy={PROXY}", f"https_proxy={PROXY}"),
                              program="tinyproxy"),
}


def address(names: Collection[str], lan: str) -> str:
    return variables(lan)[next((ALL[name].address for name in names if ALL[name].address), "lan")]


def script(lan: str, *parts: str) -> str:
    return "\n".join([*(f"{name}={value}" for name, value in variables(lan).items()), *parts, ""])
