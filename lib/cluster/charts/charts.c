#include "cluster/charts/charts.h"

#include "cluster/charts/job.h"
#include "cluster/charts/release.h"
#include "cluster/installed/machine/http_proxy.h"
#include "cluster/installed/procedures/sync.h"
#include "kube/object/json/fields.h"

#define FINALIZER "keelson.io/helm"
/* The revision of the release that its last Job has left. */
#define REVISION "keelson.io/helm-revision"
/* The release was there before the chart, and no Job has succeeded on it yet. */
#define FOREIGN   "keelson.io/helm-foreign"
#define UNMANAGED "helmcharts.helm.cattle.io/unmanaged"

static struct metav1_object_meta meta_of(yyjson_mut_val *object)
{
    return FIELD(JSON_AS(batchv1_job, object), metadata);
}

static const char *input_of(yyjson_mut_val *object)
{
    return text_of(kube_json_get_str(FIELD(meta_of(object), annotations).json, CHARTS_INPUT));
}

static bool job_is(yyjson_mut_val *job, const char *state)
{
    FIELD_EACH(condition, JSON_AS(batchv1_job, job), status, conditions) {
        if (field_is(FIELD(condition, type), state)) {
            return field_is(FIELD(condition, status), "True");
        }
    }
    return false;
}

/* --- writing the chart ------------------------------------------------------------------------ */

/* After a conflict, the change that caused it starts another pass. */
static bool patch(struct chart *c, const char *part, yyjson_mut_val *changes)
{
    struct api_response r;

    json_set(json_object(changes, "metadata"), "resourceVersion",
             FIELD(meta_of(c->object), resourceVersion).json);
    r = api_call(c->api, "PATCH",
                 textf(CHARTS_API "/namespaces/%s/helmcharts/%s%s", c->space, c->name, part),
                 API_MERGE_PATCH, json_text(changes));
    if (!r.ok && r.code != 409 && r.code != 404) {
        (void)fail("cannot update the chart %s/%s: %s", c->space, c->name, r.message);
    }
    c->object = r.ok ? r.body : c->object;
    return r.ok;
}

static bool set_finalizer(struct chart *c, bool is_wanted)
{
    yyjson_mut_val *old = FIELD(meta_of(c->object), finalizers).json;
    yyjson_mut_val *list = jsonf("[%s]", is_wanted ? "\"" FINALIZER "\"" : "");

    JSON_EACH(name, old) {
        if (!yyjson_mut_equals_str(name, FINALIZER)) {
            json_push(list, json_str(name, ""));
        }
    }
    return json_has(old, FINALIZER) == is_wanted ||
           patch(c, "", jsonf("{\"metadata\":{\"finalizers\":%s}}", json_text(list)));
}

static const char *note_of(const struct chart *c, const char *key)
{
    return text_of(kube_json_get_str(FIELD(meta_of(c->object), annotations).json, key));
}

/* "" removes it. */
static bool set_note(struct chart *c, const char *key, const char *value)
{
    return text_is(note_of(c, key), value) ||
           patch(c, "",
                 jsonf("{\"metadata\":{\"annotations\":{\"%s\":%s}}}", key,
                       *value != '\0' ? text_quoted(value) : "null"));
}

static const char *condition(const char *type, bool holds, const char *details)
{
    return textf("{\"type\":\"%s\",\"status\":\"%s\",%s}", type, holds ? "True" : "False", details);
}

/* `message` NULL: it refers to the Job's log. */
static bool set_state(struct chart *c, const char *state, const char *message)
{
    const char *job = chart_job_name(c, c->is_deleted ? "delete" : "install");
    const char *details =
        textf("\"reason\":\"%s\",\"message\":%s,\"observedGeneration\":%s", state,
              text_quoted(message != NULL ? message
                                          : textf("see kubectl logs -n %s job/%s", c->space, job)),
              json_text(FIELD(meta_of(c->object), generation).json));
    bool is_refused = text_is(state, "Refused");
    yyjson_mut_val *status =
        jsonf("{\"jobName\":\"%s\",\"conditions\":[%s,%s,%s]}", job,
              condition("Ready", text_is(state, "Installed"), details),
              condition("JobCreated", !is_refused, details),
              condition("Failed", is_refused || text_is(state, "Failed"), details));
    yyjson_mut_val *old = json_find(c->object, "status");

    return (old != NULL && kube_json_equal(old, status)) ||
           patch(c, "/status", jsonf("{\"status\":%s}", json_text(status)));
}

