#include "kube/node/proxy/driver/iptables.h"

#include <stdio.h>
#include <string.h>

#include "base/must.h"
#include "base/view.h"
#include "base/program.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/words.h"

/* Another program may be changing rules: wait for it. */
#define LOCK_WAIT "-w", "5"

int iptables_restore(bool is_six, bool try, const char *script, struct kvs_error *error)
{
    const char *argv[] = {is_six ? "ip6tables-restore" : "iptables-restore", LOCK_WAIT, "--noflush",
                          try ? "--test" : NULL, NULL};

    return program_run(argv, view_str(script), NULL, error);
}

/* A table as iptables-save prints it. */
static int iptables_save(bool is_six, const char *table, struct buf *to, struct kvs_error *error)
{
    const char *const argv[] = {is_six ? "ip6tables-save" : "iptables-save", "-t", table, NULL};

    return program_run(argv, view_make("", 0), to, error);
}

int iptables_try(const struct proxy_mode *mode,
                 bool is_six,
                 const struct proxy_settings *settings,
                 struct kvs_error *error)
{
    static const struct proxy_found nothing = {0};
    BUF(text);
    int err;

    ipt_script(mode->chains, NULL, 0, is_six, settings, &nothing, &text);
    buf_append_u8(&text, '\0');
    err = iptables_restore(is_six, true, (const char *)text.data, error);
    if (err == 0) {
        err = iptables_save(is_six, "nat", &text, error);
    }
    return err;
}

/* --- existing rules --------------------------------------------------------------------------- */

/* Returns the chain of ":CHAIN - [0:0]" if it is a service's, and "TABLE CHAIN TARGET" for "-A
 * CHAIN ... -j TARGET" (a jump from a built-in chain to one of ours). Empty for any other line. */
static void
save_name(struct kvs_view line, const char *table, struct arena *arena, struct kvs_view *ret_name)
{
    const char *text = line.data;
    const char *target = memmem(text, line.len, "-j KUBE-", 8);
    char name[128];
    size_t len;

    *ret_name = view_make("", 0);
    if (text[0] == ':') {
        struct kvs_view chain = view_make(text + 1, strcspn(text + 1, " "));

        if (ipt_is_of_service(chain)) {
            *ret_name = arena_dup(arena, chain);
        }
        return;
    }
    if (!view_starts_with(line, "-A ") || view_starts_with(line, "-A KUBE-") || target == NULL) {
        return;
    }
    len = line.len - (size_t)(target + 3 - text);
    (void)snprintf(name, sizeof name, "%s %.*s %.*s", table, (int)strcspn(text + 3, " "), text + 3,
                   (int)len, target + 3);
    *ret_name = arena_dup(arena, view_str(name));
}

static void found_add(struct proxy_found *found,
                      struct kvs_view text,
                      const char *table,
                      struct kvs_view *names,
                      struct arena *arena)
{
    struct kvs_view line;

    while (words_line(&text, &line)) {
        save_name(line, table, arena, &names[found->n]);
        found->n += names[found->n].len > 0;
    }
}

static size_t count_lines(const struct buf *text)
{
    size_t n = 0;

    for (size_t i = 0; i < text->len; i++) {
        n += text->data[i] == '\n';
    }
    return n;
}

int iptables_find(bool is_six, struct arena *arena, struct proxy_found *ret_found)
{
    static const char *const tables[] = {"filter", "nat"};
    struct buf texts[ARRAY_LEN(tables)];
    struct kvs_view *names;
    struct kvs_error error;
    size_t n = 1;
    int err = 0;

    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        buf_init(&texts[i]);
        err = err == 0 ? iptables_save(is_six, tables[i], &texts[i], &error) : err;
        n += count_lines(&texts[i]);
    }
    names = arena_calloc(arena, n, sizeof *names);
    *ret_found = (struct proxy_found){.names = names};
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        if (err == 0) {
            found_add(ret_found, buf_view(&texts[i]), tables[i], names, arena);
        }
        buf_fini(&texts[i]);
    }
    return err;
}

static bool chain_has(bool is_six, const char *table, const char *chain, const char *what)
{
    const char *const argv[] = {
        is_six ? "ip6tables" : "iptables", LOCK_WAIT, "-t", table, "-S", chain, NULL};
    struct kvs_error error;
    BUF(text);

    return program_run(argv, view_make("", 0), &text, &error) == 0 &&
           memmem(text.data, text.len, what, strlen(what)) != NULL;
}

bool iptables_has(bool is_six, const char *chain, const char *what)
{
    return chain_has(is_six, "nat", chain, what);
}

