#include "kube/control/controllers/migration/rewrite.h"

#include "kube/control/controllers/sync.h"
#include "kube/control/runner/attempt.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/number.h"
#include "kube/object/text/percent.h"

enum { PAGE_OBJECTS = 50, ERROR_MAX = 8192 };
enum { OK = 200, UNAUTHORIZED = 401, NOT_FOUND = 404, CONFLICT = 409, EXPIRED = 410, BUSY = 429 };

/* NULL if it is not JSON. */
static yyjson_mut_val *body_of(struct control_sync *s, const struct control_answer *answer)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *body;

    return kube_json_read_into(s->edit.doc, answer->json, &limits, &body, NULL) == 0 ? body : NULL;
}

static unsigned code_of(const struct control_answer *answer)
{
    return answer->status == 0 ? answer->code : 0;
}

/* A condition's message has a limit. The log has the whole error. */
static struct kvs_view error_of(struct control_sync *s, const struct control_answer *answer)
{
    struct kvs_view text = answer->status != 0 ? view_str(kvs_strerror(answer->status))
                                               : kube_json_get_str(body_of(s, answer), "message");

    return text.len > 0 && text.len <= ERROR_MAX
               ? text
               : sync_print(s, "status %u for %s", answer->code, answer->path);
}

/* An object that has changed or gone meanwhile needs nothing more. */
static enum rewrite_outcome outcome_of(unsigned code)
{
    if (code == OK || code == CONFLICT || code == NOT_FOUND) {
        return REWRITE_DONE;
    }
    return code == 0 || code == UNAUTHORIZED || code == BUSY || code >= 500 ? REWRITE_RETRY
                                                                            : REWRITE_REFUSED;
}

static bool is_later(struct kvs_view version, struct kvs_view since)
{
    int64_t a;
    int64_t b;

    return since.len > 0 && number_parse(version, &a) && number_parse(since, &b) && a > b;
}

/* True once it is done. */
static bool rewrite_object(struct control_sync *s,
                           const struct kube_resource *r,
                           yyjson_mut_val *object,
                           struct rewrite_page *page)
{
    struct kvs_view path =
        control_path(s, r, NULL, kube_meta_namespace(object), kube_meta_name(object));
    yyjson_mut_val *patch = edit_new(&s->edit);
    const struct control_answer *answer;
    enum rewrite_outcome outcome;

    edit_text(&s->edit, edit_object(&s->edit, patch, "metadata"), "resourceVersion",
              kube_meta_resource_version(object));
    answer = control_attempt_patch(s, path, patch);
    outcome = answer == NULL ? REWRITE_ASKED : outcome_of(code_of(answer));
    if (outcome > page->outcome) {
        page->outcome = outcome;
        page->error = answer == NULL ? page->error : error_of(s, answer);
    }
    return outcome == REWRITE_DONE;
}

static const struct control_answer *
ask_for_page(struct control_sync *s, const struct kube_resource *r, struct kvs_view token)
{
    BUF(path);

    buf_append_view(&path, control_path(s, r, NULL, VIEW_LITERAL(""), VIEW_LITERAL("")));
    buf_printf(&path, "?limit=%d%s", PAGE_OBJECTS, token.len > 0 ? "&continue=" : "");
    percent_encode(&path, token, PERCENT_UNRESERVED);
    buf_append_u8(&path, 0);
    return control_answer(s, (const char *)path.data);
}

struct rewrite_page rewrite_page(struct control_sync *s,
                                 const struct kube_resource *r,
                                 struct kvs_view token,
                                 struct kvs_view since)
{
    const struct control_answer *answer = ask_for_page(s, r, token);
    yyjson_mut_val *list = answer == NULL ? NULL : body_of(s, answer);
    yyjson_mut_val *metadata = kube_json_get(list, "metadata");
    struct rewrite_page page = {.version = kube_json_get_str(metadata, "resourceVersion"),
                                .next = kube_json_get_str(metadata, "continue"),
                                .n_left = kube_json_get_int(metadata, "remainingItemCount", 0)};

    if (answer == NULL) {
        return (struct rewrite_page){.outcome = REWRITE_ASKED};
    }
    /* After a compaction, the refusal has a token that continues with the current objects. */
    if (code_of(answer) == EXPIRED && page.next.len > 0) {
        return page;
    }
    if (code_of(answer) != OK || page.version.len == 0) {
        return (struct rewrite_page){.outcome = code_of(answer) == NOT_FOUND ? REWRITE_UNSERVED
                                                                             : REWRITE_RETRY,
                                     .error = error_of(s, answer)};
    }
    JSON_EACH(object, kube_json_get(list, "items")) {
        bool is_done = is_later(kube_meta_resource_version(object), since) ||
                       rewrite_object(s, r, object, &page);

        page.n_done += is_done;
        page.n_left += !is_done;
    }
    return page;
}
