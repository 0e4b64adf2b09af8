#include "cluster/installed/services/store_client.h"

#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

struct client {
    const char *program;
    const char *endpoints;
    const char *ca; /* these two are paths, or NULL */
    const char *pair;
};

static struct client client_of(const struct host *h)
{
    if (cluster_has_own_store(&h->cluster)) {
        return (struct client){host_program("kvctl"), "https://127.0.0.1:" HOST_STORE_PORT,
                               HOST_PKI "/store-ca.crt", HOST_PKI "/store-client.pem"};
    }
    return (struct client){host_program("kvctl"), h->cluster.external_store,
                           files_exists(HOST_EXTERNAL_CA) ? HOST_EXTERNAL_CA : NULL,
                           files_exists(HOST_EXTERNAL_PAIR) ? HOST_EXTERNAL_PAIR : NULL};
}

/* Settings for etcdctl in the user's shell would conflict with the flags. */
static bool ask_at(const struct client *c,
                   const char *endpoint,
                   const char *const words[],
                   const char **ret_output)
{
    yyjson_mut_val *command = jsonf("[]");

    json_push(command, c->program);
    json_push(command, textf("--endpoints=%s", endpoint));
    if (c->ca != NULL) {
        json_push(command, textf("--cacert=%s", c->ca));
    }
    if (c->pair != NULL) {
        json_push(command, textf("--cert=%s", c->pair));
        json_push(command, textf("--key=%s", c->pair));
    }
    for (size_t i = 0; words[i] != NULL; i++) {
        json_push(command, words[i]);
    }
    return run_bare_quietly(run_args(command), ret_output);
}

static bool ask(const struct client *c, const char *const words[], const char **ret_output)
{
    *ret_output = "it has no endpoints";
    JSON_EACH(endpoint, address_split(c->endpoints)) {
        if (ask_at(c, json_str(endpoint, ""), words, ret_output)) {
            return true;
        }
    }
    return false;
}

bool store_client_ask(const struct host *h, const char *const words[], const char **ret_output)
{
    const struct client client = client_of(h);

    return ask(&client, words, ret_output);
}

bool store_client_run(const struct host *h, const char *const words[])
{
    const char *output;

    return store_client_ask(h, words, &output) ||
           fail("%s failed: %s", host_program("kvctl"), output);
}

yyjson_mut_val *store_client_problems(const struct host *h)
{
    const struct client client = client_of(h);
    yyjson_mut_val *problems = jsonf("[]");

    JSON_EACH(endpoint, address_split(client.endpoints)) {
        const char *output;

        if (!ask_at(&client, json_str(endpoint, ""),
                    ARGS("endpoint", "health", "--dial-timeout=2s", "--command-timeout=2s"),
                    &output)) {
            json_push(problems, textf("%.*s", (int)strcspn(output, "\n"), output));
        }
    }
    return problems;
}

/* A path under which a child process reads the text; NULL for an empty one. */
static const char *in_memory(const char *text, int *ret_fd)
{
    *ret_fd = *text == '\0' ? -1 : memfd_create("credentials", MFD_CLOEXEC);
    if (*ret_fd >= 0) {
        (void)file_write_all(*ret_fd, view_str(text)); /* kvctl then reports the damaged file */
    }
    return *text == '\0' ? NULL : textf("/proc/%ld/fd/%d", (long)getpid(), *ret_fd);
}

/* Stores that were started with the same defaults have the same ID, so their contents count too. */
static bool probe_all(const struct client *c, bool *ret_is_used)
{
    yyjson_mut_val *silent = jsonf("[]");
    const char *problem = "it has no endpoints";
    const char *first = NULL;
    const char *identity = "";

    JSON_EACH(item, address_split(c->endpoints)) {
        const char *endpoint = json_str(item, "");
        yyjson_mut_val *answer;
        const char *output;
        const char *own;

        if (!ask_at(c, endpoint,
                    ARGS("get", "/registry/", "--prefix", "--keys-only", "--limit=1",
                         "--write-out=json"),
                    &output)) {
            json_push(silent, endpoint);
            problem = output;
            continue;
        }
        answer = json_parse(view_str(output));
        *ret_is_used = json_find(answer, "kvs") != NULL;
        own = textf("%s %s", json_text(json_find(answer, "header.cluster_id")),
                    *ret_is_used ? "used" : "empty");
        if (first != NULL && !text_is(own, identity)) {
            return fail("%s and %s are not members of the same store", first, endpoint);
        }
        first = endpoint;
        identity = own;
    }
    if (first != NULL && yyjson_mut_arr_size(silent) > 0) {
        (void)fail("warning: cannot check that %s belongs to the same store: %s",
                   text_joined(silent, " and "), problem);
    }
    return first != NULL || fail("cannot read from the store at %s: %s", c->endpoints, problem);
}

bool store_client_probe(const struct given *given, bool *ret_is_used)
{
    int fds[2];
    const struct client client = {textf("%s/bin/kvctl", programs_own()), given->store.endpoints,
                                  in_memory(given->store.ca, &fds[0]),
                                  in_memory(given->store.pair, &fds[1])};
    bool ok = probe_all(&client, ret_is_used);

    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    return ok;
}
