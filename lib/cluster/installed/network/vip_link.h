/* An extra address on an interface. Functions return 0 or an errno value. */
#ifndef KEELSON_HOST_VIP_LINK_H
#define KEELSON_HOST_VIP_LINK_H

/* The kernel removes the address after `lifetime_s`, unless this is called again. */
int vip_link_add(const char *interface, const char *address, unsigned lifetime_s);
int vip_link_remove(const char *interface, const char *address);
/* Sends a gratuitous ARP request or a neighbor advertisement, which updates others' caches. */
int vip_link_announce(const char *interface, const char *address);
/* Sends ARP probes (RFC 5227) or neighbor solicitations for 0.3 s. EADDRINUSE: another machine has
 * the address. */
int vip_link_probe(const char *interface, const char *address);

#endif
