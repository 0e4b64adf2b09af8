/* Who may speak to whom: cases in proxy/policies.txt, on a model of the kernel's rules.
 *
 *     == a policy without rules lets nobody in      a case; all begin with the objects before the
 *                                                   first one
 *     policies x/deny {spec: {podSelector: {}}}     objects that come or change (YAML)
 *     delete pods x/a                               or go
 *     no x/b x/a tcp/80                             connections that are denied
 *     yes x/a 203.0.113.5 udp/53                    or pass, between pods or addresses
 */
#include <stdio.h>
#include <stdlib.h>

#include "proxy_objects.h"

#include "base/text_file.h"
#include "kube/node/proxy/policy/world.h"
#include "nft_model.h"

enum { LINE_MAX_LEN = 1024, WORD_MAX_LEN = 256, PODS_MAX = 32 };

struct cluster {
    struct policy_world world;
    struct nft_model *kernel;
    struct pod_address {
        char pod[64];
        char ip[64];
    } pods[PODS_MAX];
    size_t n_pods;
    unsigned n_scripts;
};

static void cluster_write(struct cluster *c)
{
    struct buf scripts[2];

    buf_init(&scripts[0]);
    buf_init(&scripts[1]);
    assert_int_equal(policy_world_script(&c->world, scripts), 0);
    buf_append_u8(&scripts[0], '\0');
    nft_model_run(c->kernel, (const char *)scripts[0].data);
    c->n_scripts += scripts[0].len > 1;
    policy_world_written(&c->world);
    buf_fini(&scripts[0]);
    buf_fini(&scripts[1]);
}

static void cluster_note(struct cluster *c, const char *key, yyjson_val *object)
{
    const char *ip = yyjson_get_str(yyjson_ptr_get(object, "/status/podIP"));
    size_t i = 0;

    while (i < c->n_pods && strcmp(c->pods[i].pod, key) != 0) {
        i++;
    }
    assert_true(i < PODS_MAX);
    c->n_pods += i == c->n_pods;
    (void)snprintf(c->pods[i].pod, sizeof c->pods[i].pod, "%s", key);
    (void)snprintf(c->pods[i].ip, sizeof c->pods[i].ip, "%s", ip == NULL ? "" : ip);
}

static const char *cluster_address(const struct cluster *c, const char *who)
{
    for (size_t i = 0; i < c->n_pods; i++) {
        if (strcmp(c->pods[i].pod, who) == 0) {
            return c->pods[i].ip;
        }
    }
    assert_null(strchr(who, '/'));
    return who;
}

static enum policy_kind kind_of(const char *word)
{
    static const char *const names[] = {"policies", "pods", "namespaces"};

    for (int i = 0; i < POLICY_KIND_COUNT; i++) {
        if (strcmp(word, names[i]) == 0) {
            return (enum policy_kind)i;
        }
    }
    fail_msg("what is \"%s\"?", word);
    return POLICY_KIND_COUNT;
}

static void cluster_object(struct cluster *c, const char *word, char *rest)
{
    const char *key = strsep(&rest, " ");
    yyjson_doc *doc;

    if (strcmp(word, "delete") == 0) {
        policy_world_remove(&c->world, kind_of(key), view_str(rest));
        return;
    }
    doc = object_read(rest);
    if (strcmp(word, "node") == 0) {
        policy_world_set_node(&c->world, yyjson_doc_get_root(doc));
    } else {
        policy_world_put(&c->world, kind_of(word), view_str(key), yyjson_doc_get_root(doc));
        if (kind_of(word) == POLICY_PODS) {
            cluster_note(c, key, yyjson_doc_get_root(doc));
        }
    }
    yyjson_doc_free(doc);
}

