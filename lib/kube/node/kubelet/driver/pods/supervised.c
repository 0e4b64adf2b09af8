/* Static pods whose processes a supervisor runs: the control plane on a node of `keelson start`.
 * The manifest names the process's log, and a state file that holds "PID ready" while the process
 * runs. Such a pod is reported like any other, but nothing is started, probed or stopped for it. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/pods/probes.h"

#define PROCESS     "keelson.io/process"
#define PROCESS_LOG "keelson.io/process-log"

void supervised_init(struct pod *p)
{
    yyjson_mut_val *metadata = kube_json_get(pod_object(p), "metadata");
    yyjson_mut_val *annotations = kube_json_get(metadata, "annotations");
    struct kvs_view path = kube_json_get_str(annotations, PROCESS);
    struct kvs_view log = kube_json_get_str(annotations, PROCESS_LOG);

    p->process = path.len > 0 ? kvs_strndup(path.data, path.len) : NULL;
    p->process_log = path.len > 0 ? kvs_strndup(log.data, log.len) : NULL;
    if (p->process != NULL) { /* the supervisor probes it */
        probes_fini(p);
        p->probers = NULL;
        p->n_probers = 0;
        p->worker->containers[0].probed = false;
        p->worker->containers[0].pre_stop_sleep_s = 0;
    }
}

/* Returns the pid and the time at which the process became ready; 0 if it is not ready. */
static int read_process(const char *path, int64_t *ret_started_ms)
{
    FILE *file = fopen(path, "re");
    char state[16] = "";
    struct stat info;
    int pid = 0;

    if (file == NULL) {
        return 0;
    }
    if (fscanf(file, "%d %15s", &pid, state) != 2 || strcmp(state, "ready") != 0 ||
        fstat(fileno(file), &info) != 0) {
        pid = 0;
    } else {
        *ret_started_ms = (int64_t)info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000;
    }
    (void)fclose(file);
    return pid;
}

void supervised_look(struct pod *p)
{
    struct kubelet_container *c = &p->worker->containers[0];
    int64_t now_ms = kubelet_now_ms(p->kubelet);
    int64_t started_ms = 0;
    int pid = read_process(p->process, &started_ms);
    char id[320];

    kubelet_worker_see_sandbox(p->worker, p->worker->uid, NULL, 0, true, now_ms);
    (void)snprintf(id, sizeof id, "%.200s-%d", p->worker->name, pid);
    c->listed = pid != 0;
    if (pid != 0 && kubelet_worker_is_news(p->worker, 0, id, KUBELET_RUNNING)) {
        bool again = c->run.id != NULL;

        kubelet_worker_see(p->worker, 0,
                           &(struct kubelet_seen){.id = id,
                                                  .image = c->image,
                                                  .image_id = c->image,
                                                  .state = KUBELET_RUNNING,
                                                  .attempt = c->restarts + again,
                                                  .started_ms = started_ms},
                           now_ms);
    }
}
