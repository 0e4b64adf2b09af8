/* DNS messages (RFC 1035), as far as a server needs them: parses a query, writes a response record
 * by record into the caller's buffer, and iterates over the records of an upstream response.
 * Nothing allocates. */
#ifndef KUBE_DNS_MESSAGE_H
#define KUBE_DNS_MESSAGE_H

#include "base/rand.h"
#include "kube/node/dns/name.h"

enum {
    DNS_HEADER_BYTES = 12,
    DNS_UDP_BYTES = 512,      /* limit for clients without EDNS */
    DNS_UDP_BYTES_MAX = 4096, /* that this server puts into a datagram */
    DNS_MESSAGE_MAX = 65535,  /* over TCP */
    DNS_EDNS_BYTES = 11,      /* of an OPT record without options */
    DNS_CLASS_IN = 1,
    DNS_CLASS_ANY = 255,
};

enum dns_type {
    DNS_TYPE_A = 1,
    DNS_TYPE_NS = 2,
    DNS_TYPE_CNAME = 5,
    DNS_TYPE_SOA = 6,
    DNS_TYPE_PTR = 12,
    DNS_TYPE_HINFO = 13,
    DNS_TYPE_MX = 15,
    DNS_TYPE_TXT = 16,
    DNS_TYPE_AAAA = 28,
    DNS_TYPE_SRV = 33,
    DNS_TYPE_DNAME = 39,
    DNS_TYPE_OPT = 41,
    DNS_TYPE_IXFR = 251,
    DNS_TYPE_AXFR = 252,
    DNS_TYPE_ANY = 255,
};

enum dns_rcode {
    DNS_OK = 0,
    DNS_FORMAT_ERROR = 1,
    DNS_SERVER_FAILURE = 2,
    DNS_NAME_ERROR = 3,
    DNS_NOT_IMPLEMENTED = 4,
    DNS_REFUSED = 5,
    DNS_BAD_VERSION = 16,
};

/* Names for metrics and logs: "NXDOMAIN", "A". `text` is used for codes without a name. */
enum { DNS_WORD_MAX = 16 };
const char *dns_rcode_word(unsigned rcode, char text[DNS_WORD_MAX]);
const char *dns_type_word(unsigned type, char text[DNS_WORD_MAX]);
/* The type of that name, in any case, or TYPE123; 0 if there is none. */
unsigned dns_type_parse(struct kvs_view word);

enum dns_flag {
    DNS_FLAG_RESPONSE = 0x8000,
    DNS_FLAG_OPCODE = 0x7800,
    DNS_FLAG_AUTHORITY = 0x0400,
    DNS_FLAG_TRUNCATED = 0x0200,
    DNS_FLAG_RECURSION_WANTED = 0x0100,
    DNS_FLAG_RECURSION = 0x0080,
    DNS_FLAG_AUTHENTIC = 0x0020,
    DNS_FLAG_UNCHECKED = 0x0010, /* checking disabled */
    DNS_FLAG_RCODE = 0x000f,
};

static inline uint16_t dns_get16(const uint8_t *from)
{
    return (uint16_t)(from[0] << 8 | from[1]);
}

static inline void dns_put16(uint8_t *to, unsigned value)
{
    to[0] = (uint8_t)(value >> 8);
    to[1] = (uint8_t)value;
}

static inline uint32_t dns_get32(const uint8_t *from)
{
    return (uint32_t)dns_get16(from) << 16 | dns_get16(from + 2);
}

static inline void dns_put32(uint8_t *to, uint32_t value)
{
    dns_put16(to, value >> 16);
    dns_put16(to + 2, value & 0xffff);
}

/* --- reading ---------------------------------------------------------------------------------- */

struct dns_query {
    uint16_t id;
    uint16_t flags;
    uint16_t type;
    uint16_t class;
    struct dns_name name;     /* in lower case */
    struct kvs_view question; /* name, type and class as received; borrowed; empty if unreadable */
    bool is_other;            /* name or type are no longer those of `question` */
    bool has_edns;
    bool wants_dnssec;
    uint8_t edns_version;
    uint16_t udp_bytes; /* the client's maximum datagram size */
};

/* Borrows `message`. Returns 0, or the error rcode (enum dns_rcode); -1: it is not a query and gets
 * no response. */
