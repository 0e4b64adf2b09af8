#include "cluster/installed/machine/runtime.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/path.h"
#include "cluster/installed/machine/http_proxy.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime_ask.h"
#include "cluster/plan/paths.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/text/names.h"

/* A third name of the socket, by which we recognize the usual one after containerd has ended. */
#define OFFERED HOST_RUN "/offered.sock"

enum { ANSWER_MS = 5000 };

/* Not the PATH, which differs between the user's commands and the agent. */
static const char *find_program(const char *name)
{
    static const char *const folders[] = {
        "/usr/local/sbin",           "/usr/local/bin", "/usr/sbin", "/usr/bin",
        "/usr/local/nvidia/toolkit", "/opt/kata/bin"};

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        const char *path = textf("%s/%s", folders[i], name);

        if (access(path, X_OK) == 0) {
            return path;
        }
    }
    return NULL;
}

yyjson_mut_val *runtime_handlers(const struct host *h)
{
    static const char *const known[][2] = {{"crun", "crun"},
                                           {"kata", "containerd-shim-kata-v2"},
                                           {"nvidia", "nvidia-container-runtime"},
                                           {"nvidia-cdi", "nvidia-container-runtime.cdi"},
                                           {"runsc", "containerd-shim-runsc-v1"}};
    yyjson_mut_val *handlers = jsonf("{}");

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        const char *program = find_program(known[i][1]);

        if (program != NULL) {
            json_set_str(handlers, known[i][0], program);
        }
    }
    json_merge(handlers, h->runtime_handlers);
    return handlers;
}

/* --- settings --------------------------------------------------------------------------------- */

static bool is_plain_path(struct kvs_view path)
{
    for (size_t i = 0; i < path.len; i++) {
        unsigned char c = ((const unsigned char *)path.data)[i];

        if (c < ' ' || c == 0x7f) {
            return false;
        }
    }
    return view_starts_with(path, "/");
}

bool runtime_check_endpoint(const char *key, yyjson_mut_val *value)
{
    struct kvs_view path = kube_json_str(value);

    (void)view_cut_prefix(path, "unix://", &path);
    if (!is_plain_path(path) || path.len >= sizeof((struct sockaddr_un){0}).sun_path) {
        return fail("%s: %s is not the path of a socket, such as " RUNTIME_USUAL_SOCKET, key,
                    json_text(value));
    }
    return yyjson_mut_set_str(value, text_of(path));
}

bool runtime_check_default(const char *key, yyjson_mut_val *value)
{
    struct kube_name_messages messages;

    return kube_name_dns1123_label(kube_json_str(value), &messages) ||
           fail("%s: %s is not a name of lowercase letters, digits and '-'", key, json_text(value));
}

bool runtime_check_handlers(const char *key, yyjson_mut_val *value)
{
    JSON_EACH_KEY(name, value) {
        yyjson_mut_val *program = yyjson_mut_obj_iter_get_val(name);

        if (!runtime_check_default(key, name)) {
            return false;
        }
        if (yyjson_mut_equals_str(name, "runc")) {
            return fail("%s: runc is included; use another name, and set defaultRuntime", key);
        }
        if (!is_plain_path(kube_json_str(program)) || !run_exists(json_str(program, ""))) {
            return fail("%s: %s is not the absolute path of a program", key, json_text(program));
        }
    }
    return yyjson_mut_is_obj(value) || fail("%s must map names to programs", key);
}

static bool is_usable(const struct host *h)
{
    const char *name = runtime_name(h);

    return name != NULL &&
           (!text_is(name, "docker") || find_program("ip") != NULL || run_exists("ip") ||
            fail("runtimeEndpoint: cri-dockerd reads the addresses of pods with the program ip; "
                 "install iproute2"));
}

static bool place_endpoint(struct host *h, const char *endpoint)
{
    if (files_exists(HOST_MACHINE) && !text_is(endpoint, h->runtime_endpoint)) {
        return fail("runtimeEndpoint: a member keeps its runtime; run keelson reset first");
    }
    if (!runtime_answers(endpoint, ANSWER_MS)) {
        return fail("runtimeEndpoint: no container runtime answers on %s", endpoint);
    }
    h->runtime_endpoint = endpoint;
    return is_usable(h);
}

bool runtime_place(struct host *h, const struct given *given)
{
    const char *preferred;

    if (*given->runtime_endpoint != '\0' && !place_endpoint(h, given->runtime_endpoint)) {
        return false;
    }
    if (given->runtime_handlers != NULL) {
        h->runtime_handlers = given->runtime_handlers;
    }
    if (*given->default_runtime != '\0') {
        h->default_runtime = given->default_runtime;
    }
    preferred = h->default_runtime;
    if (!runtime_is_ours(h) && (*preferred != '\0' || !kube_json_is_empty(h->runtime_handlers))) {
        return fail("with runtimeEndpoint, handlers belong in that runtime's own configuration");
    }
    return *preferred == '\0' || text_is(preferred, "runc") ||
           kube_json_get(runtime_handlers(h), preferred) != NULL ||
           fail("defaultRuntime: this machine has no handler %s; add it to runtimeHandlers",
                preferred);
}

