/* Validation of containers' probes and lifecycle hooks. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"

/* --- actions ---------------------------------------------------------------------------------- */

static void check_header(const struct check *header, void *ctx)
{
    const struct check *action = ctx;

    check_text(action, "httpHeaders", pod_text(header->object, "name"), kube_name_http_header);
}

static void check_http_get(const struct check *action)
{
    static const char *const schemes[] = {"HTTP", "HTTPS"};
    struct check parent = *action;

    (void)check_required(action, "path");
    check_port(action, "port");
    pod_one_of(action, "scheme", schemes, ARRAY_LEN(schemes));
    check_each(action, "httpHeaders", check_header, &parent);
}

/* At most the pod's grace period, or the hook would be cut off. */
static void check_sleep(const struct check *handler, const struct pod_rules *rules)
{
    yyjson_mut_val *grace = kube_json_get(rules->spec->object, "terminationGracePeriodSeconds");
    int64_t seconds = kube_json_get_int(kube_json_get(handler->object, "sleep"), "seconds", 0);

    if (check_gate(handler, KUBE_GATE_PodLifecycleSleepActionAllowZero)) {
        if (yyjson_mut_is_int(grace) && (seconds < 0 || seconds > yyjson_mut_get_sint(grace))) {
            pod_say(handler, "sleep", kube_bad_int(seconds),
                    "must be non-negative and less than terminationGracePeriodSeconds (%lld)",
                    (long long)yyjson_mut_get_sint(grace));
        }
    } else if (yyjson_mut_is_int(grace) && (seconds <= 0 || seconds > yyjson_mut_get_sint(grace))) {
        pod_say(handler, "sleep", kube_bad_int(seconds),
                "must be greater than 0 and less than terminationGracePeriodSeconds (%lld). Enable "
                "AllowPodLifecycleSleepActionZeroValue feature gate for zero sleep.",
                (long long)yyjson_mut_get_sint(grace));
    }
}

static void
check_action(const struct check *handler, const char *name, const struct pod_rules *rules)
{
    struct kube_path path;
    struct check action;

    check_enter(handler, name, &path, &action);
    if (strcmp(name, "exec") == 0) {
        if (kube_json_is_empty(kube_json_get(action.object, "command"))) {
            check_need(&action, "command", "");
        }
    } else if (strcmp(name, "httpGet") == 0) {
        check_http_get(&action);
    } else if (strcmp(name, "sleep") == 0) {
        check_sleep(handler, rules);
    } else {
        check_port(&action, "port");
    }
}

static void check_handler(const struct check *handler, const struct pod_rules *rules)
{
    static const char *const actions[] = {"exec", "httpGet", "tcpSocket", "grpc", "sleep"};
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        if (!yyjson_mut_is_obj(kube_json_get(handler->object, actions[i]))) {
            continue;
        }
        if (n++ > 0) {
            check_forbid(handler, actions[i], "may not specify more than 1 handler type");
        } else {
            check_action(handler, actions[i], rules);
        }
    }
    if (n == 0) {
        kube_errors_required(handler->errors, handler->path, "must specify a handler type");
    }
}

/* --- probes ----------------------------------------------------------------------------------- */

static void check_probe_grace(const struct check *probe, bool allowed)
{
    static const char name[] = "terminationGracePeriodSeconds";
    yyjson_mut_val *grace = kube_json_get(probe->object, name);
    int64_t seconds = yyjson_mut_get_sint(grace);

    if (yyjson_mut_is_int(grace) && seconds <= 0) {
        check_say(probe, name, kube_bad_int(seconds), "must be greater than 0");
    }
    if (yyjson_mut_is_int(grace) && !allowed) {
        check_say(probe, name, kube_bad_int(seconds), "must not be set for readinessProbes");
    }
}

/* Probes that can kill a container need a success threshold of 1; readiness may need more. */
static void check_probe(const struct check *container,
                        const char *name,
                        bool ends_container,
                        const struct pod_rules *rules)
{
    static const char *const numbers[] = {"initialDelaySeconds", "timeoutSeconds", "periodSeconds",
                                          "successThreshold", "failureThreshold"};
    struct kube_path path;
    struct check probe;
    int64_t successes;

    check_enter(container, name, &path, &probe);
    if (!yyjson_mut_is_obj(probe.object)) {
        return;
    }
    check_handler(&probe, rules);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        check_not_negative(&probe, numbers[i]);
    }
    check_probe_grace(&probe, ends_container);
    successes = kube_json_get_int(probe.object, "successThreshold", 0);
    if (ends_container && successes != 1) {
        check_say(&probe, "successThreshold", kube_bad_int(successes), "must be 1");
    }
}

static void
check_hook(const struct check *lifecycle, const char *name, const struct pod_rules *rules)
{
    struct kube_path path;
    struct check hook;

    check_enter(lifecycle, name, &path, &hook);
    if (yyjson_mut_is_obj(hook.object)) {
        check_handler(&hook, rules);
    }
}

void pod_check_running(const struct check *container, const struct pod_rules *rules)
{
    struct kube_path path;
    struct check lifecycle;

    check_enter(container, "lifecycle", &path, &lifecycle);
    check_hook(&lifecycle, "postStart", rules);
    check_hook(&lifecycle, "preStop", rules);
    check_probe(container, "livenessProbe", true, rules);
    check_probe(container, "readinessProbe", false, rules);
    check_probe(container, "startupProbe", true, rules);
}
