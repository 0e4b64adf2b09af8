/* Whose packets a server's end of the tunnel passes on, and to whom. */
#include "test_base.h"

#include <arpa/inet.h>

#undef fail /* scratch.h has a function of this name */

#include "agent/tunnel_nodes.h"
#include "cluster/script/scratch.h"

static struct tunnel_nodes nodes;

static struct tunnel_node *put(const char *name, unsigned year, const char *ranges)
{
    const char *text = textf("{metadata: {name: %s, creationTimestamp: '%u-01-01T00:00:00Z'}, "
                             "spec: {podCIDRs: [%s]}}",
                             name, year, ranges);

    return tunnel_nodes_put(&nodes, JSON_AS(corev1_node, json_from_yaml(view_str(text), NULL)));
}

static struct tunnel_node *receiver(struct tunnel_node *sender, const char *from, const char *to)
{
    bool is_six = strchr(from, ':') != NULL;
    uint8_t packet[40] = {is_six ? 0x60 : 0x45};

    assert_int_equal(inet_pton(is_six ? AF_INET6 : AF_INET, from, packet + (is_six ? 8 : 12)), 1);
    assert_int_equal(inet_pton(is_six ? AF_INET6 : AF_INET, to, packet + (is_six ? 24 : 16)), 1);
    assert_null(tunnel_nodes_receiver(&nodes, sender, view_make(packet, is_six ? 39 : 19)));
    return tunnel_nodes_receiver(&nodes, sender, view_make(packet, is_six ? 40 : 20));
}

TEST(test_a_node_has_only_its_own_traffic)
{
    struct tunnel_node *one;
    struct tunnel_node *two;
    struct tunnel_node *late;

    nodes.cluster_ranges = "10.244.0.0/16,fd00::/56";
    kube_keymap_init(&nodes.by_name);
    two = put("two", 2020, "10.244.2.0/25, 'fd00:0:0:2::/64'");
    one = put("one", 2021, "10.244.1.0/24, 'fd00:0:0:1::/64'");
    assert_ptr_equal(receiver(one, "10.244.1.0", "10.244.2.127"), two);
    assert_ptr_equal(receiver(two, "fd00:0:0:2::9", "fd00:0:0:1:ffff::"), one);
    assert_null(receiver(one, "10.244.1.1", "10.244.2.128"));
    assert_null(receiver(one, "10.244.2.1", "10.244.2.2"));
    assert_null(receiver(one, "::ffff:10.244.1.1", "fd00:0:0:2::9"));
    assert_null(receiver(NULL, "192.0.2.1", "10.244.2.2"));

    late = put("late", 2022, "192.0.2.0/24");
    assert_null(receiver(late, "192.0.2.1", "10.244.1.1"));
    late = put("late", 2022, "10.244.2.0/23");
    assert_null(receiver(late, "10.244.2.1", "10.244.1.1"));
    assert_ptr_equal(receiver(one, "10.244.1.1", "10.244.2.1"), two);
    tunnel_nodes_remove(&nodes, two);
    assert_ptr_equal(receiver(one, "10.244.1.1", "10.244.2.1"), late);
    assert_null(receiver(one, "fd00:0:0:1::1", "fd00:0:0:2::9"));
}

TEST(test_a_long_frame_is_refused_at_its_head)
{
    BUF(input);

    buf_append(&input, "\x01\x08\x00\x00", TUNNEL_HEAD_BYTES);
    assert_true(tunnel_read_frames(&input, NULL, NULL));
    input.data[3] = 1;
    assert_false(tunnel_read_frames(&input, NULL, NULL));
}
