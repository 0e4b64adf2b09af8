#include "cluster/charts/job.h"

#include "base/checksum.h"
#include "cluster/charts/charts.h"
#include "cluster/plan/template.h"
#include "kube/object/json/fields.h"

#define BINDINGS "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
#define ACCOUNTS "/api/v1/namespaces/%s/serviceaccounts"
#define JOBS     "/apis/batch/v1/namespaces/%s/jobs"

/* That of k3s. Any image with helm, sh, sed and cat will do. */
#define IMAGE        "docker.io/rancher/klipper-helm:v0.13.3-build20260727"
#define POD_SECURITY "{runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}"
#define SECURITY                                                                                   \
    "{allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}"

/* A Job that restarts its container deletes the pod when it gives up, and Helm's error with it. One
 * with few attempts gets a pod for each, which stays. */
enum { JOB_NAME_MAX = 63, FEW_ATTEMPTS = 10 };

const char *chart_job_name(const struct chart *c, const char *action)
{
    const char *name = textf("helm-%s-%s", action, c->name);

    return strlen(name) <= JOB_NAME_MAX
               ? name
               : textf("%.55s%08x", name, (unsigned)checksum64(name, strlen(name), 0));
}

static const char *account_name(const struct chart *c)
{
    return textf("keelson-helm-%s", c->name);
}

static const char *binding_name(const struct chart *c)
{
    return textf("keelson:helm:%s:%s", c->space, c->name);
}

static const char *secret_name(const struct chart *c, const struct chart_input *input)
{
    return textf("helm-%s-%s", c->name, input->hash);
}

static const char *spec_or(const struct chart *c, const char *field, const char *otherwise)
{
    yyjson_mut_val *value = json_find(c->spec, field);

    return value == NULL || yyjson_mut_equals_str(value, "") ? otherwise : json_text(value);
}

/* clang-format off */
static const char *job_text(const struct chart *c, const char *name, const struct chart_input *in)
{
    int64_t attempts = kube_json_get_int(c->spec, "backOffLimit", 1000);
    return template_fill("helm-job.yaml", ARGS(
        "job", name,
        "name", text_quoted(c->name),
        "label", CHARTS_LABEL,
        "annotation", CHARTS_INPUT,
        "hash", in->hash,
        "account", account_name(c),
        "secret", secret_name(c, in),
        "bootstrap", spec_or(c, "bootstrap", "false"),
        "restarts", attempts > FEW_ATTEMPTS ? "OnFailure" : "Never",
        "retries", spec_or(c, "backOffLimit", "1000"),
        "image", spec_or(c, "jobImage", IMAGE),
        "pod_security", spec_or(c, "podSecurityContext", POD_SECURITY),
        "security", spec_or(c, "securityContext", SECURITY)));
}
/* clang-format on */

struct api_response chart_job_get(const struct chart *c, const char *action)
{
    return api_get(c->api, textf(JOBS "/%s", c->space, chart_job_name(c, action)));
}

static struct api_response
ensure(const struct chart *c, const char *list, const char *name, const char *yaml)
{
    struct api_response r = api_get(c->api, textf("%s/%s", list, name));

    return r.code != 404 ? r
                         : api_call(c->api, "POST", textf("%s?fieldValidation=Strict", list),
                                    "application/yaml", yaml);
}

static struct api_response grant(const struct chart *c)
{
    struct api_response r = ensure(c, textf(ACCOUNTS, c->space), account_name(c),
                                   textf("metadata: {name: %s}", account_name(c)));

    if (!r.ok) {
        return r;
    }
    return ensure(c, BINDINGS, binding_name(c),
                  textf("metadata: {name: \"%s\"}\n"
                        "roleRef: {kind: ClusterRole, name: cluster-admin}\n"
                        "subjects: [{kind: ServiceAccount, name: %s, namespace: \"%s\"}]\n",
                        binding_name(c), account_name(c), c->space));
}