bool iptables_has_filter(bool is_six)
{
    return chain_has(is_six, "filter", "INPUT", "-j KUBE-PROXY-FIREWALL");
}

/* --- cleanup ---------------------------------------------------------------------------------- */

/* What a cleanup leaves in place. */
struct kept {
    unsigned mode;
    bool firewall; /* KUBE-FIREWALL, which a kubelet may share */
};

/* Other programs' chains with similar names are kept too. */
static bool chain_goes(const char *table, struct kvs_view chain, struct kept now)
{
    return ipt_has_chain(IPT_IPTABLES | IPT_USERSPACE | IPT_IPVS, table, chain) &&
           !ipt_has_chain(now.mode, table, chain) &&
           !(now.firewall && view_equal_str(chain, "KUBE-FIREWALL"));
}

static bool table_says(bool is_six, const char *table, const char *what)
{
    struct kvs_error error;
    BUF(saved);

    return iptables_save(is_six, table, &saved, &error) == 0 && saved.len > 0 &&
           memmem(saved.data, saved.len, what, strlen(what)) != NULL;
}

/* True for the lines of a listing that an empty table of iptables has. */
static bool line_is_default(struct kvs_view line)
{
    static const char *const lines[] = {"chain INPUT {",
                                        "chain FORWARD {",
                                        "chain OUTPUT {",
                                        "chain PREROUTING {",
                                        "chain POSTROUTING {",
                                        "}",
                                        ""};
    bool is_default = view_starts_with(line, "table ") ||
                      (view_starts_with(line, "type ") && view_ends_with(line, "policy accept;"));

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        is_default = is_default || view_equal_str(line, lines[i]);
    }
    return is_default;
}

/* iptables-nft created the table and its built-in chains for our rules, and never removes them. */
static void remove_if_empty(bool is_six, const char *table)
{
    const char *family = is_six ? "ip6" : "ip";
    struct kvs_error error;
    struct kvs_view text;
    struct kvs_view line;
    BUF(listing);
    char command[64];
    bool is_empty;

    (void)snprintf(command, sizeof command, "list table %s %s", family, table);
    is_empty = !table_says(is_six, table, "\n-A ") &&
               nft_run(is_six, false, command, &listing, &error) == 0;
    text = buf_view(&listing);
    while (is_empty && words_line(&text, &line)) {
        is_empty = line_is_default(view_trim_space(line));
    }
    (void)snprintf(command, sizeof command, "delete table %s %s", family, table);
    (void)(is_empty && nft_run(is_six, false, command, NULL, &error) == 0);
}

/* Appends commands that remove a table's chains and the jumps to them. False: there are none. */
static bool clean_script(struct kvs_view saved, const char *table, struct kept now, struct buf *to)
{
    struct kvs_view line;
    BUF(last);
    bool has_any;

    while (words_line(&saved, &line)) {
        const char *text = line.data;
        const char *target = memmem(text, line.len, "-j KUBE-", 8);
        int len = (int)strcspn(text + 1, " \n");

        if (text[0] == ':' && chain_goes(table, view_make(text + 1, (size_t)len), now)) {
            buf_printf(to, ":%.*s - [0:0]\n", len, text + 1);
            buf_printf(&last, "-X %.*s\n", len, text + 1);
        } else if (view_starts_with(line, "-A ") && !view_starts_with(line, "-A KUBE-") &&
                   target != NULL &&
                   chain_goes(table, view_make(target + 3, line.len - (size_t)(target + 3 - text)),
                              now)) {
            buf_printf(to, "-D %.*s\n", (int)line.len - 3, text + 3);
        }
    }
    has_any = last.len > 0;
    buf_append_view(to, buf_view(&last));
    return has_any;
}

static void clean_table(bool is_six, const char *table, struct kept now)
{
    struct kvs_error error;
    BUF(saved);
    BUF(script);

    buf_printf(&script, "*%s\n", table);
    if (iptables_save(is_six, table, &saved, &error) == 0 &&
        clean_script(buf_view(&saved), table, now, &script)) {
        buf_append_str(&script, "COMMIT\n");
        buf_append_u8(&script, '\0');
        if (iptables_restore(is_six, false, (const char *)script.data, &error) == 0) {
            remove_if_empty(is_six, table);
        }
    }
}

void iptables_clean(unsigned now, bool is_final)
{
    const struct kept kept = {now,
                              !is_final || (table_says(false, "filter", ":KUBE-FIREWALL ") &&
                                            table_says(false, "mangle", ":KUBE-IPTABLES-HINT "))};

    for (int six = 0; six < 2; six++) {
        clean_table(six != 0, "nat", kept);
        clean_table(six != 0, "filter", kept);
    }
}