static bool succeeds(struct chart *c, struct api_response r)
{
    if (!r.ok && r.code != 409) {
        (void)set_state(c, "Refused", r.message);
    }
    return r.ok;
}

/* --- deciding --------------------------------------------------------------------------------- */

static bool get_job(struct chart *c, const char *action, yyjson_mut_val **ret_job)
{
    struct api_response r = chart_job_get(c, action);

    *ret_job = r.ok ? r.body : NULL;
    return r.code == 404 || succeeds(c, r);
}

static bool is_done(yyjson_mut_val *job, const struct chart_input *input)
{
    return text_is(input_of(job), input->hash) && job_is(job, "Complete");
}

static bool advance(struct chart *c, yyjson_mut_val *job, const struct chart_input *input)
{
    const char *state = c->is_deleted ? "Uninstalling" : "Installing";
    struct chart_job_trouble trouble;

    if (job != NULL &&
        (!text_is(input_of(job), input->hash) || FIELD_IS_SET(meta_of(job), deletionTimestamp))) {
        return set_state(c, state, NULL) && succeeds(c, chart_job_delete(c, job));
    }
    trouble = chart_job_examine(c, job);
    if (job_is(job, "Failed")) {
        return succeeds(c, chart_job_revoke(c)) &&
               set_state(c, "Failed",
                         textf("its Job has reached backOffLimit; delete that Job to try again%s%s",
                               trouble.failure != NULL ? ": " : "",
                               trouble.failure != NULL ? trouble.failure : ""));
    }
    return succeeds(c, chart_job_start(c, input, job)) &&
           (trouble.failure != NULL ? set_state(c, "Retrying", trouble.failure)
                                    : set_state(c, state, trouble.obstacle));
}

/* Another chart of the same release: one that stays, or else one that may be uninstalling it. */
static yyjson_mut_val *find_twin(const struct chart *c, bool stays)
{
    JSON_EACH(other, c->all) {
        struct metav1_object_meta meta = meta_of(other);

        if (!field_is(FIELD(meta, namespace), c->space) &&
            chart_release_is_same(c->object, other) &&
            (stays ? !FIELD_IS_SET(meta, deletionTimestamp)
                   : FIELD_IS_SET(meta, deletionTimestamp) &&
                         json_has(FIELD(meta, finalizers).json, FINALIZER))) {
            return other;
        }
    }
    return NULL;
}

/* Somebody may have uninstalled the release on purpose, or changed it, so it is not installed
 * again. */
static bool report_release(struct chart *c)
{
    struct chart_release release = chart_release_of(c->object);
    struct chart_revision deployed;
    struct chart_revision later;
    const char *own;

    if (!succeeds(c, chart_release_find(c->api, release, "status=deployed", &deployed))) {
        return false;
    }
    if (!deployed.exists) {
        return set_state(c, "Missing",
                         textf("Helm has no deployed release %s in the namespace %s any more; "
                               "change the chart to install it again",
                               release.name, release.space));
    }
    own = *note_of(c, REVISION) != '\0' ? note_of(c, REVISION) : textf("%lld", deployed.number);
    if (!set_note(c, REVISION, own) ||
        !succeeds(c, chart_release_find(c->api, release, textf("version=%lld", deployed.number + 1),
                                        &later))) {
        return false;
    }
    later = later.exists ? later : deployed;
    return text_is(own, textf("%lld", later.number))
               ? set_state(c, "Installed", "")
               : set_state(c, "Diverged",
                           textf("this chart has made revision %s of the release, but somebody "
                                 "else revision %lld, which is %s; change the chart to apply it "
                                 "again",
                                 own, later.number, later.status));
}

static bool take_on(struct chart *c)
{
    struct chart_revision found;

    return json_has(FIELD(meta_of(c->object), finalizers).json, FINALIZER) ||
           (succeeds(c, chart_release_find(c->api, chart_release_of(c->object), NULL, &found)) &&
            set_note(c, FOREIGN, found.exists ? "true" : "") && set_finalizer(c, true));
}

