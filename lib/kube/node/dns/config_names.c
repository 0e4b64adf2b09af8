/* Parses the `hosts`, `rewrite`, `log` and `acl` plugins. */
#include <string.h>

#include "kube/node/dns/config_int.h"

enum { HOSTS_TTL_S = 3600, HOSTS_RELOAD_MS = 5000, TTL_MAX_S = 65535 };

static const char hosts_file[] = "/etc/hosts";
static const char log_common[] = "{remote}:{port} - {>id} \"{type} {class} {name} {proto} {size} "
                                 "{>do} {>bufsize}\" {rcode} {>rflags} {rsize} {duration}";
static const char log_combined[] = "{remote}:{port} - {>id} \"{type} {class} {name} {proto} {size} "
                                   "{>do} {>bufsize}\" {rcode} {>rflags} {rsize} {duration}";

/* --- hosts ------------------------------------------------------------------------------------ */

/* Appends an inline entry as a line of a hosts file. */
static void hosts_inline(const struct corefile_line *line, struct buf *to)
{
    for (size_t i = 0; i < line->n_words; i++) {
        buf_printf(to, "%s%s", i > 0 ? " " : "", line->words[i].text);
    }
    buf_append_u8(to, '\n');
}

static int hosts_line(struct config_reader *r,
                      const struct corefile_plugin *p,
                      const struct corefile_line *line,
                      struct dns_hosts_options *h,
                      struct buf *lines)
{
    struct kube_ip ip;
    int err;

    if (kube_ip_parse(view_str(line->words[0].text), &ip)) {
        hosts_inline(line, lines);
        return config_count(r, line, 1, SIZE_MAX - 1);
    }
    if (config_is(line, "fallthrough")) {
        return config_fallthrough(r, line, &h->fallthrough);
    }
    if (config_is(line, "no_reverse")) {
        h->no_reverse = true;
        return config_count(r, line, 0, 0);
    }
    if (!config_is(line, "ttl") && !config_is(line, "reload")) {
        return config_unknown(r, p, line);
    }
    err = config_count(r, line, 1, 1);
    if (err != 0) {
        return err;
    }
    return config_is(line, "ttl") ? config_u32(r, &line->words[1], 1, TTL_MAX_S, &h->ttl)
                                  : config_ms(r, &line->words[1], &h->reload_ms);
}

int config_hosts(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_hosts_options *h = &b->hosts;
    BUF(lines);
    int err = 0;

    *h = (struct dns_hosts_options){.is_on = true,
                                    .file = hosts_file,
                                    .zones = b->zones,
                                    .ttl = HOSTS_TTL_S,
                                    .reload_ms = HOSTS_RELOAD_MS};
    h->file = p->head.n_words > 1 ? p->head.words[1].text : h->file;
    if (p->head.n_words > 2) {
        err = config_zones(r, p->head.words + 2, p->head.n_words - 2, &h->zones);
    }
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = hosts_line(r, p, &p->lines[i], h, &lines);
    }
    h->lines = arena_strndup(r->arena, lines.len > 0 ? (const char *)lines.data : "", lines.len);
    return err;
}

/* --- rewrite ---------------------------------------------------------------------------------- */

static int rewrite_how(struct config_reader *r,
                       const struct corefile_word *w,
                       size_t n,
                       struct dns_rewrite *rule,
                       size_t *ret_used)
{
    static const char *const hows[] = {"exact", "prefix", "suffix", "substring", "regex"};

    *ret_used = 0;
    for (size_t i = 0; i < ARRAY_LEN(hows) && n > 2; i++) {
        if (strcmp(w->text, hows[i]) == 0) {
            rule->how = (enum dns_rewrite_how)i;
            *ret_used = 1;
        }
    }
    return rule->how == DNS_REWRITE_REGEX ? config_pattern(r, w + 1, &rule->pattern) : 0;
}

/* "answer auto", "answer name FROM TO": no effect, as responses always use the original name. */
static int rewrite_answer(struct config_reader *r, const struct corefile_word *w, size_t n)
{
    bool is_auto = n == 2 && strcmp(w[1].text, "auto") == 0;
    bool is_name = n == 4 && strcmp(w[1].text, "name") == 0;

    return strcmp(w->text, "answer") == 0 && (is_auto || is_name)
               ? 0
               : corefile_fail(r->error, w,
                               "rewrite: expected 'answer auto' or 'answer name FROM TO' at '%s'",
                               w->text);
}

/* "name [HOW] FROM TO [answer ...]" */
static int rewrite_name(struct config_reader *r,
                        const struct corefile_word *w,
                        size_t n,
                        struct dns_rewrite *rule)
{
    size_t used;
    int err = rewrite_how(r, w, n, rule, &used);

    if (err != 0) {
        return err;
    }
    if (n < used + 2) {
        return corefile_fail(r->error, w, "rewrite name takes two names");
    }
    rule->from = w[used].text;
    rule->to = w[used + 1].text;
    return n == used + 2 ? 0 : rewrite_answer(r, w + used + 2, n - used - 2);
}

