#include "kube/access/audit/event.h"

#include "base/utf8.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/text/ip.h"

enum { AGENT_MAX = 1024 };

/* --- strings ---------------------------------------------------------------------------------- */

/* URLs and headers may contain any bytes, but a log line must be valid JSON. */
static void write_text(struct buf *to, struct kvs_view text)
{
    BUF(clean);

    if (text.len == 0 || utf8_is_valid(text)) {
        kube_json_quote(to, text.len == 0 ? view_make("", 0) : text);
        return;
    }
    utf8_append_valid(&clean, text);
    kube_json_quote(to, buf_view(&clean));
    to->failed = to->failed || clean.failed;
}

/* `head` precedes the value: `,"verb":`. */
static void write_member(struct buf *to, const char *head, struct kvs_view text)
{
    buf_append_str(to, head);
    write_text(to, text);
}

static void write_json(struct buf *to, const char *head, struct kvs_view json)
{
    if (json.len > 0) {
        buf_append_str(to, head);
        buf_append_view(to, json);
    }
}

static void write_time(struct buf *to, const char *head, struct kube_time time)
{
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print_micro(time, text);
    write_member(to, head, view_str(text));
}

/* Members are optional, so this tracks whether a comma is needed. */
struct members {
    struct buf *to;
    bool any;
};

static void members_name(struct members *m, const char *name)
{
    buf_append_str(m->to, m->any ? ",\"" : "{\"");
    buf_append_str(m->to, name);
    buf_append_str(m->to, "\":");
    m->any = true;
}

static void members_text(struct members *m, const char *name, struct kvs_view text)
{
    if (text.len > 0) {
        members_name(m, name);
        write_text(m->to, text);
    }
}

static void members_end(const struct members *m)
{
    buf_append_str(m->to, m->any ? "}" : "{}");
}

/* --- users and objects ------------------------------------------------------------------------ */

static void write_list(struct buf *to, const struct kvs_view *texts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i == 0 ? "[" : ",");
        write_text(to, texts[i]);
    }
    buf_append_str(to, n == 0 ? "[]" : "]");
}

static void write_user(struct buf *to, const struct kube_user *user)
{
    struct members m = {.to = to};

    members_text(&m, "username", user->name);
    members_text(&m, "uid", user->uid);
    if (user->n_groups > 0) {
        members_name(&m, "groups");
        write_list(to, user->groups, user->n_groups);
    }
    if (user->n_extra > 0) {
        members_name(&m, "extra");
        for (size_t i = 0; i < user->n_extra; i++) {
            write_member(to, i == 0 ? "{" : ",", user->extra[i].key);
            buf_append_str(to, ":");
            write_list(to, user->extra[i].values, user->extra[i].n_values);
        }
        buf_append_str(to, "}");
    }
    members_end(&m);
}

static void write_reference(struct buf *to, const struct audit_event *e)
{
    const struct kube_access *a = e->access;
    struct members m = {.to = to};

    if (!a->is_resource) {
        return;
    }
    buf_append_str(to, ",\"objectRef\":");
    members_text(&m, "resource", a->resource);
    members_text(&m, "namespace", a->namespace.len > 0 ? a->namespace : e->namespace);
    members_text(&m, "name", a->name.len > 0 ? a->name : e->name);
    members_text(&m, "uid", e->uid);
    members_text(&m, "apiGroup", a->group);
    members_text(&m, "apiVersion", a->version);
    members_text(&m, "resourceVersion", e->resource_version);
    members_text(&m, "subresource", a->sub);
    members_end(&m);
}

/* --- the log line ----------------------------------------------------------------------------- */

static void write_agent(struct buf *to, struct kvs_view agent)
{
    BUF(cut);

    if (agent.len <= AGENT_MAX) {
        if (agent.len > 0) {
            write_member(to, ",\"userAgent\":", agent);
        }
        return;
    }
    buf_append(&cut, agent.data, AGENT_MAX);
    buf_append_str(&cut, "...TRUNCATED");
    write_member(to, ",\"userAgent\":", buf_view(&cut));
    to->failed = to->failed || cut.failed;
}

static void write_annotations(struct buf *to, const struct audit_event *e)
{
    if (e->decision != NULL) {
        write_member(to,
                     ",\"annotations\":{\"authorization.k8s.io/decision\":", view_str(e->decision));
        write_member(to, ",\"authorization.k8s.io/reason\":", e->reason);
        buf_append_view(to, e->admission);
        buf_append_view(to, e->of_policies);
        if (e->issued_id[0] != '\0') {
            write_member(to, ",\"authentication.kubernetes.io/issued-credential-id\":",
                         view_str(e->issued_id));
        }
        if (e->violations.len > 0) {
            write_member(
                to, ",\"validation.policy.admission.k8s.io/validation_failure\":", e->violations);
        }
        buf_append_str(to, "}");
    }
}

