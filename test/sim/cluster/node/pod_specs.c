/* Random pod specs. The fragments are JSON with single quotes. */
#include "machine.h"

enum role { INIT, SIDECAR, MAIN };

struct spec {
    struct buf *to;
    struct rng *rng;
    unsigned volumes; /* bits by index */
};

#define PICK(s, ...) pick(s, (const char *const[]){__VA_ARGS__, NULL})

static const char *const volumes[] = {
    "'emptyDir':{}",
    "'emptyDir':{'medium':'Memory'}",
    "'configMap':{'name':'settings'}",
    "'secret':{'secretName':'secret','defaultMode':256}",
    "'downwardAPI':{'items':[{'path':'key','fieldRef':{'fieldPath':'metadata.labels'}}]}",
    ("'projected':{'sources':[{'secret':{'name':'secret'}},{'serviceAccountToken':{'path':'a/t'}},"
     "{'configMap':{'name':'absent','optional':true}}]}"),
    ("'csi':{'driver':'" SIM_CSI_DRIVER "'}"),
    "'hostPath':{'path':'/srv/data','type':'DirectoryOrCreate'}",
    "'image':{'reference':'data:1'}",
};

static const char *pick(struct spec *s, const char *const *choices)
{
    size_t n = 0;

    while (choices[n] != NULL) {
        n++;
    }
    return choices[rng_below(s->rng, n)];
}

/* Adds a member to an object that has one already. */
static bool maybe(struct spec *s, unsigned percent, const char *name, const char *value)
{
    bool adds = rng_percent(s->rng, percent);

    if (adds) {
        buf_printf(s->to, ",'%s':%s", name, value);
    }
    return adds;
}

static const char *command(struct spec *s)
{
    return PICK(s, "{'command':['true']}", "{'command':['true']}", "{'command':['false']}",
                "{'command':['after','15']}", "{'command':['sleep','3']}");
}

static void add_probe(struct spec *s, const char *name)
{
    if (maybe(s, 15, name, "{'periodSeconds':15,'exec':")) {
        buf_append_str(s->to, command(s));
        (void)maybe(s, 50, "failureThreshold", PICK(s, "1", "2"));
        (void)maybe(s, 30, "initialDelaySeconds", "5");
        (void)maybe(s, 30, "timeoutSeconds", "5");
        buf_append_str(s->to, "}");
    }
}

static void add_hook(struct spec *s)
{
    if (maybe(s, 30, "lifecycle", PICK(s, "{'postStart':", "{'preStop':"))) {
        if (rng_percent(s->rng, 25)) {
            buf_append_str(s->to, "{'sleep':{'seconds':2}}}");
        } else {
            buf_printf(s->to, "{'exec':%s}}", command(s));
        }
    }
}

static void add_restart_policy(struct spec *s)
{
    if (maybe(s, 20, "restartPolicy", PICK(s, "'Never'", "'OnFailure'")) &&
        maybe(s, 70, "restartPolicyRules",
              PICK(s, "[{'action':'Restart'", "[{'action':'RestartAllContainers'"))) {
        buf_printf(s->to, ",'exitCodes':{'operator':%s}}]",
                   PICK(s, "'In','values':[1,42]", "'NotIn','values':[0]"));
    }
}

static void add_mounts(struct spec *s)
{
    const char *comma = "";

    buf_append_str(s->to, ",'volumeMounts':[");
    for (unsigned i = 0; i < ARRAY_LEN(volumes); i++) {
        if ((s->volumes & 1U << i) != 0 && rng_percent(s->rng, 70)) {
            buf_printf(s->to, "%s{'name':'v%u','mountPath':'/v%u'", comma, i, i);
            (void)maybe(s, 25, "subPath", "'key'");
            if (maybe(s, 25, "readOnly", "true")) {
                (void)maybe(s, 50, "recursiveReadOnly", "'IfPossible'");
            }
            buf_append_str(s->to, "}");
            comma = ",";
        }
    }
    buf_append_str(s->to, "]");
}

static void add_environment(struct spec *s)
{
    if (maybe(s, 30, "env", "[{'name':'A','valueFrom':")) {
        buf_printf(s->to, "{%s}},{'name':'B','value':'$(A)'}]",
                   PICK(s, "'configMapKeyRef':{'name':'settings','key':'key'}",
                        "'secretKeyRef':{'name':'secret','key':'key'}",
                        "'fieldRef':{'fieldPath':'status.podIP'}",
                        "'resourceFieldRef':{'resource':'limits.memory'}"));
    }
    if (!maybe(s, 10, "envFrom", "[{'configMapRef':{'name':'settings'}}]")) {
        (void)maybe(s, 2, "envFrom", "[{'secretRef':{'name':'absent'}}]");
    }
}

