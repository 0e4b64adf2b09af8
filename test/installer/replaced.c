/* What a command does differently on a simulated machine. The linker replaces each function X with
 * the __wrap_X here, and takes this file in place of api_wire.c and progress.c. In the model's own
 * process, the replacements do what the originals do. */
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/pem.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/file.h"
#include "base/program.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/procedures/progress.h"
#include "cluster/installed/state/keys.h"
#include "cluster/migrate/origin.h"
#include "cluster/script/api_wire.h"
#include "cluster/script/files.h"
#include "world.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */

enum { STATUS_KILLED = 99, DEPTH_MAX = 8 };

static struct {
    bool is_child;
    enum machine_id machine;
    int socket;
    struct fault fault;
    int n_steps;
    struct {
        int number;
        int effects;
    } open[DEPTH_MAX]; /* the steps that have begun and not ended */
    int depth;
    bool is_failing;
    uint64_t paused_ms;
    yyjson_mut_val *last; /* the answer for the last program or connection */
} self;

void child_begin(enum machine_id m, int socket, struct fault fault)
{
    self.is_child = true;
    self.machine = m;
    self.socket = socket;
    self.fault = fault;
}

/* --- messages --------------------------------------------------------------------------------- */

void wire_send(int socket, yyjson_mut_val *message)
{
    const char *text = json_text(message);

    EXPECT(file_write_all(socket, view_str(textf("%08zx%s", strlen(text), text))) == 0);
}

yyjson_mut_val *wire_receive(int socket)
{
    char head[9] = "";
    size_t len;
    char *text;

    if (recv(socket, head, sizeof head - 1, MSG_WAITALL) != sizeof head - 1) {
        return NULL;
    }
    len = strtoul(head, NULL, 16);
    text = scratch_alloc(len);
    EXPECT(recv(socket, text, len, MSG_WAITALL) == (ssize_t)len);
    return json_parse(view_make(text, len));
}

static yyjson_mut_val *ask(yyjson_mut_val *request)
{
    wire_send(self.socket, request);
    return wire_receive(self.socket);
}

static void tell(const char *kind)
{
    wire_send(self.socket, jsonf("{\"kind\":\"%s\"}", kind));
}

/* --- steps and faults ------------------------------------------------------------------------- */

static void strike(void)
{
    tell("struck");
    if (self.fault.kills) {
        (void)fflush(stdout);
        _exit(STATUS_KILLED);
    }
    self.is_failing = true;
}

/* Counts an effect. Returns whether the fault is at this one. */
static bool count_effect(void)
{
    bool is_hit = false;

    for (int i = 0; i < self.depth; i++) {
        self.open[i].effects++;
        is_hit = is_hit || (self.open[i].number == self.fault.step &&
                            self.open[i].effects == self.fault.effect);
    }
    return is_hit;
}

struct effect {
    bool fails;
    bool is_last;
};

static struct effect begin_effect(void)
{
    bool is_hit = self.is_child && count_effect();

    if (is_hit && !self.fault.kills) {
        strike();
    }
    return (struct effect){self.is_failing, is_hit && self.fault.kills};
}

static bool end_effect(struct effect effect, bool ok)
{
    if (effect.is_last) {
        strike();
    }
    return ok;
}

void progress_begin(const char *step, bool is_shown)
{
    (void)is_shown;
    EXPECT(self.depth < DEPTH_MAX);
    self.open[self.depth].number = ++self.n_steps;
    self.open[self.depth++].effects = 0;
    if (self.n_steps == self.fault.step) {
        (void)printf("(the fault is in: %s)\n", step);
        if (self.fault.effect == 0) {
            strike();
        }
    }
}

void progress_end(const char *step, bool is_shown, bool ok)
{
    (void)is_shown;
    self.depth--;
    if (self.open[self.depth].number == self.fault.step) {
        self.is_failing = false;
    }
    wire_send(self.socket,
              jsonf("{\"kind\":\"step\",\"name\":%s,\"number\":%d,\"effects\":%d,\"depth\":%d}",
                    text_quoted(step), self.open[self.depth].number, self.open[self.depth].effects,
                    self.depth));
    if (!ok) {
        (void)printf("(failed: %s)\n", step);
    }
}

