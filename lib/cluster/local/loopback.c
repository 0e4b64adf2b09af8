#include "cluster/local/loopback.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/error.h"

/* "ADDRESS:PORT" for a HOST[:PORT] on loopback, else NULL. */
static const char *address_of(const char *server, unsigned long port)
{
    size_t len = server[0] == '[' ? strcspn(server, "]") + 1 : strcspn(server, ":");
    const char *host = text_of(view_make(server, strnlen(server, len)));
    const char *rest = server + strlen(host);
    struct in_addr four;

    if (*rest == ':' && rest[1 + strspn(rest + 1, "0123456789")] == '\0') {
        port = strtoul(rest + 1, NULL, 10);
    } else if (*rest != '\0') {
        return NULL;
    }
    host = strcasecmp(host, "localhost") == 0 ? "127.0.0.1" : host;
    if (port == 0 || port > UINT16_MAX) {
        return NULL;
    }
    return text_is(host, "[::1]") ||
                   (inet_pton(AF_INET, host, &four) == 1 && ntohl(four.s_addr) >> 24 == 127)
               ? textf("%s:%lu", host, port)
               : NULL;
}

static void add_address(yyjson_mut_val *list, const char *server, unsigned port)
{
    const char *address = address_of(server, port);

    if (address != NULL && !json_has(list, address)) {
        json_push(list, address);
    }
}

static yyjson_mut_val *names_of(yyjson_mut_val *registries)
{
    yyjson_mut_val *names = jsonf("[]");

    JSON_EACH_KEY(key, json_find(registries, "mirrors")) {
        json_push(names, json_str(key, ""));
    }
    JSON_EACH_KEY(key, json_find(registries, "configs")) {
        json_push(names, json_str(key, ""));
    }
    return names;
}

yyjson_mut_val *loopback_addresses(yyjson_mut_val *registries)
{
    yyjson_mut_val *list = jsonf("[]");

    JSON_EACH(name, names_of(registries)) {
        add_address(list, json_str(name, ""), 443);
    }
    JSON_EACH_KEY(key, json_find(registries, "mirrors")) {
        JSON_EACH(endpoint, json_find(yyjson_mut_obj_iter_get_val(key), "endpoint")) {
            struct kvs_view url = view_str(json_str(endpoint, ""));
            struct kvs_view rest;
            bool is_plain = view_cut_prefix(url, "http://", &rest);

            if (is_plain || view_cut_prefix(url, "https://", &rest)) {
                add_address(list, text_of(view_make(rest.data, strcspn(rest.data, "/"))),
                            is_plain ? 80 : 443);
            }
        }
    }
    return list;
}

socklen_t loopback_address(const char *text, struct sockaddr_storage *ret_address)
{
    const char *colon = strrchr(text, ':');
    uint16_t port = htons((uint16_t)strtoul(colon + 1, NULL, 10));
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = port};
    const struct sockaddr_in6 six = {
        .sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = IN6ADDR_LOOPBACK_INIT};

    if (inet_pton(AF_INET, text_of(view_between(text, colon)), &four.sin_addr) == 1) {
        memcpy(ret_address, &four, sizeof four);
        return sizeof four;
    }
    memcpy(ret_address, &six, sizeof six);
    return sizeof six;
}

const char *loopback_socket(size_t index)
{
    return textf("machines/.registry-%zu", index + 1);
}

const char *loopback_announced(yyjson_mut_val *registries)
{
    JSON_EACH(name, names_of(registries)) {
        if (address_of(json_str(name, ""), 443) != NULL) {
            return json_str(name, "");
        }
    }
    return NULL;
}

static yyjson_mut_val *plain_mirror(const char *name)
{
    return jsonf("{\"endpoint\":[%s]}", text_quoted(textf("http://%s", name)));
}

static yyjson_mut_val *given_names(const struct flag_list *names)
{
    yyjson_mut_val *all = jsonf("[]");
    struct kvs_view item;

    for (size_t i = 0; i < names->n; i++) {
        for (const char *at = names->items[i]; view_next_item(&at, &item);) {
            if (!view_equal_str(item, "none")) {
                json_push(all, text_of(item));
            }
        }
    }
    return all;
}

bool loopback_check(const struct flag_list *names)
{
    JSON_EACH(name, given_names(names)) {
        if (address_of(json_str(name, ""), 0) == NULL) {
            return fail("--registry %s: expected a port on loopback, such as localhost:5000; "
                        "other registries go into the setting registries of --config",
                        json_text(name));
        }
    }
    return true;
}

void loopback_replace(yyjson_mut_val *config, const struct flag_list *names)
{
    yyjson_mut_val *registries = jsonf("{}");
    yyjson_mut_val *mirrors = jsonf("{}");

    if (names->n == 0) {
        return;
    }
    json_merge(registries, json_find(config, "registries"));
    JSON_EACH(name, given_names(names)) {
        json_set(mirrors, json_str(name, ""), plain_mirror(json_str(name, "")));
    }
    JSON_EACH_KEY(key, json_find(registries, "mirrors")) {
        yyjson_mut_val *mirror = yyjson_mut_obj_iter_get_val(key);
        const char *name = json_str(key, "");

        if (kube_json_get(mirrors, name) == NULL &&
            (address_of(name, 0) == NULL || !yyjson_mut_equals(mirror, plain_mirror(name)))) {
            json_set(mirrors, name, mirror);
        }
    }
    json_set(registries, "mirrors", mirrors);
    json_set(config, "registries", registries);
}

static size_t count_addresses(const struct cluster *c)
{
    return yyjson_mut_arr_size(loopback_addresses(json_find(c->saved.config, "registries")));
}

int loopback_add_part(struct cluster *c, struct kvs_error *error)
{
    if (count_addresses(c) > LOOPBACK_MAX) {
        return error_set(error, KVS_E_INVALID,
                         "registries: nodes can reach at most %d ports on loopback", LOOPBACK_MAX);
    }
    if (count_addresses(c) > 0 && !c->is_rootless) {
        struct part *p = cluster_add(c, "registries", "keelson", -1);

        cluster_arg(p, "run-registries");
        cluster_arg(p, "%s", c->dir);
        cluster_arg(p, "machine");
    }
    return 0;
}

void loopback_start_beside(const struct cluster *c)
{
    const char *program = textf("%s/keelson", c->bin);
    pid_t parent = getpid();

    if (count_addresses(c) == 0 || fork() != 0) {
        return;
    }
    /* The process that waits for the start reads standard output until end of file. */
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    (void)close(c->record);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent) {
        (void)execv(program, (char *const *)ARGS(program, "run-registries", c->dir, "beside"));
    }
    _exit(1);
}