static int rewrite_type(struct config_reader *r,
                        const struct corefile_word *w,
                        size_t n,
                        struct dns_rewrite *rule)
{
    for (size_t i = 0; i < n && i < 2; i++) {
        if (dns_type_parse(view_str(w[i].text)) == 0) {
            return corefile_fail(r->error, &w[i], "unknown type '%s'", w[i].text);
        }
    }
    if (n != 2) {
        return corefile_fail(r->error, w, "rewrite type takes two types");
    }
    rule->type_from = dns_type_parse(view_str(w[0].text));
    rule->type_to = dns_type_parse(view_str(w[1].text));
    return 0;
}

/* "ttl [HOW] NAME SECONDS", "LEAST-MOST", "LEAST-", "-MOST" */
static int rewrite_ttl(struct config_reader *r,
                       const struct corefile_word *w,
                       size_t n,
                       struct dns_rewrite *rule)
{
    struct corefile_word part;
    char text[32];
    size_t used;
    char *dash;
    int err = rewrite_how(r, w, n, rule, &used);

    if (err != 0) {
        return err;
    }
    if (n != used + 2 || strlen(w[used + 1].text) >= sizeof text) {
        return corefile_fail(r->error, w, "rewrite ttl takes a name and seconds");
    }
    rule->from = w[used].text;
    part = w[used + 1];
    memcpy(text, part.text, strlen(part.text) + 1);
    part.text = text;
    dash = strchr(text, '-');
    rule->ttl_max = INT32_MAX;
    if (dash == NULL) {
        err = config_u32(r, &part, 0, INT32_MAX, &rule->ttl_min);
        rule->ttl_max = rule->ttl_min;
        return err;
    }
    *dash = '\0';
    if (dash != text) {
        err = config_u32(r, &part, 0, INT32_MAX, &rule->ttl_min);
    }
    if (err == 0 && dash[1] != '\0') {
        part.text = dash + 1;
        err = config_u32(r, &part, rule->ttl_min, INT32_MAX, &rule->ttl_max);
    }
    return err;
}

static int
rewrite_words(struct config_reader *r, struct dns_block *b, const struct corefile_word *w, size_t n)
{
    struct dns_rewrite *all = config_add(r, b->rewrites, &b->n_rewrites, sizeof *all);
    struct dns_rewrite *rule;

    b->rewrites = all;
    rule = &all[b->n_rewrites - 1];
    if (n > 1 && (strcmp(w->text, "stop") == 0 || strcmp(w->text, "continue") == 0)) {
        rule->goes_on = strcmp(w->text, "continue") == 0;
        w++;
        n--;
    }
    if (n > 1 && strcmp(w->text, "name") == 0) {
        rule->field = DNS_REWRITE_NAME;
        return rewrite_name(r, w + 1, n - 1, rule);
    }
    if (n > 1 && strcmp(w->text, "type") == 0) {
        rule->field = DNS_REWRITE_TYPE;
        return rewrite_type(r, w + 1, n - 1, rule);
    }
    if (n > 1 && strcmp(w->text, "ttl") == 0) {
        rule->field = DNS_REWRITE_TTL;
        return rewrite_ttl(r, w + 1, n - 1, rule);
    }
    return corefile_fail(r->error, w, "rewrite supports name, type and ttl, not '%s'", w->text);
}

/* One rule in the line, or one in each line of a block: "name regex FROM TO". */
int config_rewrite(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct corefile_word words[16];
    size_t n_head = p->head.n_words - 1;
    int err = 0;

    if (p->n_lines == 0) {
        err = config_count(r, &p->head, 2, SIZE_MAX - 1);
        return err != 0 ? err : rewrite_words(r, b, p->head.words + 1, n_head);
    }
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        const struct corefile_line *line = &p->lines[i];

        if (i > 0 && config_is(line, "answer")) {
            err = rewrite_answer(r, line->words, line->n_words);
            continue;
        }
        if (n_head + line->n_words > ARRAY_LEN(words)) {
            return corefile_fail(r->error, &line->words[0], "rewrite: too many arguments");
        }
        if (n_head > 0) {
            memcpy(words, p->head.words + 1, n_head * sizeof *words);
        }
        memcpy(words + n_head, line->words, line->n_words * sizeof *words);
        err = rewrite_words(r, b, words, n_head + line->n_words);
    }
    return err;
}

/* --- log -------------------------------------------------------------------------------------- */

