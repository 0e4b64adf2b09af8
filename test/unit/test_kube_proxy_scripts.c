/* What a change writes, in each mode: what has changed, and nothing else. The steps are in proxy/:
 *
 *     == the node gets ready                    a step
 *     services ns/web {spec: ...}               objects that come or change (YAML)
 *     delete slices ns/web-1                    or go
 *     found KUBE-SVC-OLD, nat OUTPUT KUBE-...   it begins anew, and finds these of an earlier
 * process
 *     --                                        behind it, what is written for IPv4
 *     add element ...
 *     -- six                                    and for IPv6 */
#include <stdio.h>
#include <stdlib.h>

#include "proxy_objects.h"

#include "base/text_file.h"
#include "kube/node/proxy/world.h"
#include "kube_expect.h"

struct script {
    const char *at;
    struct proxy_world world;
    struct kvs_view names[8];
    struct proxy_found found[2];
    bool begins;
    struct buf got;
};

/* The next line, with its end cut off; NULL at the end of the file. */
static char *script_line(struct script *s, char *to, size_t size)
{
    size_t len = strcspn(s->at, "\n");

    if (*s->at == '\0') {
        return NULL;
    }
    assert_true(len < size);
    memcpy(to, s->at, len);
    to[len] = '\0';
    s->at += len + 1;
    return to;
}

static enum proxy_kind kind_of(const char *word)
{
    assert_true(strcmp(word, "services") == 0 || strcmp(word, "slices") == 0);
    return strcmp(word, "services") == 0 ? PROXY_SERVICES : PROXY_SLICES;
}

/* `list` has to last until it is written. */
static void script_found(struct script *s, const char *list)
{
    proxy_world_forget(&s->world);
    s->begins = true;
    s->found[0] = (struct proxy_found){.names = s->names};
    while (view_next_item(&list, &s->names[s->found[0].n])) {
        s->found[0].n++;
        assert_true(s->found[0].n < ARRAY_LEN(s->names));
    }
}

static void script_object(struct script *s, char *line)
{
    char *rest = line;
    const char *word = strsep(&rest, " ");

    if (strcmp(word, "delete") == 0) {
        enum proxy_kind kind = kind_of(strsep(&rest, " "));

        proxy_world_remove(&s->world, kind, view_str(rest));
    } else {
        struct kvs_view key = view_str(strsep(&rest, " "));
        yyjson_doc *doc = object_read(rest);

        proxy_world_put(&s->world, kind_of(word), key, yyjson_doc_get_root(doc));
        yyjson_doc_free(doc);
    }
}

static void script_write(struct script *s)
{
    struct buf scripts[2];

    buf_init(&scripts[0]);
    buf_init(&scripts[1]);
    proxy_world_script(&s->world, s->begins ? s->found : NULL, scripts);
    proxy_world_written(&s->world);
    s->begins = false;
    buf_append_view(&s->got, buf_view(&scripts[0]));
    buf_append_str(&s->got, scripts[1].len > 0 ? "-- six\n" : "");
    buf_append_view(&s->got, buf_view(&scripts[1]));
    buf_fini(&scripts[0]);
    buf_fini(&scripts[1]);
}

/* Compares up to the next step. */
static void script_expect(struct script *s)
{
    const char *end = strstr(s->at, "\n== ");
    size_t len = strncmp(s->at, "== ", 3) == 0 ? 0
                 : end == NULL                 ? strlen(s->at)
                                               : (size_t)(end - s->at) + 1;
    char *expected = strndup(s->at, len);

    assert_non_null(expected);
    assert_text(&s->got, expected);
    free(expected);
    s->at += len;
}

static void script_run(const struct proxy_mode *mode)
{
    static const struct proxy_settings settings = {
        .masquerade_mark = 0x4000,
        .ipvs = {.scheduler = "rr"},
        .pods = {.has = {true},
                 .of = {{.ip = {.bytes = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 1},
                                .is_four = true},
                         .bits = 16}}}};
    struct script s = {0};
    BUF(text);
    char path[256];
    char line[1024];
    char list[1024];

    (void)snprintf(path, sizeof path, PROXY_SCRIPTS "/%s.txt", mode->name);
    buf_init(&s.got);
    assert_int_equal(text_file_read(path, 1 << 20, &text, NULL), 0);
    buf_append_u8(&text, '\0');
    proxy_world_init(&s.world, mode, &settings, "me");
    s.at = (const char *)text.data;
    while (script_line(&s, line, sizeof line) != NULL) {
        if (strncmp(line, "== ", 3) == 0) {
            print_message("%s\n", line);
        } else if (strcmp(line, "--") == 0) {
            script_write(&s);
            script_expect(&s);
        } else if (strncmp(line, "found ", 6) == 0) {
            (void)snprintf(list, sizeof list, "%s", line + 6);
            script_found(&s, list);
        } else if (line[0] != '#') {
            script_object(&s, line);
        }
    }
    proxy_world_fini(&s.world);
    buf_fini(&s.got);
}

TEST(test_nftables)
{
    script_run(&proxy_nftables);
}

TEST(test_iptables)
{
    script_run(&proxy_iptables);
}

TEST(test_userspace)
{
    script_run(&proxy_userspace);
}

TEST(test_ipvs)
{
    script_run(&proxy_ipvs);
}
