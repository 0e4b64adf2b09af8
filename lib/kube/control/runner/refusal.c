#include "kube/control/runner/refusal.h"

#include <stdio.h>
#include <string.h>

#include "kube/object/json/json.h"

enum { NOT_FOUND = 404, CONFLICT = 409, TEXT_MAX = 1024 };

/* The connection logs an unresponsive server. Conflicts, missing objects and terminating namespaces
 * are changes that this program sees shortly afterwards. */
bool control_refusal_is_usual(const struct kube_call *answer)
{
    static const char cause[] = "\"NamespaceTerminating\"";

    return answer->code == 0 || answer->code == CONFLICT || answer->code == NOT_FOUND ||
           (answer->json.len > 0 &&
            memmem(answer->json.data, answer->json.len, cause, sizeof cause - 1) != NULL);
}

void control_refused(struct log *log,
                     const char *who,
                     const char *verb,
                     struct kvs_view what,
                     const struct kube_call *answer)
{
    char resource[TEXT_MAX];
    const char *message;
    yyjson_doc *doc;

    if (log == NULL || kube_call_is_ok(answer)) {
        return;
    }
    doc = yyjson_read_opts((char *)(uintptr_t)answer->json.data, answer->json.len,
                           YYJSON_READ_NOFLAG, kube_json_heap(), NULL);
    message = yyjson_get_str(yyjson_ptr_get(yyjson_doc_get_root(doc), "/message"));
    message = message == NULL ? "" : message;
    (void)snprintf(resource, sizeof resource, "%.*s", (int)what.len, (const char *)what.data);
    if (control_refusal_is_usual(answer)) {
        log_debug(log, "the API server refused a request", LOG_STR("component", who),
                  LOG_STR("verb", verb), LOG_STR("resource", resource),
                  LOG_U64("code", answer->code), LOG_STR("reason", message));
    } else {
        log_warn(log, "the API server refused a request", LOG_STR("component", who),
                 LOG_STR("verb", verb), LOG_STR("resource", resource),
                 LOG_U64("code", answer->code), LOG_STR("reason", message));
    }
    yyjson_doc_free(doc);
}