struct api_response
chart_job_start(const struct chart *c, const struct chart_input *input, yyjson_mut_val *job)
{
    const char *name = chart_job_name(c, c->is_deleted ? "delete" : "install");
    struct api_response r = grant(c);

    if (r.ok && job == NULL) {
        r = ensure(c, textf(JOBS, c->space), name, job_text(c, name, input));
        job = r.body;
    }
    if (!r.ok) {
        return r;
    }
    return ensure(c, textf("/api/v1/namespaces/%s/secrets", c->space), secret_name(c, input),
                  textf("metadata: {name: %s, ownerReferences: [{apiVersion: batch/v1, kind: Job, "
                        "name: %s, uid: %s}]}\nimmutable: true\ndata: %s\n",
                        secret_name(c, input), name,
                        json_text(FIELD(JSON_AS(batchv1_job, job), metadata, uid).json),
                        json_text(input->files)));
}

static void examine_pod(struct corev1_pod pod, struct chart_job_trouble *t)
{
    FIELD_EACH(condition, pod, status, conditions) {
        if (field_is(FIELD(condition, type), "PodScheduled") &&
            field_is(FIELD(condition, status), "False")) {
            t->obstacle =
                textf("its pod is not scheduled: %s", text_of(FIELD_TEXT(condition, message)));
        }
    }
    FIELD_EACH(container, pod, status, containerStatuses) {
        if (FIELD_IS_SET(container, lastState, terminated, message)) {
            t->failure =
                text_of(view_trim_space(FIELD_TEXT(container, lastState, terminated, message)));
        }
        if (FIELD_IS_SET(container, state, terminated, message)) {
            t->failure =
                text_of(view_trim_space(FIELD_TEXT(container, state, terminated, message)));
        }
        if (FIELD_IS_SET(container, state, waiting, message)) {
            t->obstacle = textf("its pod does not start: %s",
                                text_of(FIELD_TEXT(container, state, waiting, message)));
        }
    }
}

/* Only an event says why a pod was refused. */
static const char *refusal_of(const struct chart *c, const char *uid)
{
    struct api_response r = api_get(
        c->api, textf("/api/v1/namespaces/%s/"
                      "events?fieldSelector=reason%%3DFailedCreate,involvedObject.uid%%3D%s",
                      c->space, uid));
    struct corev1_event last =
        JSON_AS(corev1_event, yyjson_mut_arr_get_last(json_find(r.body, "items")));

    return last.json == NULL ? NULL
                             : textf("its pod is refused: %s", text_of(FIELD_TEXT(last, message)));
}

struct chart_job_trouble chart_job_examine(const struct chart *c, yyjson_mut_val *job)
{
    const char *uid = text_of(FIELD_TEXT(JSON_AS(batchv1_job, job), metadata, uid));
    struct chart_job_trouble t = {0};
    struct api_response r;

    if (job == NULL) {
        return t;
    }
    r = api_get(
        c->api,
        textf("/api/v1/namespaces/%s/pods?labelSelector=batch.kubernetes.io/controller-uid%%3D%s",
              c->space, uid));
    FIELD_EACH(pod, JSON_AS(corev1_pod_list, r.body), items) {
        examine_pod(pod, &t);
    }
    if (r.ok && kube_json_is_empty(json_find(r.body, "items"))) {
        t.obstacle = refusal_of(c, uid);
    }
    return t;
}

static struct api_response unless_absent(struct api_response r)
{
    r.ok = r.ok || r.code == 404;
    return r;
}

struct api_response chart_job_delete(const struct chart *c, yyjson_mut_val *job)
{
    struct metav1_object_meta meta = FIELD(JSON_AS(batchv1_job, job), metadata);

    if (FIELD_IS_SET(meta, deletionTimestamp)) {
        return (struct api_response){.ok = true};
    }
    return unless_absent(api_call(
        c->api, "DELETE", textf(JOBS "/%s", c->space, text_of(FIELD_TEXT(meta, name))), NULL,
        textf("{\"propagationPolicy\":\"Foreground\",\"preconditions\":{\"uid\":%s}}",
              json_text(FIELD(meta, uid).json))));
}

/* It reads first, because each DELETE would be in the audit log. */
static struct api_response delete_if_present(const struct chart *c, const char *path)
{
    struct api_response r = api_get(c->api, path);

    return unless_absent(r.ok ? api_call(c->api, "DELETE", path, NULL, NULL) : r);
}

struct api_response chart_job_revoke(const struct chart *c)
{
    struct api_response r = delete_if_present(c, textf(BINDINGS "/%s", binding_name(c)));

    return r.ok ? delete_if_present(c, textf(ACCOUNTS "/%s", c->space, account_name(c))) : r;
}
