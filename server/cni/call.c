#include "call.h"

#include <ctype.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum { NAME_MAX_LEN = 200, FOLDER_MAX_LEN = 1024, MTU_MAX = 65535 };

const char *const cni_versions[] = {"0.3.0", "0.3.1", "0.4.0", "1.0.0", NULL};

int cni_fail(struct cni_fault *fault, int code, const char *format, ...)
{
    va_list args;

    fault->code = code;
    va_start(args, format);
    (void)vsnprintf(fault->msg, sizeof fault->msg, format, args);
    va_end(args);
    return code;
}

/* --- the environment -------------------------------------------------------------------------- */

/* As the specification wants names of networks and containers; safe as a part of a path. */
static bool is_name(const char *text)
{
    size_t len = strlen(text);

    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)text[i]) && (i == 0 || strchr("_.-", text[i]) == NULL)) {
            return false;
        }
    }
    return len > 0 && len <= NAME_MAX_LEN;
}

static bool is_interface(const char *text)
{
    return text[0] != '\0' && strlen(text) < IFNAMSIZ && strpbrk(text, "/: \t\r\n\v\f") == NULL &&
           strcmp(text, ".") != 0 && strcmp(text, "..") != 0;
}

static int read_command(struct cni_call *call, struct cni_fault *fault)
{
    static const char *const names[] = {"ADD", "DEL", "CHECK", "VERSION"};
    const char *command = call->environment.command;

    for (size_t i = 0; command != NULL && i < ARRAY_LEN(names); i++) {
        if (strcmp(command, names[i]) == 0) {
            call->command = (enum cni_command)i;
            return 0;
        }
    }
    return command == NULL
               ? cni_fail(fault, CNI_BAD_ENVIRONMENT, "CNI_COMMAND is not set")
               : cni_fail(fault, CNI_BAD_ENVIRONMENT, "unknown CNI_COMMAND: %.100s", command);
}

static int read_environment(const struct cni_call *call, struct cni_fault *fault)
{
    const struct cni_environment *e = &call->environment;
    const char *missing = e->container == NULL || e->container[0] == '\0'   ? "CNI_CONTAINERID"
                          : e->interface == NULL || e->interface[0] == '\0' ? "CNI_IFNAME"
                          : call->command != CNI_DEL && (e->netns == NULL || e->netns[0] == '\0')
                              ? "CNI_NETNS"
                              : NULL;

    if (missing != NULL) {
        return cni_fail(fault, CNI_BAD_ENVIRONMENT, "%s is not set", missing);
    }
    if (!is_name(e->container)) {
        return cni_fail(fault, CNI_BAD_ENVIRONMENT, "invalid CNI_CONTAINERID: %.150s",
                        e->container);
    }
    if (!is_interface(e->interface)) {
        return cni_fail(fault, CNI_BAD_ENVIRONMENT, "invalid CNI_IFNAME: %.150s", e->interface);
    }
    return 0;
}

/* --- the configuration ------------------------------------------------------------------------ */

/* Runtimes and plugins in Go match names whatever their case, and containerd writes "HostPort". */
static yyjson_mut_val *member_of(yyjson_mut_val *object, const char *name)
{
    yyjson_mut_val *found = NULL;

    JSON_EACH_KEY(key, object) {
        if (yyjson_mut_get_len(key) == strlen(name) &&
            strcasecmp(yyjson_mut_get_str(key), name) == 0) {
            found = yyjson_mut_obj_iter_get_val(key);
        }
    }
    return found;
}

/* `absent` if the member is not there, -1 if it is no integer. */
static int64_t number_of(yyjson_mut_val *object, const char *name, int64_t absent)
{
    yyjson_mut_val *value = member_of(object, name);

    if (!kube_json_is_set(value)) {
        return absent;
    }
    return yyjson_mut_is_int(value) ? yyjson_mut_get_sint(value) : -1;
}

/* `absent` if the member is not there. NULL if it is no text, or one with a NUL. */
static const char *text_of(yyjson_mut_val *object, const char *name, const char *absent)
{
    yyjson_mut_val *value = member_of(object, name);
    struct kvs_view text = kube_json_str(value);

    if (!kube_json_is_set(value)) {
        return absent;
    }
    return text.data != NULL && strlen(text.data) == text.len ? text.data : NULL;
}