/* --- files ------------------------------------------------------------------------------------ */

bool __real_files_write(const char *path, struct kvs_view content, mode_t mode);
bool __real_files_remove(const char *path);
bool __real_files_clear(const char *path);
bool __real_files_link(const char *target, const char *path);

static struct effect begin_change(bool changes)
{
    if (!self.is_child || !changes) {
        return (struct effect){0};
    }
    tell("change");
    return begin_effect();
}

static bool broken_disk(const char *path)
{
    return fail("cannot change %s: Input/output error", path);
}

bool __wrap_files_write(const char *path, struct kvs_view content, mode_t mode)
{
    struct kvs_view old = files_read(path);
    struct effect e = begin_change(old.data == NULL || !view_equal(old, content));

    return e.fails ? broken_disk(path) : end_effect(e, __real_files_write(path, content, mode));
}

bool __wrap_files_remove(const char *path)
{
    struct effect e = begin_change(files_exists(path));

    return e.fails ? broken_disk(path) : end_effect(e, __real_files_remove(path));
}

bool __wrap_files_clear(const char *path)
{
    struct effect e = begin_change(files_exists(path));

    return e.fails ? broken_disk(path) : end_effect(e, __real_files_clear(path));
}

bool __wrap_files_link(const char *target, const char *path)
{
    struct effect e = begin_change(!text_is(files_link_target(path), target));

    return e.fails ? broken_disk(path) : end_effect(e, __real_files_link(target, path));
}

/* --- programs --------------------------------------------------------------------------------- */

int __wrap_program_start(struct program *p,
                         const struct program_options *options,
                         struct kvs_error *error)
{
    yyjson_mut_val *request = jsonf("{\"kind\":\"program\",\"holdsLock\":%s}",
                                    getenv(HOST_LOCK_HELD) != NULL ? "true" : "false");
    const char *name = basename(options->argv[0]);
    /* The commands take a question that fails for a "no". */
    bool is_question = text_is(name, "journalctl") || strstr(name, "tables") != NULL ||
                       text_is(name, "nft") ||
                       (text_is(name, "systemctl") && text_is(options->argv[1], "show"));
    struct effect e = is_question ? (struct effect){0} : begin_effect();

    (void)p;
    (void)error;
    for (size_t i = 0; options->argv[i] != NULL; i++) {
        json_push(json_list(request, "args"), options->argv[i]);
    }
    self.last = e.fails ? jsonf("{\"output\":\"it was killed\"}") : ask(request);
    return end_effect(e, true) ? 0 : KVS_E_IO;
}

int __wrap_program_finish(struct program *p,
                          const char *name,
                          struct buf *output,
                          struct kvs_error *error)
{
    (void)p;
    (void)name;
    (void)error;
    buf_append_str(output, json_str(self.last, "output"));
    return kube_json_get_bool(self.last, "ok") ? 0 : KVS_E_UNAVAILABLE;
}

void __wrap_programs_delegate(void)
{
}

bool __wrap_runtime_answers(const char *path, unsigned timeout_ms)
{
    (void)timeout_ms;
    return files_exists(path);
}

/* --- the API ---------------------------------------------------------------------------------- */

struct api {
    char *config; /* with the content of its files, as they were when it was opened */
    unsigned timeout_ms;
};

static const char *material(yyjson_mut_val *section, const char *key)
{
    const char *data = json_str(section, textf("%s-data", key));

    return text_of(*data != '\0' ? text_from_base64(data) : files_read(json_str(section, key)));
}

static struct api *open_config(struct kvs_view text, const char *server)
{
    yyjson_mut_val *file = json_from_yaml(text, NULL);
    yyjson_mut_val *cluster =
        json_find(yyjson_mut_arr_get_first(json_find(file, "clusters")), "cluster");
    yyjson_mut_val *user = json_find(yyjson_mut_arr_get_first(json_find(file, "users")), "user");
    yyjson_mut_val *config = jsonf("{\"kind\":\"api\"}");
    struct api *api = kvs_calloc(1, sizeof *api);

