#include "cluster/local/port_choice.h"

#include <errno.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "cluster/local/claim.h"
#include "cluster/local/ports.h"
#include "cluster/script/address_text.h"
#include "cluster/script/random.h"

/* Free ports are between those of Kubernetes' components and its node ports, and so also below
 * those that the kernel gives to outgoing connections. */
enum {
    STEP = 10000,
    FREE_FIRST = 10300,
    FREE_SPREAD = 4000,
    FREE_END = 30000,
    ROW_MAX = 2 * CLUSTER_NODES_MAX,
};

/* Consecutive ports. */
struct row {
    const char *option;
    const char *chosen_key; /* in cluster_saved.config: no option has named the saved ports */
    const char *address;    /* of the first port; the others are on loopback */
    unsigned usual;
    unsigned n;
    unsigned saved; /* 0: none */
    unsigned *first;
};

/* Returns 0, or the first port that cannot be had, with errno. The sockets stay bound, so that the
 * kernel gives these ports to nobody else; servers can still listen there. */
static unsigned row_take(const struct row *r, unsigned first, bool respects_claims)
{
    int fds[2 * ROW_MAX];
    size_t n = 0;

    kvs_assert(r->n <= ROW_MAX);
    for (unsigned port = first; port < first + r->n; port++) {
        int claim = claim_take("port", port);
        bool is_claimed = claim < 0 && errno == EADDRINUSE && respects_claims;
        int bound = is_claimed ? -1 : ports_bind(port == first ? r->address : "127.0.0.1", port);
        int reason = errno;

        fds[n++] = claim;
        fds[n++] = bound;
        if (bound < 0) {
            while (n > 0) {
                (void)close(fds[--n]);
            }
            errno = reason;
            return port;
        }
    }
    return 0;
}

static int row_refuse(const struct row *r, unsigned port, struct kvs_error *error)
{
    if (errno == EADDRINUSE) {
        return error_set(error, KVS_E_INVALID,
                         "port %u is in use by another program; stop it, or choose other ports "
                         "with %s (%u consecutive ports are needed)",
                         port, r->option, r->n);
    }
    if (errno == EADDRNOTAVAIL && !text_is(r->address, "127.0.0.1")) {
        return error_set(error, KVS_E_INVALID,
                         "%s is not an address of this machine; choose another one with "
                         "--bind-address",
                         r->address);
    }
    return error_set(error, KVS_E_INVALID, "port %u: %s; choose another one with %s", port,
                     strerror(errno), r->option);
}

static int row_take_given(const struct row *r, struct kvs_error *error)
{
    unsigned refused;

    if (*r->first + r->n - 1 > UINT16_MAX) {
        return error_set(error, KVS_E_INVALID,
                         "%s %u is too high: %u consecutive ports are needed, up to 65535",
                         r->option, *r->first, r->n);
    }
    refused = row_take(r, *r->first, false);
    return refused == 0 ? 0 : row_refuse(r, refused, error);
}

/* False only if these are in use, so that others are worth a try. */
static bool row_try(const struct row *r, unsigned first, unsigned *ret_refused)
{
    *r->first = first;
    *ret_refused = row_take(r, first, true);
    return *ret_refused == 0 || errno != EADDRINUSE;
}

/* A throwaway cluster leaves the usual ports to the clusters that people keep. */
static int row_choose(const struct row *r, bool is_throwaway, struct kvs_error *error)
{
    const unsigned n_free = FREE_END - FREE_FIRST - r->n;
    unsigned refused = 0;
    bool is_decided = r->saved != 0 && row_try(r, r->saved, &refused);
    uint16_t random;

    for (unsigned port = r->usual; !is_decided && !is_throwaway && port < FREE_END; port += STEP) {
        is_decided = row_try(r, port, &refused);
    }
    memcpy(&random, keys_random(sizeof random).data, sizeof random);
    for (unsigned i = 0; !is_decided && i < n_free; i++) {
        is_decided = row_try(r, FREE_FIRST + (random % FREE_SPREAD + i) % n_free, &refused);
    }
    if (!is_decided) {
        return error_set(error, KVS_E_INVALID, "no free ports found; choose some with %s",
                         r->option);
    }
    return refused == 0 ? 0 : row_refuse(r, refused, error);
}

/* Inside rootlesskit the options repeat what the command outside has settled. */
static void row_recall(const struct row *r, const struct cluster *c)
{
    if (c->is_rootless) {
        return;
    }
    if (*r->first == 0 && !kube_json_get_bool(c->saved.config, r->chosen_key)) {
        *r->first = r->saved;
    }
    json_set(c->saved.config, r->chosen_key, *r->first == 0 ? jsonf("true") : NULL);
}

static const char *api_address(const struct cluster *c)
{
    const char *address = json_str(c->saved.config, "bindAddress");

    if (text_is(address, "::") && !c->is_rootless) {
        return "0.0.0.0";
    }
    return *address == '\0' || address_is_six(address) || c->is_rootless ? "127.0.0.1" : address;
}

int port_choice_settle(struct cluster *c, struct kvs_error *error)
{
    struct cluster_options *o = &c->options;
    const struct row rows[] = {
        {"--port", "choosesPort", api_address(c), components[COMPONENT_APISERVER].port,
         CLUSTER_API_PORTS, c->saved.port, &o->port},
        {"--store-port", "choosesStorePort", "127.0.0.1", components[COMPONENT_STORE].port,
         cluster_store_ports(c), c->saved.store_port, &o->store_port}};
    bool is_given[ARRAY_LEN(rows)];
    int err = 0;

    /* The members of a store cluster remember each other's ports. */
    if (o->store_nodes > 1 && o->store_port == 0) {
        o->store_port = c->saved.store_port;
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        row_recall(&rows[i], c);
        is_given[i] = *rows[i].first != 0;
    }
    if (is_given[0] && is_given[1] && o->port < o->store_port + rows[1].n &&
        o->store_port < o->port + rows[0].n) {
        return error_set(
            error, KVS_E_INVALID,
            "--port %u and --store-port %u overlap: they need %u and %u consecutive ports", o->port,
            o->store_port, rows[0].n, rows[1].n);
    }
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(rows); i++) {
        err = is_given[i] ? row_take_given(&rows[i], error) : 0;
    }
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(rows); i++) {
        err = is_given[i] ? 0 : row_choose(&rows[i], o->is_throwaway, error);
    }
    return err;
}