static int read_version(struct cni_call *call, yyjson_mut_val *config, struct cni_fault *fault)
{
    const char *wanted = text_of(config, "cniVersion", "0.1.0");

    /* cri-dockerd sets up the loopback in this version, whatever the network's is. */
    if (wanted != NULL && strcmp(wanted, "0.2.0") == 0 &&
        kube_json_is(config, "type", "loopback")) {
        call->version = "0.2.0";
        return 0;
    }
    for (size_t i = 0; wanted != NULL && cni_versions[i] != NULL; i++) {
        if (strcmp(wanted, cni_versions[i]) == 0) {
            call->version = cni_versions[i];
            return 0;
        }
    }
    return cni_fail(fault, CNI_BAD_VERSION,
                    "cniVersion \"%.50s\" is not supported; use 0.3.0, 0.3.1, 0.4.0 or 1.0.0",
                    wanted == NULL ? "" : wanted);
}

static int read_subnets(struct cni_call *call, yyjson_mut_val *config, struct cni_fault *fault)
{
    yyjson_mut_val *list = member_of(config, "subnets");

    JSON_EACH(item, list) {
        struct kvs_view text = kube_json_str(item);
        struct kube_ip_range range;
        bool is_six;

        if (text.data == NULL || !kube_ip_range_parse(text, &range) ||
            range.bits > (range.ip.is_four ? 30 : 126)) {
            return cni_fail(
                fault, CNI_BAD_CONFIG,
                "subnets: \"%.*s\" is invalid or too small; expected a range such as 10.244.1.0/24",
                (int)(text.len > 60 ? 60 : text.len),
                text.data == NULL ? "" : (const char *)text.data);
        }
        is_six = !range.ip.is_four;
        if (call->has_subnet[is_six]) {
            return cni_fail(fault, CNI_BAD_CONFIG, "subnets: more than one range of %s",
                            is_six ? "IPv6" : "IPv4");
        }
        call->subnets[is_six] = kube_ip_range_masked(&range);
        call->has_subnet[is_six] = true;
    }
    return call->has_subnet[0] || call->has_subnet[1]
               ? 0
               : cni_fail(fault, CNI_BAD_CONFIG,
                          "subnets: must list the node's pod address ranges");
}

static bool read_port(yyjson_mut_val *object, struct cni_port *port)
{
    const char *protocol = text_of(object, "protocol", "tcp");
    const char *address = text_of(object, "hostIP", "");
    int64_t host = number_of(object, "hostPort", 0);
    int64_t container = number_of(object, "containerPort", 0);

    if (protocol == NULL || address == NULL || host < 1 || host > UINT16_MAX || container < 1 ||
        container > UINT16_MAX ||
        (strcasecmp(protocol, "tcp") != 0 && strcasecmp(protocol, "udp") != 0 &&
         strcasecmp(protocol, "sctp") != 0)) {
        return false;
    }
    *port = (struct cni_port){.host = (uint16_t)host, .container = (uint16_t)container};
    for (size_t i = 0; protocol[i] != '\0'; i++) {
        port->protocol[i] = (char)tolower((unsigned char)protocol[i]);
    }
    port->has_address = address[0] != '\0';
    return !port->has_address || kube_ip_parse(view_str(address), &port->at);
}

static int read_ports(struct cni_call *call,
                      yyjson_mut_val *config,
                      struct arena *arena,
                      struct cni_fault *fault)
{
    yyjson_mut_val *list = member_of(member_of(config, "runtimeConfig"), "portMappings");

    call->ports = arena_calloc(arena, yyjson_mut_arr_size(list) + 1, sizeof *call->ports);
    JSON_EACH(item, list) {
        if (!read_port(item, &call->ports[call->n_ports])) {
            return cni_fail(fault, CNI_BAD_CONFIG,
                            "runtimeConfig.portMappings[%zu]: needs hostPort and containerPort "
                            "(1 to 65535), protocol tcp, udp or sctp, and an address as hostIP, "
                            "if any",
                            call->n_ports);
        }
        call->n_ports++;
    }
    return 0;
}

static int read_names(struct cni_call *call, yyjson_mut_val *config, struct cni_fault *fault)
{
    const char *type = text_of(config, "type", "");
    int64_t bytes = number_of(config, "mtu", 0);

    call->is_loopback = type != NULL && strcmp(type, "loopback") == 0;
    call->network = text_of(config, "name", "");
    call->bridge = text_of(config, "bridge", "cni0");
    call->folder = text_of(config, "dataDir", "/var/lib/cni/networks");
    call->mtu = (uint32_t)bytes;
    if (call->network == NULL || !is_name(call->network)) {
        return cni_fail(fault, CNI_BAD_CONFIG, "name: the network name is missing or invalid");
    }
    if (call->bridge == NULL || !is_interface(call->bridge)) {
        return cni_fail(fault, CNI_BAD_CONFIG, "bridge: invalid interface name");
    }
    if (call->folder == NULL || call->folder[0] != '/' || strlen(call->folder) > FOLDER_MAX_LEN) {
        return cni_fail(fault, CNI_BAD_CONFIG, "dataDir: must be an absolute path");
    }
    if ((bytes < 0 || bytes > MTU_MAX) && call->command != CNI_DEL) {
        return cni_fail(fault, CNI_BAD_CONFIG, "mtu: must be a number from 0 to %d", MTU_MAX);
    }
    return 0;
}

