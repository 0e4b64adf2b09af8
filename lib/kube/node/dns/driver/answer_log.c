#include "kube/node/dns/driver/answer_log.h"

#include <stdio.h>
#include <string.h>

static const struct {
    unsigned flag;
    const char *word;
} log_flags[] = {
    {DNS_FLAG_RESPONSE, "qr"},         {DNS_FLAG_AUTHORITY, "aa"}, {DNS_FLAG_TRUNCATED, "tc"},
    {DNS_FLAG_RECURSION_WANTED, "rd"}, {DNS_FLAG_RECURSION, "ra"}, {DNS_FLAG_AUTHENTIC, "ad"},
    {DNS_FLAG_UNCHECKED, "cd"},
};

static unsigned facts_flags(const struct answer_facts *f)
{
    return dns_get16(f->writer->data + 2);
}

static unsigned facts_type(const struct answer_facts *f)
{
    return dns_get16((const uint8_t *)f->question.data + f->question.len - 4);
}

static void write_flags(const struct answer_facts *f, struct buf *to)
{
    bool is_first = true;

    for (size_t i = 0; i < ARRAY_LEN(log_flags); i++) {
        if ((facts_flags(f) & log_flags[i].flag) != 0) {
            buf_printf(to, "%s%s", is_first ? "" : ",", log_flags[i].word);
            is_first = false;
        }
    }
}

static void write_client(const struct answer_facts *f, struct buf *to)
{
    char text[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(f->client, text);
    buf_printf(to, f->client->is_four ? "%s" : "[%s]", text);
}

static void write_name(const struct answer_facts *f, struct buf *to)
{
    char text[DNS_NAME_TEXT_MAX];
    struct dns_name name = {.len = (uint8_t)(f->question.len - 4)};

    memcpy(name.wire, f->question.data, name.len);
    buf_append_str(to, dns_name_print(&name, text));
}

static void write_class(struct buf *to)
{
    buf_append_str(to, "IN"); /* others are refused */
}

/* The value of "{word}"; false if there is none of that name. */
static bool write_value(const struct answer_facts *f, struct kvs_view word, struct buf *to)
{
    char text[DNS_WORD_MAX];

    if (view_equal_str(word, "remote")) {
        write_client(f, to);
    } else if (view_equal_str(word, "port")) {
        buf_printf(to, "%u", f->client_port);
    } else if (view_equal_str(word, ">id")) {
        buf_printf(to, "%u", dns_get16(f->writer->data));
    } else if (view_equal_str(word, "type")) {
        buf_append_str(to, dns_type_word(facts_type(f), text));
    } else if (view_equal_str(word, "class")) {
        write_class(to);
    } else if (view_equal_str(word, "name")) {
        write_name(f, to);
    } else if (view_equal_str(word, "proto")) {
        buf_append_str(to, f->tcp ? "tcp" : "udp");
    } else if (view_equal_str(word, "size")) {
        buf_printf(to, "%zu", f->question_bytes);
    } else if (view_equal_str(word, ">do")) {
        buf_append_str(to, f->writer->wants_dnssec ? "true" : "false");
    } else if (view_equal_str(word, ">bufsize")) {
        buf_printf(to, "%u", f->tcp ? (unsigned)DNS_MESSAGE_MAX : f->writer->udp_bytes);
    } else if (view_equal_str(word, "rcode")) {
        buf_append_str(to, dns_rcode_word(f->writer->rcode, text));
    } else if (view_equal_str(word, ">rflags")) {
        write_flags(f, to);
    } else if (view_equal_str(word, "rsize")) {
        buf_printf(to, "%zu", f->answer_bytes);
    } else if (view_equal_str(word, "duration")) {
        buf_printf(to, "%.9fs", (double)f->ns / 1e9);
    } else {
        return false;
    }
    return true;
}

static unsigned facts_class(const struct answer_facts *f)
{
    const struct dns_writer *w = f->writer;

    if (w->rcode == DNS_OK && w->counts[DNS_ANSWER] > 0) {
        return DNS_LOG_SUCCESS;
    }
    return w->rcode == DNS_OK || w->rcode == DNS_NAME_ERROR ? DNS_LOG_DENIAL : DNS_LOG_ERROR;
}

static void write_line(const char *format, const struct answer_facts *f, struct buf *to)
{
    buf_append_str(to, "[INFO] ");
    while (*format != '\0') {
        size_t len = strcspn(format, "{");
        const char *close = strchr(format + len, '}');

        buf_append(to, format, len);
        format += len;
        if (*format == '\0') {
            break;
        }
        if (close == NULL ||
            !write_value(f, view_make(format + 1, (size_t)(close - format) - 1), to)) {
            buf_append_u8(to, (uint8_t)*format++);
            continue;
        }
        format = close + 1;
    }
    buf_append_u8(to, '\n');
}

void answer_log(const struct dns_log_rule *rules,
                size_t n,
                const struct answer_facts *facts,
                struct buf *to)
{
    const struct dns_log_rule *best = NULL;
    struct dns_name name;

    if (dns_name_read(facts->question, 0, &name) == 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        if ((best == NULL || rules[i].zone.len > best->zone.len) &&
            dns_name_is_in(&name, &rules[i].zone)) {
            best = &rules[i];
        }
    }
    if (best != NULL && (best->classes & facts_class(facts)) != 0) {
        write_line(best->format, facts, to);
    }
}
