/* The phase of a pod, from the states of its containers: the cases of Kubernetes' own description
 * of the life of pods. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/worker/worker.h"

/* A letter is a container:
 *
 *   w  waits for its first start      r  runs
 *   0  has ended well                 1  has failed
 *   b  failed, and waits to be started again (CrashLoopBackOff)
 *   -  nothing is known of it
 *
 * Those before a slash are init containers; in capitals they are sidecars. */
struct phase_case {
    const char *always;
    const char *on_failure;
    const char *never;
    const char *containers;
};

static const char *state_of(char letter)
{
    switch (letter) {
    case 'w':
        return "'state':{'waiting':{'reason':'ContainerCreating'}}";
    case 'r':
    case 'R':
        return "'started':true,'ready':true,'state':{'running':{'startedAt':"
               "'2023-11-14T22:00:05Z'}}";
    case '0':
        return "'ready':true,'state':{'terminated':{'exitCode':0}}";
    case '1':
        return "'state':{'terminated':{'exitCode':1}}";
    case 'b':
        return "'restartCount':3,'lastState':{'terminated':{'exitCode':1}},"
               "'state':{'waiting':{'reason':'CrashLoopBackOff'}}";
    default:
        return NULL;
    }
}

/* The members of specification and status for the letters from `at` to `end`. */
static void
write_list(const char *at, const char *end, bool init, struct buf *spec, struct buf *status)
{
    const char *gap = "";
    const char *status_gap = "";

    buf_printf(spec, "'%s':[", init ? "initContainers" : "containers");
    buf_printf(status, "'%s':[", init ? "initContainerStatuses" : "containerStatuses");
    for (; at < end; at++) {
        const char *state = state_of(*at);

        buf_printf(spec, "%s{'name':'%c%d','image':'i'%s}", gap, init ? 'i' : 'c', (int)(end - at),
                   *at == 'R' ? ",'restartPolicy':'Always'" : "");
        gap = ",";
        if (state != NULL) {
            buf_printf(status, "%s{'name':'%c%d',%s}", status_gap, init ? 'i' : 'c',
                       (int)(end - at), state);
            status_gap = ",";
        }
    }
    buf_append_str(spec, "]");
    buf_append_str(status, "]");
}

static void assert_phase(const char *containers, const char *policy, const char *expected)
{
    const char *slash = strchr(containers, '/');
    const char *mains = slash != NULL ? slash + 1 : containers;
    struct kubelet_worker *w;
    yyjson_mut_doc *doc;
    BUF(status);
    BUF(pod);

    print_message("%s %s\n", containers, policy);
    buf_printf(&pod,
               "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{"
               "'restartPolicy':'%s',",
               policy);
    if (slash != NULL) {
        write_list(containers, slash, true, &pod, &status);
        buf_append_str(&pod, ",");
        buf_append_str(&status, ",");
    }
    write_list(mains, mains + strlen(mains), false, &pod, &status);
    buf_append_str(&pod, "},'status':{'startTime':'2023-11-14T22:00:00Z','podIP':'10.0.0.7',");
    buf_append_view(&pod, buf_view(&status));
    buf_append(&pod, "}}", 3);
    doc = doc_of((const char *)pod.data);
    assert_int_equal(kubelet_worker_new(yyjson_mut_doc_get_root(doc), INT64_C(1700000000000), &w),
                     0);
    assert_string_equal(kubelet_worker_phase(w), expected);
    kubelet_worker_free(w);
    yyjson_mut_doc_free(doc);
}

TEST(phases)
{
    static const struct phase_case cases[] = {
        /* Always,  OnFailure,   Never */
        {"Pending", "Pending", "Pending", "--"},
        {"Pending", "Pending", "Pending", "w"},
        {"Pending", "Pending", "Pending", "rw"},
        {"Pending", "Pending", "Pending", "r-"},
        {"Pending", "Pending", "Pending", "0w"},
        {"Running", "Running", "Running", "r"},
        {"Running", "Running", "Running", "rr"},
        {"Running", "Running", "Running", "r0"},
        {"Running", "Running", "Running", "r1"},
        {"Running", "Succeeded", "Succeeded", "00"},
        {"Running", "Running", "Failed", "11"},
        {"Running", "Running", "Failed", "01"},
        {"Running", "Running", "Running", "rb"},
        {"Running", "Running", "Running", "b"},
        /* The others wait for init containers. */
        {"Pending", "Pending", "Pending", "w/w"},
        {"Pending", "Pending", "Pending", "-/-"},
        {"Pending", "Pending", "Pending", "r/w"},
        {"Pending", "Pending", "Pending", "0/w"},
        {"Pending", "Pending", "Pending", "0w/w"},
        {"Pending", "Pending", "Failed", "1/w"},
        {"Pending", "Pending", "Failed", "b/w"},
        {"Running", "Running", "Running", "0/r"},
        {"Running", "Succeeded", "Succeeded", "0/0"},
        {"Running", "Running", "Failed", "0/1"},
        {"Running", "Running", "Running", "00/r0"},
        /* Sidecars run beside them; a pod is not over before they are. */
        {"Pending", "Pending", "Pending", "R/w"},
        {"Running", "Running", "Running", "R/r"},
        {"Running", "Running", "Running", "R/0"},
        {"Running", "Running", "Running", "R/1"},
        {"Running", "Running", "Running", "R0/r"},
        {"Pending", "Pending", "Pending", "R1/w"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_phase(cases[i].containers, "Always", cases[i].always);
        assert_phase(cases[i].containers, "OnFailure", cases[i].on_failure);
        assert_phase(cases[i].containers, "Never", cases[i].never);
    }
}
