/* Shared by the files that parse a Corefile's plugins. Errors have a message with file and line. */
#ifndef KUBE_DNS_CONFIG_INT_H
#define KUBE_DNS_CONFIG_INT_H

#include "kube/node/dns/config.h"

struct config_reader {
    const struct corefile_source *source;
    struct dns_config *config;
    struct arena *arena;
    struct kvs_error *error;
    uint16_t port;
};

typedef int (*config_plugin_fn)(struct config_reader *r,
                                struct dns_block *b,
                                const struct corefile_plugin *p);

int config_kubernetes(struct config_reader *r,
                      struct dns_block *b,
                      const struct corefile_plugin *p);
int config_forward(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_cache(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_hosts(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_rewrite(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_log(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_acl(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);
int config_template(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p);

/* --- words ------------------------------------------------------------------------------------ */

/* Checks that the line has `least` to `most` arguments. */
int config_count(struct config_reader *r,
                 const struct corefile_line *line,
                 size_t least,
                 size_t most);
/* Checks that the plugin has no property lines. */
int config_no_lines(struct config_reader *r, const struct corefile_plugin *p);
/* Reports the line's first word as an unknown property. */
int config_unknown(struct config_reader *r,
                   const struct corefile_plugin *p,
                   const struct corefile_line *line);
bool config_is(const struct corefile_line *line, const char *word);

int config_number(struct config_reader *r,
                  const struct corefile_word *w,
                  uint64_t least,
                  uint64_t most,
                  uint64_t *ret_number);
int config_u32(struct config_reader *r,
               const struct corefile_word *w,
               uint32_t least,
               uint32_t most,
               uint32_t *ret_number);
/* "5s"; a bare number means seconds. */
int config_ms(struct config_reader *r, const struct corefile_word *w, uint32_t *ret_ms);

/* "host:port" or ":port"; `port` is the default. */
int config_place(struct config_reader *r,
                 const struct corefile_word *w,
                 uint16_t port,
                 struct dns_place *ret_place);

/* Parses zones: names, or address ranges, which stand for their reverse zones. */
int config_zones(struct config_reader *r,
                 const struct corefile_word *words,
                 size_t n,
                 struct dns_zones *ret_zones);
int config_name(struct config_reader *r, const struct corefile_word *w, struct dns_name *ret_name);

/* Freed with the configuration. */
int config_pattern(struct config_reader *r,
                   const struct corefile_word *w,
                   const struct dns_pattern **ret_pattern);

int config_fallthrough(struct config_reader *r,
                       const struct corefile_line *line,
                       struct dns_fallthrough *ret_fallthrough);

/* As corefile_add, but returns the list. */
void *config_add(struct config_reader *r, const void *list, size_t *n, size_t size);

#endif
