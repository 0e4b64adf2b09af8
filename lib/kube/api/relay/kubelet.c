#include "kube/api/relay/kubelet.h"

#include <ctype.h>
#include <string.h>

#include "base/view.h"
#include "kube/api/relay/params.h"
#include "kube/object/text/timestamp.h"

enum { KUBELET_PORT = 10250 };

/* --- the node --------------------------------------------------------------------------------- */

static struct kvs_view node_address(yyjson_mut_val *addresses, struct kvs_view type)
{
    JSON_EACH(address, addresses) {
        struct kvs_view text = kube_json_get_str(address, "address");

        if (view_equal(kube_json_get_str(address, "type"), type) && text.len > 0) {
            return text;
        }
    }
    return view_make("", 0);
}

static void node_refuse(yyjson_mut_val *addresses, struct kube_status *status)
{
    BUF(text);

    buf_append_str(&text, "no preferred addresses found; known addresses: [");
    JSON_EACH(address, addresses) {
        buf_append_str(&text, JSON_INDEX(address) == 0 ? "{" : " {");
        buf_append_view(&text, kube_json_get_str(address, "type"));
        buf_append_str(&text, " ");
        buf_append_view(&text, kube_json_get_str(address, "address"));
        buf_append_str(&text, "}");
    }
    buf_append_str(&text, "]");
    kube_status_plain(status, 500, buf_view(&text));
}

/* The node chooses this text, and it is used in request lines; a slash would make it a unix
 * socket. */
static bool is_host(struct kvs_view text)
{
    const unsigned char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (!isalnum(at[i]) && (at[i] == '\0' || strchr(".:-_%", at[i]) == NULL)) {
            return false;
        }
    }
    return text.len > 0;
}

int relay_kubelet_address(yyjson_mut_val *node,
                          const char *types,
                          struct net_addr *ret_address,
                          struct kube_status *status)
{
    yyjson_mut_val *addresses = kube_json_get(kube_json_get(node, "status"), "addresses");
    yyjson_mut_val *endpoint = kube_json_get(
        kube_json_get(kube_json_get(node, "status"), "daemonEndpoints"), "kubeletEndpoint");
    int64_t port = kube_json_get_int(endpoint, "Port", 0);
    struct kvs_view type;

    while (view_next_item(&types, &type)) {
        struct kvs_view host = node_address(addresses, type);

        if (is_host(host) && host.len < sizeof ret_address->host) {
            *ret_address = (struct net_addr){.port = port > 0 && port <= UINT16_MAX ? (uint16_t)port
                                                                                    : KUBELET_PORT,
                                             .tls = true};
            memcpy(ret_address->host, host.data, host.len);
            return 0;
        }
    }
    node_refuse(addresses, status);
    return KVS_E_INVALID;
}

/* --- the container ---------------------------------------------------------------------------- */

static const char *const container_lists[] = {"initContainers", "containers",
                                              "ephemeralContainers"};

static bool container_find(yyjson_mut_val *spec, struct kvs_view wanted, struct kvs_view *ret_name)
{
    for (size_t list = 0; list < ARRAY_LEN(container_lists); list++) {
        JSON_EACH(container, kube_json_get(spec, container_lists[list])) {
            *ret_name = kube_json_get_str(container, "name");
            if (view_equal(*ret_name, wanted)) {
                return true;
            }
        }
    }
    return false;
}

static void container_choices(yyjson_mut_val *spec, struct buf *to)
{
    const char *before = "";

    for (size_t list = 0; list < ARRAY_LEN(container_lists); list++) {
        JSON_EACH(container, kube_json_get(spec, container_lists[list])) {
            buf_append_str(to, before);
            buf_append_view(to, kube_json_get_str(container, "name"));
            before = " ";
        }
    }
}