static int log_classes(struct config_reader *r, const struct corefile_line *line, unsigned *classes)
{
    static const struct {
        const char *name;
        unsigned class;
    } names[] = {{"success", DNS_LOG_SUCCESS},
                 {"denial", DNS_LOG_DENIAL},
                 {"error", DNS_LOG_ERROR},
                 {"all", DNS_LOG_ALL}};
    int err = config_count(r, line, 1, SIZE_MAX - 1);

    *classes = 0;
    for (size_t i = 1; i < line->n_words && err == 0; i++) {
        unsigned before = *classes;

        for (size_t j = 0; j < ARRAY_LEN(names); j++) {
            *classes |= strcmp(line->words[i].text, names[j].name) == 0 ? names[j].class : 0;
        }
        if (*classes == before && before != DNS_LOG_ALL) {
            err =
                corefile_fail(r->error, &line->words[i], "unknown class '%s'", line->words[i].text);
        }
    }
    return err;
}

/* "log [NAMES...] [FORMAT]" */
int config_log(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    size_t n = p->head.n_words - 1;
    const char *format = log_common;
    unsigned classes = DNS_LOG_ALL;
    struct dns_zones zones;
    int err = 0;

    if (n > 0 && strchr(p->head.words[n].text, '{') != NULL) {
        const char *last = p->head.words[n--].text;

        format = strcmp(last, "{common}") == 0     ? log_common
                 : strcmp(last, "{combined}") == 0 ? log_combined
                                                   : last;
    }
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = config_is(&p->lines[i], "class") ? log_classes(r, &p->lines[i], &classes)
                                               : config_unknown(r, p, &p->lines[i]);
    }
    if (err == 0) {
        err = config_zones(r, p->head.words + 1, n, &zones);
    }
    for (size_t i = 0; err == 0 && i < (n > 0 ? zones.n : 1); i++) {
        struct dns_log_rule *logs = config_add(r, b->logs, &b->n_logs, sizeof *logs);

        b->logs = logs;
        logs += b->n_logs - 1;
        *logs = (struct dns_log_rule){.format = format, .classes = classes};
        if (n > 0) {
            logs->zone = zones.names[i];
        } else {
            dns_name_root(&logs->zone);
        }
    }
    return err;
}

/* --- acl -------------------------------------------------------------------------------------- */

static int
acl_add_type(struct config_reader *r, struct dns_acl_rule *rule, const struct corefile_word *w)
{
    unsigned type = dns_type_parse(view_str(w->text));
    uint16_t *types;

    if (strcmp(w->text, "*") == 0) {
        return 0;
    }
    if (type == 0) {
        return corefile_fail(r->error, w, "unknown type '%s'", w->text);
    }
    types = config_add(r, rule->types, &rule->n_types, sizeof *types);
    types[rule->n_types - 1] = (uint16_t)type;
    rule->types = types;
    return 0;
}

static int
acl_add_net(struct config_reader *r, struct dns_acl_rule *rule, const struct corefile_word *w)
{
    struct kube_ip_range range;
    struct kube_ip_range *nets;

    if (strcmp(w->text, "*") == 0) {
        return 0;
    }
    if (!kube_ip_range_parse(view_str(w->text), &range)) {
        if (!kube_ip_parse(view_str(w->text), &range.ip)) {
            return corefile_fail(r->error, w, "'%s' is not an address or address range", w->text);
        }
        range.bits = range.ip.is_four ? 32 : 128;
    }
    nets = config_add(r, rule->nets, &rule->n_nets, sizeof *nets);
    nets[rule->n_nets - 1] = range;
    rule->nets = nets;
    return 0;
}

/* "ACTION [type TYPE...] [net ADDRESS...]" */
static int acl_line(struct config_reader *r,
                    const struct corefile_plugin *p,
                    const struct corefile_line *line,
                    struct dns_acl_rule *rule)
{
    static const char *const actions[] = {"allow", "block", "filter", "drop"};
    enum { NOTHING, TYPES, NETS } part = NOTHING;
    size_t action = 0;
    int err = 0;

    while (action < ARRAY_LEN(actions) && !config_is(line, actions[action])) {
        action++;
    }
    if (action == ARRAY_LEN(actions)) {
        return config_unknown(r, p, line);
    }
    rule->action = (enum dns_acl_action)action;
    for (size_t i = 1; i < line->n_words && err == 0; i++) {
        const struct corefile_word *w = &line->words[i];

        if (strcmp(w->text, "type") == 0) {
            part = TYPES;
        } else if (strcmp(w->text, "net") == 0) {
            part = NETS;
        } else if (part == NOTHING) {
            err = corefile_fail(r->error, w, "expected 'type' or 'net' before '%s'", w->text);
        } else {
            err = part == TYPES ? acl_add_type(r, rule, w) : acl_add_net(r, rule, w);
        }
    }
    return err;
}

int config_acl(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_zones zones = b->zones;
    int err =
        p->head.n_words > 1 ? config_zones(r, p->head.words + 1, p->head.n_words - 1, &zones) : 0;

    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        struct dns_acl_rule *acls = config_add(r, b->acls, &b->n_acls, sizeof *acls);

        b->acls = acls;
        acls[b->n_acls - 1].zones = zones;
        err = acl_line(r, p, &p->lines[i], &acls[b->n_acls - 1]);
    }
    return err;
}
