/* What the control plane's node runs, as manifests of static pods: the folder that a kubelet finds
 * in /etc/kubernetes/manifests. The processes are the supervisor's; the manifests say what they
 * are. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cluster/local/cluster.h"
#include "kube/object/schema/version.h"

/* One static pod. Requests and probes are kubeadm's. */
struct manifest {
    const char *name;
    const char *part; /* whose command it shows; NULL: of the part with this name */
    const char *cpu;
    const char *path; /* that tells whether it is well, over HTTPS; NULL: who answers is */
    unsigned port;    /* 0: nobody is asked */
};

/* In double quotes, YAML reads what JSON would. */
static void write_quoted(FILE *to, const char *text)
{
    (void)fputc('"', to);
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\') {
            (void)fputc('\\', to);
        }
        (void)fputc(*text, to);
    }
    (void)fputc('"', to);
}

static void write_probe(FILE *to, const struct manifest *m, const char *name, unsigned failures)
{
    if (m->port == 0) {
        return;
    }
    (void)fprintf(to, "    %s:\n      failureThreshold: %u\n      timeoutSeconds: 15\n", name,
                  failures);
    if (m->path != NULL) {
        (void)fprintf(to, "      httpGet: {host: 127.0.0.1, path: %s, port: %u, scheme: HTTPS}\n",
                      m->path, m->port);
    } else {
        (void)fprintf(to, "      tcpSocket: {host: 127.0.0.1, port: %u}\n", m->port);
    }
}

static void write_volumes(FILE *to, const struct cluster *c)
{
    (void)fputs("  volumes:\n  - name: data\n    hostPath:\n      type: DirectoryOrCreate\n"
                "      path: ",
                to);
    write_quoted(to, c->dir);
    (void)fputc('\n', to);
}

/* For a kubelet that would start the process otherwise. */
static void write_process(FILE *to, const struct cluster *c, const struct part *part)
{
    char path[CLUSTER_PATH_MAX];

    if (c->options.machines > 0) {
        (void)snprintf(path, sizeof path, "%.900s/%s.pid", c->run_dir, part->name);
        (void)fputs("  annotations:\n    keelson.io/process: ", to);
        write_quoted(to, path);
        (void)snprintf(path, sizeof path, "%.900s/%s.log", c->log_dir, part->name);
        (void)fputs("\n    keelson.io/process-log: ", to);
        write_quoted(to, path);
        (void)fputc('\n', to);
    }
}

static void
write_manifest(FILE *to, const struct cluster *c, const struct manifest *m, const struct part *part)
{
    (void)fprintf(to,
                  "apiVersion: v1\nkind: Pod\nmetadata:\n  name: %s\n  namespace: kube-system\n"
                  "  labels:\n    component: %s\n    tier: control-plane\n",
                  m->name, m->name);
    write_process(to, c, part);
    (void)fprintf(to,
                  "spec:\n  hostNetwork: true\n  priorityClassName: system-node-critical\n"
                  "  securityContext:\n    seccompProfile:\n      type: RuntimeDefault\n"
                  "  containers:\n  - name: %s\n    image: keelson/%s:" KUBE_VERSION "\n"
                  "    imagePullPolicy: IfNotPresent\n    command:\n",
                  m->name, m->name);
    for (size_t i = 0; part->args[i] != NULL; i++) {
        (void)fputs("    - ", to);
        write_quoted(to, part->args[i]);
        (void)fputc('\n', to);
    }
    (void)fprintf(to, "    resources:\n      requests:\n        cpu: %s\n", m->cpu);
    write_probe(to, m, "livenessProbe", 8);
    write_probe(to, m, "startupProbe", 24);
    (void)fputs("    volumeMounts:\n    - name: data\n      mountPath: ", to);
    write_quoted(to, c->dir);
    (void)fputc('\n', to);
    write_volumes(to, c);
}

static const struct part *manifest_part(const struct cluster *c, const struct manifest *m)
{
    const char *name = m->part != NULL ? m->part : m->name;

    for (size_t i = 0; i < c->n_parts; i++) {
        if (strcmp(c->parts[i].name, name) == 0) {
            return &c->parts[i];
        }
    }
    return NULL;
}

static int
manifest_write(const struct cluster *c, const struct manifest *m, struct kvs_error *error)
{
    const struct part *part = manifest_part(c, m);
    char path[CLUSTER_PATH_MAX];
    FILE *file;

    (void)snprintf(path, sizeof path, "%.900s/%s.yaml", c->manifest_dir, m->name);
    file = fopen(path, "we");
    if (file != NULL) {
        write_manifest(file, c, m, part);
    }
    if (file == NULL || fclose(file) != 0) {
        error->code = KVS_E_IO;
        (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", path, strerror(errno));
        return KVS_E_IO;
    }
    return 0;
}

int cluster_write_manifests(const struct cluster *c, struct kvs_error *error)
{
    /* A store inside the API server is that process. */
    const char *store = cluster_embeds_store(c) ? "kube-apiserver" : "etcd-1";
    const struct manifest manifests[] = {
        {"etcd", store, "100m", NULL, c->options.store_port},
        {"kube-apiserver", NULL, "250m", "/livez", c->options.port},
        {"kube-controller-manager", NULL, "200m", NULL, 0},
        {"kube-scheduler", NULL, "100m", NULL, 0},
    };
    int err = 0;

    for (size_t i = 0; err == 0 && i < sizeof manifests / sizeof manifests[0]; i++) {
        err = manifest_write(c, &manifests[i], error);
    }
    return err;
}