int relay_container(yyjson_mut_val *pod,
                    struct kvs_view wanted,
                    struct kvs_view *ret_container,
                    struct kube_status *status)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *containers = kube_json_get(spec, "containers");
    struct kvs_view name = kube_json_get_str(kube_json_get(pod, "metadata"), "name");
    BUF(choices);

    if (wanted.len > 0) {
        if (container_find(spec, wanted, ret_container)) {
            return 0;
        }
        kube_status_bad_request(status, "container %.*s is not valid for pod %.*s", (int)wanted.len,
                                (const char *)wanted.data, (int)name.len, (const char *)name.data);
        return KVS_E_INVALID;
    }
    if (yyjson_mut_arr_size(containers) == 1) {
        *ret_container = kube_json_get_str(yyjson_mut_arr_get_first(containers), "name");
        return 0;
    }
    container_choices(spec, &choices);
    kube_status_bad_request(status,
                            "a container name must be specified for pod %.*s, choose one of: "
                            "[%.*s]",
                            (int)name.len, (const char *)name.data, (int)choices.len,
                            (const char *)choices.data);
    return KVS_E_INVALID;
}

/* Appends /WHAT/NS/POD/CONTAINER for the container of the query. */
static int container_path(const char *what,
                          yyjson_mut_val *pod,
                          struct kvs_view query,
                          struct arena *arena,
                          struct buf *to,
                          struct kube_status *status)
{
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    struct kvs_view container;
    int err = relay_params_text(query, "container", arena, &container);

    if (err == KVS_E_INVALID) {
        kube_status_bad_request(status, "invalid URL escape in query");
    }
    if (err == 0) {
        err = relay_container(pod, container, &container, status);
    }
    if (err != 0) {
        return err;
    }
    buf_append_str(to, what);
    buf_append_view(to, kube_json_get_str(metadata, "namespace"));
    buf_append_str(to, "/");
    buf_append_view(to, kube_json_get_str(metadata, "name"));
    buf_append_str(to, "/");
    buf_append_view(to, container);
    return to->failed ? KVS_E_NOMEM : 0;
}

/* --- logs ------------------------------------------------------------------------------------- */

/* The numeric options of pods/log, and their minimums. */
static const struct {
    const char *name;
    int64_t least;
    const char *refusal;
} log_numbers[] = {
    {"tailLines", 0, "must be greater than or equal to 0"},
    {"limitBytes", 1, "must be greater than 0"},
    {"sinceSeconds", 1, "must be greater than 0"},
};

struct log_number {
    bool is_given;
    int64_t value;
};

static void
log_check(struct kvs_view query, const struct log_number *numbers, struct kube_errors *errors)
{
    struct kube_path none = kube_path_root("");
    struct kvs_view raw;
    bool both = relay_params_find(query, "sinceSeconds", &raw) &&
                relay_params_find(query, "sinceTime", &raw);

    for (size_t i = 0; i < ARRAY_LEN(log_numbers); i++) {
        struct kube_path path = kube_path_root(log_numbers[i].name);

        if (numbers[i].is_given && numbers[i].value < log_numbers[i].least &&
            !(both && strcmp(log_numbers[i].name, "sinceSeconds") == 0)) {
            kube_errors_invalid(errors, &path, kube_bad_int(numbers[i].value),
                                log_numbers[i].refusal);
        }
    }
    if (both) {
        kube_errors_forbidden(errors, &none,
                              "at most one of `sinceTime` or `sinceSeconds` may be specified");
    }
    if (relay_params_find(query, "stream", &raw)) {
        struct kube_path path = kube_path_root("stream");

        kube_errors_forbidden(errors, &path, "may not be specified");
    }
}

/* Rejects values that cannot be parsed. `numbers` gets those of `log_numbers`. */
static int log_check_form(struct kvs_view query,
                          struct arena *arena,
                          struct log_number *numbers,
                          struct kube_status *status)
{
    struct kvs_view raw;
    struct kube_time time;
    BUF(why);
    int err;

    for (size_t i = 0; i < ARRAY_LEN(log_numbers); i++) {
        err = relay_params_text(query, log_numbers[i].name, arena, &raw);
        if (err != 0) {
            return err;
        }
        numbers[i].is_given = raw.len > 0;
        if (raw.len > 0 && !relay_params_number(raw, &numbers[i].value)) {
            kube_status_bad_request(status, "strconv.ParseInt: parsing \"%.*s\": invalid syntax",
                                    (int)raw.len, (const char *)raw.data);
            return KVS_E_INVALID;
        }
    }
    err = relay_params_text(query, "sinceTime", arena, &raw);
    if (err != 0 || raw.len == 0) {
        return err;
    }
    err = kube_time_parse(raw, &time, &why);
    if (err != 0) {
        kube_status_bad_request(status, "%.*s", (int)why.len, (const char *)why.data);
    }
    return err;
}