/* "x/a x/b tcp/80"; a protocol without ports is one word. */
static void cluster_ask(struct cluster *c, bool wanted, const char *name, char *rest)
{
    char line[LINE_MAX_LEN];
    struct nft_packet packet = {0};
    char *port;

    (void)snprintf(line, sizeof line, "%s", rest);
    cluster_write(c);
    packet.from = cluster_address(c, strsep(&rest, " "));
    packet.to = cluster_address(c, strsep(&rest, " "));
    packet.protocol = port = strsep(&rest, " ");
    (void)strsep(&port, "/");
    packet.port = port == NULL ? 0 : (unsigned)strtoul(port, NULL, 10);
    if (nft_model_passes(c->kernel, &packet) != wanted) {
        fail_msg("%s: \"%s\" should %s", name, line, wanted ? "pass" : "be denied");
    }
    packet.is_reply = true;
    assert_true(nft_model_passes(c->kernel, &packet));
}

/* Runs the lines up to the next case. Returns where that begins. */
static const char *cluster_run(struct cluster *c, const char *name, const char *at)
{
    char line[LINE_MAX_LEN];

    while (*at != '\0' && strncmp(at, "== ", 3) != 0) {
        size_t len = strcspn(at, "\n");
        char *rest = line;
        const char *word;

        assert_true(len < sizeof line);
        (void)snprintf(line, sizeof line, "%.*s", (int)len, at);
        at += len + (at[len] == '\n');
        if (line[0] == '#' || line[0] == '\0') {
            continue;
        }
        word = strsep(&rest, " ");
        if (strcmp(word, "yes") == 0 || strcmp(word, "no") == 0) {
            cluster_ask(c, word[0] == 'y', name, rest);
        } else {
            cluster_object(c, word, rest);
        }
    }
    return at;
}

static void cluster_open(struct cluster *c)
{
    *c = (struct cluster){.kernel = nft_model_new()};
    policy_world_init(&c->world, "me");
}

/* What is left when all is gone is what there was in the beginning. */
static void cluster_close(struct cluster *c)
{
    unsigned n_left;

    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        policy_world_list(&c->world, (enum policy_kind)kind);
        policy_world_listed(&c->world, (enum policy_kind)kind);
    }
    cluster_write(c);
    n_left = nft_model_count(c->kernel);
    policy_world_forget(&c->world);
    cluster_write(c);
    assert_int_equal(nft_model_count(c->kernel), n_left);
    policy_world_fini(&c->world);
    nft_model_free(c->kernel);
}

static struct buf cases;

static int cases_read(void **state)
{
    (void)state;
    buf_init(&cases);
    assert_int_equal(text_file_read(PROXY_SCRIPTS "/policies.txt", 1 << 20, &cases, NULL), 0);
    buf_append_u8(&cases, '\0');
    return 0;
}

static int cases_free(void **state)
{
    (void)state;
    buf_fini(&cases);
    return 0;
}

TEST(test_cases)
{
    const char *common = (const char *)cases.data;
    const char *at = strstr(common, "\n== ") + 1;
    size_t n = 0;

    while (*at != '\0') {
        char name[WORD_MAX_LEN];
        struct cluster c;

        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "\n") - 3, at + 3);
        cluster_open(&c);
        (void)cluster_run(&c, name, common);
        at = cluster_run(&c, name, at + strcspn(at, "\n") + 1);
        cluster_close(&c);
        n++;
    }
    assert_true(n >= 60);
}

/* All cases one after the other in one cluster, whose rules change from each to the next. */
TEST(test_cases_in_a_row)
{
    const char *common = (const char *)cases.data;
    const char *at = strstr(common, "\n== ") + 1;
    struct cluster c;

    cluster_open(&c);
    while (*at != '\0') {
        char name[WORD_MAX_LEN];

        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "\n") - 3, at + 3);
        for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
            policy_world_list(&c.world, (enum policy_kind)kind);
        }
        (void)cluster_run(&c, name, common);
        for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
            policy_world_listed(&c.world, (enum policy_kind)kind);
        }
        at = cluster_run(&c, name, at + strcspn(at, "\n") + 1);
    }
    cluster_close(&c);
}

