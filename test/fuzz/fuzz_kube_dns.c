/* DNS messages of any bytes, as a client's question and as another server's answer. Whatever comes
 * in, what goes out is a message of at most the size that was asked for, which can be read again.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "kube/node/dns/chain.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char object[] =
    "{\"metadata\":{\"labels\":{\"kubernetes.io/service-name\":\"b\"}},\"spec\":{\"clusterIPs\":"
    "[\"10.0.0.1\",\"10::1\"],\"ports\":[{\"name\":\"p\",\"port\":1}]},\"ports\":[{\"name\":\"p\","
    "\"port\":2}],\"endpoints\":[{\"addresses\":[\"10.1.0.1\"],\"hostname\":\"h\"},{\"addresses\":"
    "[\"10.1.0.2\",\"fd00::2\"]}],\"status\":{\"podIPs\":[{\"ip\":\"10.1.0.1\"}]}}";

struct world {
    struct dns_cluster cluster;
    struct dns_world world;
    struct dns_name zones[2];
    struct dns_zone_options zone;
    struct dns_block block;
    struct dns_site site;
    struct kube_ip self;
};

static void world_init(struct world *w)
{
    static const char *const keys[DNS_KIND_COUNT] = {"a/b", "a/b-1", "a", "a/p"};
    yyjson_doc *doc = yyjson_read(object, sizeof object - 1, 0);

    *w = (struct world){.self = {.is_four = true}};
    dns_cluster_init(&w->cluster);
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        dns_cluster_put(&w->cluster, (enum dns_kind)i, view_str(keys[i]), yyjson_doc_get_root(doc));
        dns_cluster_end_list(&w->cluster, (enum dns_kind)i);
    }
    yyjson_doc_free(doc);
    kvs_assert(dns_name_parse(view_str("z"), &w->zones[0]) == 0);
    kvs_assert(dns_name_parse(view_str("in-addr.arpa"), &w->zones[1]) == 0);
    w->zone = (struct dns_zone_options){.zones = {w->zones, 2},
                                        .primary = w->zones[0],
                                        .pods = DNS_PODS_VERIFIED,
                                        .ttl = 5,
                                        .fallthrough = {true, {w->zones + 1, 1}}};
    w->block = (struct dns_block){
        .kubernetes = &w->zone,
        .loadbalance = true,
        .autopath = true,
        .cache = {
            .is_on = true, .success_max = 4, .denial_max = 4, .success_ttl = 60, .denial_ttl = 60}};
    w->site.block = &w->block;
    kvs_assert(kube_ip_parse(view_str("10.1.0.1"), &w->self)); /* a pod asks */
    dns_hosts_init(&w->site.hosts);
    dns_cache_init(&w->site.cache, &w->block.cache, 1);
    w->world = (struct dns_world){.cluster = &w->cluster, .self = {&w->self, 1}, .rng = {1}};
}

static void check_message(const uint8_t *message, size_t len, size_t max)
{
    struct dns_record r;
    struct dns_walk walk;
    int more;

    kvs_assert(len >= DNS_HEADER_BYTES && len <= max);
    kvs_assert(dns_walk_begin(&walk, view_make(message, len)));
    while ((more = dns_walk_next(&walk, &r)) > 0) {
    }
    kvs_assert(more == 0 && walk.at == len);
}

static void begin(struct dns_ask *ask, uint8_t *to, size_t max)
{
    ask->forward = NULL;
    ask->n_aliases = 0;
    ask->is_searched = false;
    ask->rewritten = (struct dns_rewritten){.name = false};
    dns_write_begin(&ask->writer, to, max, &ask->query);
}

/* Answers with what the cluster has, then with `answer` as if another server had sent it. */
static void fuzz_question(struct world *w, struct kvs_view question, struct kvs_view answer)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    struct dns_ask ask;
    size_t max;
    int rcode = dns_query_read(question, &ask.query);

    if (rcode < 0) {
        return;
    }
    max = ask.query.udp_bytes < DNS_UDP_BYTES_MAX ? ask.query.udp_bytes : DNS_UDP_BYTES_MAX;
    begin(&ask, out, max);
    if (rcode == 0) {
        while (dns_chain_ask(&w->site, &w->world, &w->self, &ask) == DNS_NEXT_ALIAS) {
        }
    }
    check_message(out, dns_chain_finish(&w->site, &w->world, &ask), max);
    if (rcode == 0 && answer.len <= DNS_MESSAGE_MAX) {
        begin(&ask, out, max);
        dns_chain_take(&w->site, &w->world, &ask, answer);
        check_message(out, dns_chain_finish(&w->site, &w->world, &ask), max);
        begin(&ask, out, max);
        dns_chain_give_up(&w->site, &w->world, &ask);
        check_message(out, dns_chain_finish(&w->site, &w->world, &ask), max);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t plain[] = {0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 0, 0, 1, 0, 1};
    static struct world w;
    struct kvs_view all = view_make(data, size);

    if (w.site.block == NULL) {
        world_init(&w);
    }
    fuzz_question(&w, all, all);
    fuzz_question(&w, view_make(plain, sizeof plain), all);
    return 0;
}