    json_set_str(config, "server", server != NULL ? server : json_str(cluster, "server"));
    json_set_str(config, "ca", material(cluster, "certificate-authority"));
    json_set_str(config, "cert", material(user, "client-certificate"));
    json_set_str(config, "token", json_str(user, "token"));
    json_set(config, "isNode",
             strstr(json_str(user, "client-certificate"), "/node.pem") != NULL ? jsonf("true")
                                                                               : NULL);
    *api = (struct api){strdup(json_text(config)), 15000};
    return api;
}

struct api *api_open(const char *kubeconfig, const char *server)
{
    if (kubeconfig != NULL && !files_exists(kubeconfig)) {
        (void)fail("%s: No such file or directory", kubeconfig);
        return NULL;
    }
    return open_config(kubeconfig == NULL ? view_str("") : files_read(kubeconfig), server);
}

struct api *api_open_text(const char *kubeconfig)
{
    return open_config(view_str(kubeconfig), NULL);
}

void api_close(struct api *api)
{
    if (api != NULL) {
        free(api->config);
        kvs_free(api);
    }
}

void api_set_timeout(struct api *api, unsigned timeout_ms)
{
    api->timeout_ms = timeout_ms;
}

unsigned api_timeout(const struct api *api)
{
    return api->timeout_ms;
}

struct api_response api_exchange(struct api *api,
                                 const char *method,
                                 const char *path,
                                 const char *content_type,
                                 const char *body)
{
    yyjson_mut_val *request = json_parse(view_str(api->config));
    struct effect e = begin_effect();
    struct api_response r = {.message = "connection reset by peer"};
    yyjson_mut_val *answer;

    (void)content_type;
    if (e.fails) {
        self.paused_ms += api->timeout_ms; /* which saves the retries */
        return r;
    }
    json_set_str(request, "method", method);
    json_set_str(request, "path", path);
    json_set_str(request, "body", body != NULL ? body : "");
    answer = ask(request);
    r.code = (unsigned)kube_json_get_int(answer, "code", 0);
    r.ok = r.code >= 200 && r.code < 300;
    r.body = r.code == 0 ? NULL : json_find(answer, "body");
    r.message = r.ok ? "" : json_str(answer, "body.message");
    self.paused_ms += r.code == 0 ? 1000 : 0;
    (void)end_effect(e, true);
    return r;
}

void api_get_all(struct api *api, struct api_request *requests, size_t n, unsigned timeout_ms)
{
    for (struct api_request *r = requests; r < requests + n; r++) {
        struct api *own;

        if (r->path == NULL) {
            continue;
        }
        fail_hold();
        own = r->server != NULL ? api_open(r->kubeconfig, r->server) : NULL;
        r->response = (struct api_response){.message = fail_release()};
        if (own != NULL) {
            own->timeout_ms = timeout_ms;
        }
        if (own != NULL || (r->server == NULL && api != NULL)) {
            r->response = api_exchange(own != NULL ? own : api, "GET", r->path, NULL, NULL);
        }
        api_close(own);
    }
}

/* --- the network ------------------------------------------------------------------------------ */

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    const struct sockaddr_in *to = (const void *)address;
    int pair[2];

    (void)len;
    errno = ECONNREFUSED;
    if (address->sa_family != AF_INET) {
        return -1;
    }
    self.last = ask(jsonf("{\"kind\":\"port\",\"address\":\"%s\",\"port\":%u}",
                          address_of_socket(address), ntohs(to->sin_port)));
    errno = ECONNREFUSED;
    if (json_find(self.last, "ca") == NULL ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return -1;
    }
    return dup2(pair[0], fd) < 0 ? -1 : close(pair[0]);
}

int __wrap_bind(int fd, const struct sockaddr *address, socklen_t len)
{
    (void)fd;
    (void)address;
    (void)len;
    return 0;
}