static int log_validate(yyjson_mut_val *pod,
                        struct kvs_view query,
                        struct arena *arena,
                        struct kube_status *status)
{
    static const struct kube_resource options = {.group = "", .kind = "PodLogOptions"};
    struct kube_errors errors;
    struct log_number numbers[ARRAY_LEN(log_numbers)] = {{0}};
    int err = log_check_form(query, arena, numbers, status);

    if (err != 0) {
        return err;
    }
    kube_errors_init(&errors);
    log_check(query, numbers, &errors);
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(status, &options,
                            kube_json_get_str(kube_json_get(pod, "metadata"), "name"), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

int relay_log_path(yyjson_mut_val *pod,
                   struct kvs_view query,
                   struct arena *arena,
                   struct buf *to,
                   struct kube_status *status)
{
    static const char *const flags[] = {"follow", "previous", "timestamps"};
    static const char *const values[] = {"sinceSeconds", "sinceTime", "tailLines", "limitBytes"};
    const char *before = "?";
    struct kvs_view raw;
    int err = log_validate(pod, query, arena, status);

    if (err == 0) {
        err = container_path("/containerLogs/", pod, query, arena, to, status);
    }
    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        if (relay_params_bool(query, flags[i])) {
            buf_printf(to, "%s%s=true", before, flags[i]);
            before = "&";
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        if (relay_params_find(query, values[i], &raw)) {
            buf_printf(to, "%s%s=%.*s", before, values[i], (int)raw.len, (const char *)raw.data);
            before = "&";
        }
    }
    return to->failed ? KVS_E_NOMEM : 0;
}

/* --- streams ---------------------------------------------------------------------------------- */

/* The options' names in the API and in the kubelet. */
static const struct {
    const char *name;
    const char *kubelet;
} stream_flags[] = {{"stdin", "input"}, {"stdout", "output"}, {"stderr", "error"}, {"tty", "tty"}};

static void stream_options(struct kvs_view query, bool is_exec, struct buf *to)
{
    const char *before = "?";
    struct kvs_view name;
    struct kvs_view raw;

    for (size_t i = 0; i < ARRAY_LEN(stream_flags); i++) {
        if (relay_params_bool(query, stream_flags[i].name)) {
            buf_printf(to, "%s%s=1", before, stream_flags[i].kubelet);
            before = "&";
        }
    }
    while (is_exec && relay_params_next(&query, &name, &raw)) {
        if (view_equal_str(name, "command")) {
            buf_printf(to, "%scommand=%.*s", before, (int)raw.len, (const char *)raw.data);
            before = "&";
        }
    }
}

static void stream_ports(struct kvs_view query, struct buf *to)
{
    const char *before = "?port=";
    struct kvs_view name;
    struct kvs_view raw;

    while (relay_params_next(&query, &name, &raw)) {
        if (view_equal_str(name, "ports") && raw.len > 0) {
            buf_append_str(to, before);
            buf_append_view(to, raw);
            before = "%2C";
        }
    }
}

int relay_stream_path(enum kube_subresource sub,
                      yyjson_mut_val *pod,
                      struct kvs_view query,
                      struct arena *arena,
                      struct buf *to,
                      struct kube_status *status)
{
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    struct kvs_view namespace = kube_json_get_str(metadata, "namespace");
    struct kvs_view name = kube_json_get_str(metadata, "name");
    int err = 0;

    if (sub == KUBE_SUB_PORTFORWARD) {
        buf_printf(to, "/portForward/%.*s/%.*s", (int)namespace.len, (const char *)namespace.data,
                   (int)name.len, (const char *)name.data);
        stream_ports(query, to);
        return to->failed ? KVS_E_NOMEM : 0;
    }
    err =
        container_path(sub == KUBE_SUB_EXEC ? "/exec/" : "/attach/", pod, query, arena, to, status);
    if (err == 0) {
        stream_options(query, sub == KUBE_SUB_EXEC, to);
    }
    return err != 0 ? err : to->failed ? KVS_E_NOMEM : 0;
}