static bool install(struct chart *c, const struct chart_input *input)
{
    const char *installed = input_of(c->object);
    yyjson_mut_val *leaving = find_twin(c, false);
    yyjson_mut_val *job;

    if (input->problem != NULL) {
        return set_state(c, "Refused", input->problem);
    }
    if (!take_on(c) || !get_job(c, "install", &job)) {
        return false;
    }
    if (text_is(installed, CHARTS_INHERITED) || text_is(installed, input->hash) ||
        is_done(job, input)) {
        return set_note(c, FOREIGN, "") && set_note(c, CHARTS_INPUT, input->hash) &&
               succeeds(c, chart_job_revoke(c)) && report_release(c);
    }
    if (job == NULL && leaving != NULL) {
        return set_state(
            c, "Installing",
            textf("it waits for the deletion of the chart of this release in the namespace %s",
                  text_of(FIELD_TEXT(meta_of(leaving), namespace))));
    }
    return set_note(c, CHARTS_INPUT, "") && set_note(c, REVISION, "") && advance(c, job, input);
}

/* No Job can be created in a namespace that is being deleted. */
static bool is_space_ending(const struct chart *c)
{
    struct api_response r = api_get(c->api, textf("/api/v1/namespaces/%s", c->space));

    return FIELD_IS_SET(meta_of(r.body), deletionTimestamp);
}

static bool uninstall(struct chart *c, const struct chart_input *input)
{
    yyjson_mut_val *earlier;
    yyjson_mut_val *job;
    struct chart_revision found = {.exists = true};

    if (!json_has(FIELD(meta_of(c->object), finalizers).json, FINALIZER)) {
        return true;
    }
    if (!get_job(c, "install", &earlier) || !get_job(c, "delete", &job)) {
        return false;
    }
    if (earlier != NULL) {
        return advance(c, earlier, input);
    }
    /* An uninstallation that has begun goes on, and a chart that never ran needs no Job. */
    if (job == NULL &&
        !succeeds(c, chart_release_find(c->api, chart_release_of(c->object), NULL, &found))) {
        return false;
    }
    if (found.exists && *note_of(c, FOREIGN) == '\0' &&
        (job != NULL || find_twin(c, true) == NULL) && !is_done(job, input) &&
        !is_space_ending(c)) {
        return advance(c, job, input);
    }
    return succeeds(c, chart_job_revoke(c)) && set_finalizer(c, false) &&
           (job == NULL || chart_job_delete(c, job).ok);
}

static bool
sync_chart(const struct host *h, struct api *api, yyjson_mut_val *all, yyjson_mut_val *object)
{
    yyjson_mut_val *notes = FIELD(meta_of(object), annotations).json;
    struct chart c = {.api = api,
                      .space = text_of(FIELD_TEXT(meta_of(object), namespace)),
                      .name = text_of(FIELD_TEXT(meta_of(object), name)),
                      .object = object,
                      .spec = json_find(object, "spec"),
                      .all = all,
                      .is_deleted = FIELD_IS_SET(meta_of(object), deletionTimestamp),
                      .proxy = http_proxy_variables(h)};
    struct chart_input input;
    struct api_response r;

    if (kube_json_get(notes, UNMANAGED) != NULL ||
        kube_json_get(notes, CHARTS_MANAGED_BY) != NULL) {
        return chart_job_revoke(&c).ok && set_finalizer(&c, false);
    }
    r = api_get(api, textf(CHARTS_API "/namespaces/%s/helmchartconfigs/%s", c.space, c.name));
    if (r.code != 404 && !succeeds(&c, r)) {
        return false;
    }
    c.config = json_find(r.body, "spec");
    input = chart_input_read(&c);
    return c.is_deleted ? uninstall(&c, &input) : install(&c, &input);
}

bool charts_sync(void)
{
    struct host h;
    struct api *api = host_load(&h) ? access_open(&h) : NULL;
    struct api_response r;
    bool ok;

    if (api == NULL) {
        return false;
    }
    r = api_get(api, CHARTS_API "/helmcharts");
    ok = r.ok || fail("cannot list the charts: %s", r.message);
    JSON_EACH(object, json_find(r.body, "items")) {
        ok = sync_chart(&h, api, json_find(r.body, "items"), object) && ok;
    }
    api_close(api);
    return ok;
}