void audit_event_write(const struct audit_event *e,
                       enum audit_stage stage,
                       struct kube_time at,
                       struct buf *to)
{
    buf_printf(
        to, "{\"kind\":\"Event\",\"apiVersion\":\"audit.k8s.io/v1\",\"level\":\"%s\",\"auditID\":",
        audit_level_name(e->level));
    write_text(to, view_str(e->id));
    write_member(to, ",\"stage\":", view_str(audit_stage_name(stage)));
    write_member(to, ",\"requestURI\":", e->uri);
    write_member(to, ",\"verb\":", e->access->verb);
    buf_append_str(to, ",\"user\":");
    if (e->user == NULL) {
        buf_append_str(to, "{}");
    } else {
        write_user(to, e->user);
    }
    if (e->impersonated != NULL) {
        buf_append_str(to, ",\"impersonatedUser\":");
        write_user(to, e->impersonated);
    }
    if (e->constraint != NULL) {
        buf_printf(to, ",\"authenticationMetadata\":{\"impersonationConstraint\":\"%s\"}",
                   e->constraint);
    }
    write_json(to, ",\"sourceIPs\":", e->sources);
    write_agent(to, e->agent);
    write_reference(to, e);
    write_json(to, ",\"responseStatus\":", e->status);
    write_json(to, ",\"requestObject\":", e->request_object);
    write_json(to, ",\"responseObject\":", e->response_object);
    write_time(to, ",\"requestReceivedTimestamp\":", e->received);
    write_time(to, ",\"stageTimestamp\":", at);
    write_annotations(to, e);
    buf_append_str(to, "}\n");
}

/* --- source addresses ------------------------------------------------------------------------- */

struct sources {
    struct buf *to;
    bool any;
    struct kube_ip last;
    bool has_real;
    struct kube_ip real; /* X-Real-Ip; added unless already listed */
};

static void sources_add(struct sources *s, const struct kube_ip *ip)
{
    char text[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(ip, text);
    write_member(s->to, s->any ? "," : "[", view_str(text));
    s->any = true;
    s->last = *ip;
    s->has_real = s->has_real && memcmp(s->real.bytes, ip->bytes, sizeof ip->bytes) != 0;
}

static void sources_add_forwarded(struct sources *s, struct kvs_view forwarded)
{
    const char *at = forwarded.data;
    size_t left = forwarded.len;
    struct kube_ip ip;

    while (left > 0) {
        const char *comma = memchr(at, ',', left);
        size_t len = comma == NULL ? left : (size_t)(comma - at);
        struct kvs_view part = view_make(at, len);

        while (part.len > 0 && *(const char *)part.data == ' ') {
            part = view_make((const char *)part.data + 1, part.len - 1);
        }
        while (part.len > 0 && ((const char *)part.data)[part.len - 1] == ' ') {
            part.len--;
        }
        if (kube_ip_parse(part, &ip)) {
            sources_add(s, &ip);
        }
        len += comma == NULL ? 0 : 1;
        at += len;
        left -= len;
    }
}

/* Without port and brackets. */
static struct kvs_view peer_host(struct kvs_view peer)
{
    const char *text = peer.data;
    size_t len = peer.len;

    while (len > 0 && text[len - 1] != ':') {
        len--;
    }
    len -= len > 0 ? 1 : 0;
    return len > 1 && text[0] == '[' ? view_make(text + 1, len - 2) : view_make(text, len);
}

void audit_sources_write(struct kvs_view forwarded,
                         struct kvs_view real,
                         struct kvs_view peer,
                         struct buf *to)
{
    struct sources s = {.to = to};
    struct kube_ip ip;

    s.has_real = kube_ip_parse(real, &s.real);
    sources_add_forwarded(&s, forwarded);
    if (s.has_real) {
        ip = s.real;
        sources_add(&s, &ip);
    }
    if (kube_ip_parse(peer_host(peer), &ip) &&
        (!s.any || memcmp(s.last.bytes, ip.bytes, sizeof ip.bytes) != 0)) {
        sources_add(&s, &ip);
    }
    if (s.any) {
        buf_append_str(to, "]");
    }
}