int dns_query_read(struct kvs_view message, struct dns_query *ret_query);

/* Reads the name at `at`, which may be compressed. Returns the offset after it, 0 if it is
 * malformed. */
size_t dns_name_read(struct kvs_view message, size_t at, struct dns_name *ret_name);
/* The same, preserving case. */
size_t dns_name_read_as_is(struct kvs_view message, size_t at, struct dns_name *ret_name);

enum dns_section { DNS_ANSWER, DNS_AUTHORITY, DNS_ADDITIONAL, DNS_SECTION_COUNT };

struct dns_record {
    enum dns_section section;
    struct dns_name name;
    uint16_t type;
    uint16_t class;
    uint32_t ttl;
    size_t at;    /* of its name */
    size_t fixed; /* of type, class, ttl and length */
    size_t data;
    size_t end;
};

/* Walks the records of a message. */
struct dns_walk {
    struct kvs_view message;
    size_t at;
    unsigned left[DNS_SECTION_COUNT];
};

/* False if the header or a question is malformed. */
bool dns_walk_begin(struct dns_walk *w, struct kvs_view message);
/* 1, 0 at the end, -1 if what follows is malformed. */
int dns_walk_next(struct dns_walk *w, struct dns_record *ret_record);

/* --- writing ---------------------------------------------------------------------------------- */

enum { DNS_KNOWN_MAX = 48 };

/* If a record does not fit, it and all later ones are dropped and the message is truncated. */
struct dns_writer {
    uint8_t *data;
    size_t len;
    size_t capacity;
    uint16_t flags; /* without the rcode */
    unsigned rcode;
    uint16_t counts[DNS_SECTION_COUNT];
    uint16_t known[DNS_KNOWN_MAX]; /* offsets of names, for compression */
    unsigned n_known;
    struct dns_name owner; /* default owner; len 0: the question's name */
    bool is_full;
    bool overflow; /* of the record that is being written */
    bool has_edns;
    bool wants_dnssec;
    uint16_t udp_bytes;
};

/* Begins the response to `q` in the `size` bytes of `data` (at least DNS_UDP_BYTES), with the
 * question as received. */
void dns_write_begin(struct dns_writer *w, uint8_t *data, size_t size, const struct dns_query *q);
/* Header and OPT. Returns the length of the message. */
size_t dns_write_end(struct dns_writer *w);

/* Records. `owner` NULL: the writer's. */
void dns_write_address(struct dns_writer *w,
                       enum dns_section section,
                       const struct dns_name *owner,
                       uint32_t ttl,
                       const uint8_t ip[KUBE_IP_BYTES]); /* IPv4 as ::ffff:a.b.c.d */
/* NS, CNAME, PTR. */
void dns_write_target(struct dns_writer *w,
                      enum dns_section section,
                      const struct dns_name *owner,
                      enum dns_type type,
                      uint32_t ttl,
                      const struct dns_name *target);
void dns_write_srv(struct dns_writer *w,
                   uint32_t ttl,
                   unsigned weight,
                   unsigned port,
                   const struct dns_name *target);
/* At most 255 bytes. */
void dns_write_txt(struct dns_writer *w, uint32_t ttl, struct kvs_view text);

/* Uses the same fixed timers as CoreDNS. */
void dns_write_soa(struct dns_writer *w,
                   enum dns_section section,
                   const struct dns_name *zone,
                   uint32_t ttl,
                   uint32_t serial);

/* Copies the records, rcode and flags of an upstream response for the name `asked`. `ttl` replaces
 * the records' TTLs unless it is DNS_TTL_KEEP. */
#define DNS_TTL_KEEP UINT32_MAX
void dns_write_answer(struct dns_writer *w,
                      struct kvs_view message,
                      const struct dns_name *asked,
                      uint32_t ttl);

/* Shuffles adjacent address records. */
void dns_write_shuffle(struct dns_writer *w, struct rng *rng);

/* Clamps the TTLs of all records. */
void dns_write_limit_ttl(struct dns_writer *w, uint32_t least, uint32_t most);

/* True for ::ffff:a.b.c.d. */
static inline bool dns_ip_is_four(const uint8_t ip[KUBE_IP_BYTES])
{
    static const uint8_t four[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

    return memcmp(ip, four, sizeof four) == 0;
}

#endif
