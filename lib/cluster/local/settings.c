/* The file "settings" in a cluster's folder. Earlier releases wrote fewer lines, and skip those
 * that they do not know:
 *
 *   nodes 1 port 6443 store-port 2379
 *   name minikube
 *   machines 2                   "0 chosen" after --machines 0
 *   numbers 13                   a digit for each machine, if there are gaps
 *   network 0 0                  fabric.h: its last number, and that of the pod range
 *   extra-config kubelet.v=2     any number of these
 *   port 0.0.0.0:8080:30080      likewise
 *   pauses                       its supervisor knows pause.h
 *   unfinished-copy              saved.h
 *   config {"tlsSANs":["a"]}     cluster_saved.config
 *   found                        followed by what was in the folder before the cluster
 */
#include <stdio.h>

#include "cluster/local/cluster.h"
#include "cluster/script/files.h"

#define FOUND  "found\n"
#define CHOSEN " chosen"

/* The rest of the line if it begins with `key` and a space, else NULL. */
static const char *value_of(const char *line, const char *key)
{
    size_t len = strlen(key);

    return strncmp(line, key, len) == 0 && line[len] == ' ' ? line + len + 1 : NULL;
}

static void list_add(struct flag_list *list, const char *item)
{
    if (item != NULL && list->n < FLAG_LIST_MAX) {
        list->items[list->n++] = item;
    }
}

/* The set of the numbers 1 to `n`. */
static unsigned first_machines(unsigned n)
{
    return (2U << n) - 2;
}

static void read_line(struct cluster_saved *s, const char *line)
{
    const char *numbers = value_of(line, "numbers");
    unsigned a;
    unsigned b;

    if (value_of(line, "name") != NULL) {
        (void)snprintf(s->name, sizeof s->name, "%s", value_of(line, "name"));
    } else if (sscanf(line, "machines %u", &a) == 1 && a <= CLUSTER_MACHINES_MAX) {
        s->machine_set = first_machines(a);
        s->wants_no_machines = text_is(line, "machines 0" CHOSEN);
    } else if (sscanf(line, "hollow %u", &s->hollow) == 1) {
        s->has_hollow = true;
    } else if (value_of(line, "config") != NULL) {
        s->config = json_parse(view_str(value_of(line, "config")));
    } else if (numbers != NULL) {
        for (s->machine_set = 0; *numbers >= '1' && *numbers <= '9'; numbers++) {
            s->machine_set |= 1U << (*numbers - '0');
        }
    } else if (sscanf(line, "network %u %u", &a, &b) == 2 && a < FABRIC_NUMBERS &&
               b < FABRIC_POD_NUMBERS) {
        fabric_name(&s->fabric, a, b);
        s->has_network_line = true;
    }
    s->can_pause = s->can_pause || text_is(line, "pauses");
    s->is_unfinished_copy = s->is_unfinished_copy || text_is(line, "unfinished-copy");
    list_add(&s->extra_config, value_of(line, "extra-config"));
    list_add(&s->ports, value_of(line, "port"));
}

/* Earlier releases did not save the network. The first node's CNI file has its pod range. */
static void find_network(struct cluster *c)
{
    const char *folder = textf("%s/machines/%s/etc/cni/net.d", c->dir, c->saved.name);

    JSON_EACH(name, files_list(folder)) {
        const char *text = files_read(textf("%s/%s", folder, yyjson_mut_get_str(name))).data;

        for (unsigned number = 0; text != NULL && number < FABRIC_POD_NUMBERS; number++) {
            struct fabric f;

            fabric_name(&f, number, number);
            if (strstr(text, textf("\"%.*s", (int)strlen("10.244."), f.pods)) != NULL) {
                c->saved.fabric = f;
            }
        }
    }
}

bool cluster_settings_parse(const char *text, struct cluster_saved *ret_saved)
{
    struct cluster_saved s = {0};

    if (sscanf(text, "nodes %u port %u store-port %u", &s.store_nodes, &s.port, &s.store_port) !=
            3 ||
        s.store_nodes == 0 || s.store_nodes > CLUSTER_NODES_MAX) {
        return false;
    }
    while (*text != '\0' && strncmp(text, FOUND, strlen(FOUND)) != 0) {
        size_t len = strcspn(text, "\n");

        read_line(&s, text_of(view_make(text, len)));
        text += len + (text[len] == '\n');
    }
    s.machines = (unsigned)__builtin_popcount(s.machine_set);
    if (*text != '\0') {
        (void)snprintf(s.found, sizeof s.found, "%s", text + strlen(FOUND));
    }
    fabric_configure(&s.fabric, s.config);
    *ret_saved = s;
    return true;
}

void cluster_load(struct cluster *c)
{
    const char *text = text_of(files_read(textf("%s/settings", c->dir)));

    if (!cluster_settings_parse(text, &c->saved)) {
        c->saved = (struct cluster_saved){0}; /* none, or a file of somebody else's */
        return;
    }
    if (strstr(text, "\n" FOUND) == NULL) {
        cluster_find_older(c, c->saved.found);
    }
    if (!c->saved.has_network_line) {
        find_network(c);
    }
}

static void write_list(struct buf *to, const char *key, const struct flag_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        buf_printf(to, "%s %s\n", key, list->items[i]);
    }
}

const char *cluster_settings_text(const struct cluster *c)
{
    const struct cluster_saved *s = &c->saved;
    BUF(text);

    buf_printf(&text, "nodes %u port %u store-port %u\nname %s\nmachines %u%s\n", s->store_nodes,
               s->port, s->store_port, s->name, s->machines, s->wants_no_machines ? CHOSEN : "");
    if (s->has_hollow) {
        buf_printf(&text, "hollow %u\n", s->hollow);
    }
    if (s->machine_set != first_machines(s->machines)) {
        buf_append_str(&text, "numbers ");
        for (unsigned i = 0; cluster_next_machine(c, &i);) {
            buf_printf(&text, "%u", i);
        }
        buf_append_str(&text, "\n");
    }
    if (s->fabric.bridge[0] != '\0') {
        buf_printf(&text, "network %u %u\n", s->fabric.number, s->fabric.pod_number);
    }
    write_list(&text, "extra-config", &s->extra_config);
    write_list(&text, "port", &s->ports);
    if (yyjson_mut_obj_size(s->config) > 0) {
        buf_printf(&text, "config %s\n", json_text(s->config));
    }
    buf_append_str(&text, s->can_pause ? "pauses\n" : "");
    buf_append_str(&text, s->is_unfinished_copy ? "unfinished-copy\n" : "");
    buf_printf(&text, FOUND "%s", s->found);
    return text_take(&text).data;
}

/* Written atomically: this file is what marks the directory as a cluster's. It is private, since
 * registries have passwords. */
int cluster_save(const struct cluster *c, struct kvs_error *error)
{
    return files_put(textf("%s/settings", c->dir), view_str(cluster_settings_text(c)), 0600, error);
}
