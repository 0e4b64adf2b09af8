/* Joining a cluster that runs, from both sides.
 *
 * A process with --initial-cluster-state existing and no log asks a member who the members are, and
 * finds itself among them by its addresses. The member answers when it knows all that was committed
 * before the question: so a member that has ever counted, and comes back without its data, is told,
 * and does not count again. */
#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"

#define JOIN_TIMEOUT_MS 4000 /* an election may be under way */

/* --- the member that is asked --- */

struct join_answer {
    struct node_read read;
    struct kvs_node *k;
    struct peer_question *question;
};

static void join_describe(struct kvs_node *k, struct peer_question *question)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);
    BUF(out);

    ident_info_encode(&out, members, n_members, replica_conf(node_replica(k->node)));
    peer_question_answer(question, out.failed ? (struct kvs_view){0} : buf_view(&out));
}

static void join_read_cb(struct node_read *read)
{
    struct join_answer *a = container_of(read, struct join_answer, read);

    if (read->status == 0) {
        join_describe(a->k, a->question);
    } else {
        peer_question_answer(a->question, (struct kvs_view){0});
    }
    kvs_free(a);
}

void kvs_node_describe(void *ctx, struct peer_question *question)
{
    struct kvs_node *k = ctx;
    struct join_answer *a = k->node != NULL ? kvs_malloc(sizeof *a) : NULL;
    int err = KVS_E_UNAVAILABLE;

    if (a != NULL) {
        *a = (struct join_answer){.read.cb = join_read_cb, .k = k, .question = question};
        err = node_read_cluster(k->node, &a->read);
    }
    if (err != 0) {
        kvs_free(a);
        peer_question_answer(question, (struct kvs_view){0});
    }
}

/* --- the process that joins --- */

/* By its addresses: the cluster's members may not have published their names. */
static int join_find_self(struct kvs_node *k, struct kvs_error *ret_error)
{
    const char *peers = k->options.initial_advertise_peer_urls;
    const struct kvs_member *self;
    struct kvs_view *urls;
    size_t n_urls;

    if (peers == NULL || ident_parse_urls(peers, &k->arena, &urls, &n_urls) != 0) {
        return error_set(ret_error, KVS_E_INVALID, "bad --initial-advertise-peer-urls");
    }
    self = ident_find_urls(&k->cluster, urls, n_urls);
    if (self == NULL) {
        return error_set(ret_error, KVS_E_INVALID, KVS_NODE_NOT_FOUND_TEXT, k->options.name);
    }
    if (self->name.len > 0 || k->cluster.votes[self - k->cluster.members]) {
        return error_set(ret_error, KVS_E_MEMBER_EXISTS,
                         "member %" PRIx64
                         " has already been bootstrapped, but there is no data in %s; remove "
                         "it from the cluster and add it again",
                         self->id, k->options.data_dir);
    }
    k->member_id = self->id;
    return 0;
}

struct join_question {
    struct kvs_node *k;
    struct peer_info_request request;
    bool done;
    int status;
};

static void join_asked_cb(struct peer_info_request *request)
{
    struct join_question *j = container_of(request, struct join_question, request);

    j->done = true;
    j->status = request->status;
    if (j->status == 0) {
        j->status = ident_info_decode(request->info, &j->k->arena, &j->k->cluster);
        j->k->cluster_id = request->cluster_id;
    }
}

static int join_ask(struct kvs_node *k, struct kvs_view url)
{
    struct join_question j = {.k = k, .request = {.cb = join_asked_cb}};
    char text[NET_TEXT_MAX];
    struct net_addr addr;
    int err;

    if (url.len >= sizeof text) {
        return KVS_E_ADDRESS;
    }
    memcpy(text, url.data, url.len);
    text[url.len] = '\0';
    err = net_addr_parse(text, &addr);
    if (err == 0) {
        err = peer_info_fetch(k->loop, &addr, k->peer_client_tls, JOIN_TIMEOUT_MS, &j.request);
    }
    while (err == 0 && !j.done) {
        (void)loop_turn(k->loop, true);
    }
    return err != 0 ? err : j.status;
}

/* Asks the members named on the command line, ourselves left out, until one answers. */
int kvs_node_identify_joining(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct ident_cluster named;
    const struct kvs_member *self;
    struct kvs_error error = {0};
    const char *text = kvs_node_initial_cluster(&k->options, &k->arena);
    int err = text == NULL ? KVS_E_NOMEM : ident_parse_cluster(text, "", &k->arena, &named, &error);

    if (err != 0) {
        return error_set(ret_error, err, "%s", error.msg);
    }
    self = ident_find_name(&named, k->options.name);
    err = KVS_E_CONNECT;
    for (size_t i = 0; i < named.n_members && err != 0; i++) {
        for (size_t u = 0; u < named.members[i].n_peer_urls && err != 0; u++) {
            if (&named.members[i] != self) {
                err = join_ask(k, named.members[i].peer_urls[u]);
            }
        }
    }
    if (err != 0) {
        return error_set(ret_error, err, "no cluster member answered: %s", kvs_strerror(err));
    }
    return join_find_self(k, ret_error);
}

/* A joining member has no member table yet: it knows who was asked, itself among them. */
int kvs_node_join_peers(struct kvs_node *k)
{
    struct transport_peer peers[IDENT_MEMBERS_MAX];
    const char *urls[IDENT_MEMBERS_MAX][IDENT_URLS_MAX];
    struct transport *t = peer_transport_base(k->transport);

    for (size_t i = 0; i < k->cluster.n_members; i++) {
        const struct kvs_member *m = &k->cluster.members[i];

        for (size_t u = 0; u < m->n_peer_urls; u++) {
            urls[i][u] = arena_strndup(&k->arena, m->peer_urls[u].data, m->peer_urls[u].len);
            if (urls[i][u] == NULL) {
                return KVS_E_NOMEM;
            }
        }
        peers[i] = (struct transport_peer){m->id, urls[i], m->n_peer_urls};
    }
    return t->ops->set_peers(t, peers, k->cluster.n_members);
}