int __wrap_kube_pki_fetch_pinned(int fd,
                                 const uint8_t *pin,
                                 struct buf *to,
                                 struct kvs_error *error)
{
    (void)fd;
    (void)pin;
    (void)error;
    buf_append_str(to, json_str(self.last, "ca"));
    return 0;
}

const char *__wrap_address_interface(const char *address)
{
    return text_is(address, machine_address(self.machine)) ? "eth0" : NULL;
}

const char *__wrap_address_towards(const char *peer)
{
    (void)peer;
    return machine_address(self.machine);
}

const char *__wrap_address_default(bool is_six)
{
    return is_six ? NULL : machine_address(self.machine);
}

yyjson_mut_val *__wrap_address_candidates(const char *interface, bool is_six)
{
    (void)interface;
    return is_six ? jsonf("[]") : jsonf("[\"%s\"]", machine_address(self.machine));
}

int __wrap_gethostname(char *name, size_t size)
{
    return snprintf(name, size, "%s", machine_name(self.machine)) < 0 ? -1 : 0;
}

bool __wrap_firewall_has_nftables(void)
{
    return true;
}

/* --- time ------------------------------------------------------------------------------------- */

int __real_poll(struct pollfd *fds, nfds_t n, int timeout_ms);
time_t __real_time(time_t *ret);

/* Each process has its own clock, which moves only while it waits. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    *now =
        (struct timespec){(time_t)(self.paused_ms / 1000), (long)(self.paused_ms % 1000) * 1000000};
    return 0;
}

int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
    if (n > 0) {
        return __real_poll(fds, n, timeout_ms);
    }
    self.paused_ms += 2000 + (unsigned)timeout_ms; /* which makes for fewer attempts */
    (void)ask(jsonf("{\"kind\":\"pause\"}"));
    return 0;
}

time_t __wrap_time(time_t *ret)
{
    time_t now = __real_time(NULL) + (time_t)world.clock_s;

    if (ret != NULL) {
        *ret = now;
    }
    return now;
}

/* --- what takes long, or needs a real machine --------------------------------------------------
 */

/* An RSA key would take most of the test's time. */
int __wrap_kube_pki_ensure_key(const char *private_file,
                               const char *public_file,
                               struct kvs_error *error)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    FILE *files[] = {fopen(private_file, "we"), fopen(public_file, "we")};

    (void)error;
    EXPECT(PEM_write_PrivateKey(files[0], key, NULL, NULL, 0, NULL, NULL) == 1 &&
           fclose(files[0]) == 0);
    EXPECT(PEM_write_PUBKEY(files[1], key) == 1 && fclose(files[1]) == 0);
    EVP_PKEY_free(key);
    return 0;
}

/* It sends packets from a pod's position. */
bool __wrap_doctor_check_setup(const struct host *h)
{
    (void)h;
    return true;
}

void __wrap_doctor_check_traffic(void *doctor)
{
    (void)doctor;
}

/* A server of kubeadm, whose etcd is the snapshot /old/etcd. test/cluster reads real files. */
struct origin *__wrap_origin_read(const char *root)
{
    struct origin *origin = origin_blank();

    (void)root;
    origin->kind = "kubeadm";
    origin->unit = "kubelet.service";
    origin->is_server = true;
    origin->store = "/old/etcd";
    json_push(origin->nodes, "s1");
    origin->keys = json_parse(files_read("/old/keys.json"));
    return origin;
}

bool __wrap_old_cluster_examine(struct origin *origin)
{
    (void)origin;
    return true;
}

struct api *__wrap_old_cluster_open(struct origin *origin, const char *contact)
{
    (void)origin;
    (void)contact;
    return api_open(NULL, NULL);
}

/* The model has no pods, images or packets to measure. */
bool __wrap_baseline_take(struct origin *origin, struct api *api, const char *node, bool is_first)
{
    (void)origin;
    (void)api;
    (void)node;
    (void)is_first;
    return true;
}

/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