static void add_container(struct spec *s, enum role role, unsigned index)
{
    buf_printf(s->to, "%s{'name':'%s%u','image':'%s'", index > 0 ? "," : "",
               role == MAIN ? "main" : "init", index,
               rng_percent(s->rng, 6) ? PICK(s, "app:missing", "app:missing", "App::")
                                      : PICK(s, "app:1", "app:2"));
    buf_printf(s->to, ",'command':[%s]",
               role == INIT && rng_percent(s->rng, 80)
                   ? PICK(s, "'exit','0','0'", "'exit','0','4'")
                   : PICK(s, "'serve'", "'serve'", "'serve'", "'stubborn'", "'flaky','1'",
                          "'flaky','3'", "'absent'", "'exit','0','20'", "'exit','1','0'",
                          "'exit','42','10'"));
    (void)maybe(s, 10, "imagePullPolicy", PICK(s, "'Always'", "'Always'", "'Never'"));
    (void)maybe(s, 10, "terminationMessagePolicy", "'FallbackToLogsOnError'");
    (void)maybe(s, 40, "resources",
                PICK(s, "{'requests':{'cpu':'50m','memory':'32Mi'}}",
                     "{'limits':{'cpu':'100m','memory':'64Mi'}}",
                     "{'requests':{'cpu':'10m'},'limits':{'memory':'64Mi'}}"));
    if (role == SIDECAR) {
        buf_append_str(s->to, ",'restartPolicy':'Always'");
    } else {
        add_restart_policy(s);
    }
    if (role != INIT) {
        add_probe(s, "startupProbe");
        add_probe(s, "readinessProbe");
        add_probe(s, "livenessProbe");
        add_hook(s);
    }
    add_environment(s);
    add_mounts(s);
    buf_append_str(s->to, "}");
}

static void add_volumes(struct spec *s)
{
    for (unsigned i = 0; i < ARRAY_LEN(volumes); i++) {
        if (rng_percent(s->rng, 15)) {
            buf_printf(s->to, "%s{'name':'v%u',%s}", s->volumes != 0 ? "," : "", i, volumes[i]);
            s->volumes |= 1U << i;
        }
    }
}

void sim_pod_spec(struct buf *to, struct rng *rng)
{
    struct spec s = {.to = to, .rng = rng};
    uint64_t n_inits = rng_percent(rng, 50) ? rng_between(rng, 1, 3) : 0;
    uint64_t n_mains = rng_between(rng, 1, 2);
    size_t start = to->len;

    buf_append_str(to, "{'volumes':[");
    add_volumes(&s);
    buf_append_str(to, "],'initContainers':[");
    for (unsigned i = 0; i < n_inits; i++) {
        add_container(&s, rng_percent(rng, 35) ? SIDECAR : INIT, i);
    }
    buf_append_str(to, "],'containers':[");
    for (unsigned i = 0; i < n_mains; i++) {
        add_container(&s, MAIN, i);
    }
    buf_append_str(to, "]");
    (void)maybe(&s, 60, "restartPolicy", PICK(&s, "'Never'", "'OnFailure'"));
    (void)maybe(&s, 70, "terminationGracePeriodSeconds", PICK(&s, "2", "10"));
    (void)maybe(&s, 12, "activeDeadlineSeconds", PICK(&s, "1", "20", "90"));
    (void)maybe(&s, 8, "hostNetwork", "true");
    (void)maybe(&s, 8, "resources", "{'limits':{'cpu':'500m','memory':'512Mi'}}");
    (void)maybe(&s, 10, "readinessGates",
                PICK(&s, "[{'conditionType':'sim/gate'}]", "[{'conditionType':'Initialized'}]"));
    if (!maybe(&s, 15, "securityContext", "{'runAsUser':1000,'fsGroup':2000}")) {
        /* The node rejects this pod. */
        (void)maybe(&s, 4, "securityContext", "{'sysctls':[{'name':'kernel.msgmax','value':'1'}]}");
    }
    buf_append_str(to, "}");
    for (size_t i = start; i < to->len; i++) {
        to->data[i] = to->data[i] == '\'' ? '"' : to->data[i];
    }
}