/* A runtime cannot remove a sandbox until DEL succeeds, also if ADD has refused its configuration.
 */
static void read_config_of_del(struct cni_call *call, yyjson_mut_val *config, struct arena *arena)
{
    struct cni_fault ignored;

    (void)read_version(call, config, &ignored); /* DEL has no result */
    call->was_never_added = read_names(call, config, &ignored) != 0;
    (void)read_subnets(call, config, &ignored);      /* they only refine the rules of other pods */
    (void)read_ports(call, config, arena, &ignored); /* the records have them */
}

static int read_config(struct cni_call *call,
                       yyjson_mut_val *config,
                       struct arena *arena,
                       struct cni_fault *fault)
{
    int code;

    if (call->command == CNI_DEL) {
        read_config_of_del(call, config, arena);
        return 0;
    }
    code = read_version(call, config, fault);
    if (code == 0) {
        code = read_names(call, config, fault);
    }
    if (code == 0 && !call->is_loopback) {
        code = read_subnets(call, config, fault);
    }
    if (code == 0) {
        code = read_ports(call, config, arena, fault);
    }
    if (code == 0 && call->command == CNI_CHECK && strncmp(call->version, "0.3", 3) == 0) {
        code = cni_fail(fault, CNI_BAD_VERSION, "CHECK needs cniVersion 0.4.0 or later");
    }
    call->dns = member_of(config, "dns");
    call->previous = member_of(config, "prevResult");
    if (code == 0 && call->command == CNI_CHECK && !yyjson_mut_is_obj(call->previous)) {
        code = cni_fail(fault, CNI_BAD_CONFIG, "prevResult is missing; CHECK requires it");
    }
    return code;
}

int cni_call_read(const struct cni_environment *environment,
                  struct kvs_view config,
                  struct arena *arena,
                  struct cni_call *ret_call,
                  struct cni_fault *fault)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_alc alc = kube_json_arena(arena);
    yyjson_mut_doc *doc;
    struct kvs_error error = {0};
    int code;

    *ret_call = (struct cni_call){.environment = *environment};
    code = read_command(ret_call, fault);
    if (code != 0 || ret_call->command == CNI_VERSION) {
        return code;
    }
    code = read_environment(ret_call, fault);
    if (code != 0) {
        return code;
    }
    if (kube_json_read(config, &limits, &alc, &doc, &error) != 0) {
        return cni_fail(fault, CNI_BAD_JSON, "the configuration is not valid JSON: %.180s",
                        error.msg);
    }
    return yyjson_mut_is_obj(yyjson_mut_doc_get_root(doc))
               ? read_config(ret_call, yyjson_mut_doc_get_root(doc), arena, fault)
               : cni_fail(fault, CNI_BAD_JSON, "the configuration is not a JSON object");
}

int cni_network_read(struct kvs_view list,
                     struct arena *arena,
                     struct cni_call *ret_call,
                     struct cni_fault *fault)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_alc alc = kube_json_arena(arena);
    yyjson_mut_val *root;
    yyjson_mut_val *plugin;
    yyjson_mut_doc *doc;
    int code;

    *ret_call = (struct cni_call){.command = CNI_CHECK};
    root =
        kube_json_read(list, &limits, &alc, &doc, NULL) == 0 ? yyjson_mut_doc_get_root(doc) : NULL;
    plugin = yyjson_mut_arr_get_first(kube_json_get(root, "plugins"));
    if (!kube_json_is(plugin, "type", "keelson-cni") ||
        !yyjson_mut_obj_add_val(doc, plugin, "name",
                                kube_json_copy(doc, kube_json_get(root, "name")))) {
        return cni_fail(fault, CNI_BAD_JSON,
                        "the input is not a named configuration list that begins with keelson-cni");
    }
    code = read_names(ret_call, plugin, fault);
    return code != 0 ? code : read_subnets(ret_call, plugin, fault);
}