/* Changes that mean nothing here are no work for the kernel. */
TEST(test_no_work_for_nothing)
{
    static const char *const nothing[] = {
        "policies y/of-others {spec: {podSelector: {matchLabels: {app: "
        "none}}}}",
        "pods x/far {metadata: {labels: {app: new}}, spec: {nodeName: other}, status: {podIP: "
        "10.1.2.99}}",
        "namespaces q {metadata: {labels: {team: none}}}",
    };
    struct cluster c;
    unsigned n;

    cluster_open(&c);
    (void)cluster_run(&c, "", (const char *)cases.data);
    (void)cluster_run(&c, "",
                      "policies x/p {spec: {podSelector: {}, "
                      "ingress: [{from: [{podSelector: {matchLabels: {app: db}}}]}]}}\n"
                      "yes x/b x/a tcp/80\nno y/c x/a tcp/80\n");
    n = c.n_scripts;
    for (size_t i = 0; i < sizeof nothing / sizeof nothing[0]; i++) {
        (void)cluster_run(&c, "", nothing[i]);
        cluster_write(&c);
        assert_int_equal(c.n_scripts, n);
    }
    cluster_close(&c);
}

/* --- policies that the kernel rejects --------------------------------------------------------- */

static void note_closed(void *ctx, struct kvs_view key, bool is_too_large)
{
    assert_false(is_too_large);
    buf_printf(ctx, "%.*s ", (int)key.len, (const char *)key.data);
}

/* As the driver does it, with a kernel that rejects every script with port 666. */
static void cluster_write_picky(struct cluster *c, struct buf *closed)
{
    for (unsigned n = 0; c->world.is_dirty; n++) {
        struct buf scripts[2];

        assert_true(n < 40);
        buf_init(&scripts[0]);
        buf_init(&scripts[1]);
        assert_int_equal(policy_world_script(&c->world, scripts), 0);
        buf_append_u8(&scripts[0], '\0');
        if (strstr((const char *)scripts[0].data, "dport 666") != NULL) {
            assert_true(policy_world_rejected(&c->world));
            policy_world_forget(&c->world);
        } else {
            nft_model_run(c->kernel, (const char *)scripts[0].data);
            policy_world_written(&c->world);
            policy_world_report(&c->world, note_closed, closed);
        }
        buf_fini(&scripts[0]);
        buf_fini(&scripts[1]);
    }
}

TEST(test_rejected_policy_stops_no_other)
{
    static const unsigned ports[] = {80, 666, 81, 82, 83, 666, 84};
    char line[LINE_MAX_LEN];
    struct cluster c;
    BUF(closed);

    cluster_open(&c);
    (void)cluster_run(&c, "", (const char *)cases.data);
    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        (void)snprintf(
            line, sizeof line,
            "policies x/p%zu {spec: {podSelector: {}, ingress: [{ports: [{port: %u}]}]}}", i,
            ports[i]);
        (void)cluster_run(&c, "", line);
    }
    cluster_write_picky(&c, &closed);
    policy_world_retry(&c.world);
    cluster_write_picky(&c, &closed);
    assert_true(view_equal_str(buf_view(&closed), "x/p1 x/p5 "));
    (void)cluster_run(&c, "",
                      "yes x/b x/a tcp/80\nyes x/b x/a tcp/81\nyes x/b x/a tcp/82\n"
                      "yes x/b x/a tcp/83\nyes x/b x/a tcp/84\nno x/b x/a tcp/666\n"
                      "policies x/p1 {spec: {podSelector: {}, ingress: [{ports: [{port: 85}]}]}}\n"
                      "yes x/b x/a tcp/85\n");
    assert_false(policy_world_rejected(&c.world)); /* with nothing new, none is to blame */
    cluster_close(&c);
}

int main(void)
{
    return tests_run(cases_read, cases_free);
}
