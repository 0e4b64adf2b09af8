#include "node/join_list.h"

#include "loop/resolve.h"

static void join_list_run(struct loop_work *w)
{
    struct join_list *list = container_of(w, struct join_list, work);
    struct net_addr names[KVS_NODE_LISTENERS_MAX];
    struct net_addr own;
    size_t n_names = 0;

    list->n_addresses = 0;
    list->is_whole = kvs_node_addresses(list->options->join_urls, names, &n_names, NULL) == 0;
    if (net_addr_parse(kvs_node_peer_urls(list->options), &own) != 0) {
        own.host[0] = '\0';
    }
    for (size_t i = 0; i < n_names; i++) {
        size_t n = net_resolve(&names[i], own.host, list->addresses + list->n_addresses,
                               JOIN_LIST_MAX - list->n_addresses);

        list->n_addresses += n;
        list->is_whole = list->is_whole && n > 0 && list->n_addresses < JOIN_LIST_MAX;
    }
}

static void join_list_done(struct loop_work *w)
{
    struct join_list *list = container_of(w, struct join_list, work);

    list->cb(list);
}

int join_list_resolve(struct kvs_node *k, struct join_list *list)
{
    list->options = &k->options;
    list->work = (struct loop_work){join_list_run, join_list_done};
    return loop_work_submit(k->loop, &list->work);
}