void runtime_warn_of_unused(const struct host *h)
{
    if (runtime_is_ours(h)) {
        return;
    }
    if (!kube_json_is_empty(h->cluster.registries) ||
        !kube_json_is_empty(kube_json_get(h->cluster.components, "containerd")) ||
        http_proxy_variables(h) != NULL || !files_is_empty(HOST_DROP_INS)) {
        (void)fail("warning: the runtime at %s does not get Keelson's registries, proxy, flags or "
                   "drop-in files; put them into its own configuration",
                   runtime_socket(h));
    }
}

/* --- the socket ------------------------------------------------------------------------------- */

bool runtime_is_ours(const struct host *h)
{
    return *h->runtime_endpoint == '\0';
}

const char *runtime_socket(const struct host *h)
{
    return runtime_is_ours(h) ? HOST_SOCKET : h->runtime_endpoint;
}

/* A server of HTTP/2 answers the preface with its settings. Starting ctr takes much longer. */
bool runtime_answers(const char *socket_path, unsigned timeout_ms)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    char answer[64];
    bool ok;

    if (fd < 0) {
        return false;
    }
    (void)path_format(address.sun_path, sizeof address.sun_path, "%s", socket_path);
    ok = connect(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
         send(fd, preface, sizeof preface - 1, MSG_NOSIGNAL) > 0 &&
         poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)timeout_ms) > 0 &&
         read(fd, answer, sizeof answer) > 0;
    (void)close(fd);
    return ok;
}

bool runtime_is_current(void)
{
    return capable_containerd_version(host_program("ctr")) == 2;
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat a;
    struct stat b;

    return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

void runtime_withdraw_socket(void)
{
    if (is_same_file(RUNTIME_USUAL_SOCKET, OFFERED) ||
        text_is(files_link_target(RUNTIME_USUAL_SOCKET), HOST_SOCKET)) {
        (void)unlink(RUNTIME_USUAL_SOCKET);
    }
    (void)unlink(OFFERED);
}

/* A hard link, because pods often mount only the socket's folder. */
void runtime_offer_socket(void)
{
    if (is_same_file(RUNTIME_USUAL_SOCKET, HOST_SOCKET)) {
        return;
    }
    runtime_withdraw_socket();
    if (files_exists(RUNTIME_USUAL_SOCKET) || find_program("containerd") != NULL ||
        files_exists("/snap/docker") || link(HOST_SOCKET, OFFERED) != 0) {
        return;
    }
    (void)mkdir(files_parent(RUNTIME_USUAL_SOCKET), 0711);
    if (link(OFFERED, RUNTIME_USUAL_SOCKET) != 0 && errno == EXDEV) {
        (void)!symlink(HOST_SOCKET, RUNTIME_USUAL_SOCKET);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static void take_runtime_name(void *ctx, const void *answer)
{
    json_push(ctx, cri_text(((const Cri__VersionResponse *)answer)->runtime_name));
}

static void take_sandboxes(void *ctx, const void *answer)
{
    const Cri__ListPodSandboxResponse *list = answer;

    for (size_t i = 0; i < list->n_items; i++) {
        json_push(ctx, cri_text(list->items[i]->id));
    }
}

static void take_tags(void *ctx, const void *answer)
{
    const Cri__ListImagesResponse *list = answer;

    for (size_t i = 0; i < list->n_images; i++) {
        for (size_t j = 0; j < list->images[i]->n_repo_tags; j++) {
            json_push(ctx, list->images[i]->repo_tags[j]);
        }
    }
}

/* Returns the JSON list that `take` (may be NULL) has filled. */
static yyjson_mut_val *call(const struct host *h,
                            enum cri_method method,
                            void *message,
                            void (*take)(void *ctx, const void *answer))
{
    const struct runtime_request request = {method, message, .take = take, .ctx = jsonf("[]")};

    return runtime_ask(runtime_socket(h), &request) ? request.ctx : NULL;
}

const char *runtime_name(const struct host *h)
{
    Cri__VersionRequest request = {.version = "0.1.0"};

    return runtime_is_ours(h) ? "containerd"
                              : yyjson_mut_get_str(yyjson_mut_arr_get_first(
                                    call(h, CRI_VERSION, &request, take_runtime_name)));
}

yyjson_mut_val *runtime_images(const struct host *h)
{
    return call(h, CRI_LIST_IMAGES, NULL, take_tags);
}

bool runtime_remove_pods(const struct host *h)
{
    yyjson_mut_val *pods = call(h, CRI_LIST_SANDBOXES, NULL, take_sandboxes);
    bool ok = pods != NULL;

    JSON_EACH(pod, pods) {
        Cri__SandboxRequest *request = CRI_SANDBOX(json_str(pod, ""));

        ok = call(h, CRI_STOP_SANDBOX, request, NULL) != NULL &&
             call(h, CRI_REMOVE_SANDBOX, request, NULL) != NULL && ok;
    }
    return ok;
}
