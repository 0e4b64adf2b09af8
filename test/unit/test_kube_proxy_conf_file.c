/* A file that another program reads when it notices a change in its folder. */
#include "test_base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/proxy/driver/conf_file.h"

struct place {
    char top[64];
    char folder[80];
    char file[100];
    int watch;
};

static void begin(struct place *p)
{
    (void)snprintf(p->top, sizeof p->top, "/tmp/keelson-conf-XXXXXX");
    assert_non_null(mkdtemp(p->top));
    (void)snprintf(p->folder, sizeof p->folder, "%s/net.d", p->top);
    (void)snprintf(p->file, sizeof p->file, "%s/a.conf", p->folder);
    p->watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    assert_true(p->watch >= 0);
}

static void end(struct place *p)
{
    (void)close(p->watch);
    assert_int_equal(unlink(p->file), 0);
    assert_int_equal(rmdir(p->folder), 0);
    assert_int_equal(rmdir(p->top), 0); /* nothing was left over */
}

static void write_file(const struct place *p, const char *text, enum conf_file_change changes)
{
    struct kvs_error error = {0};
    enum conf_file_change changed = changes == CONF_FILE_SAME ? CONF_FILE_WRITTEN : CONF_FILE_SAME;

    assert_int_equal(conf_file_write(p->folder, "a.conf", view_str(text), &changed, &error), 0);
    assert_int_equal(changed, changes);
}

/* containerd reads its folder again when a file there is written, removed or renamed; not when one
 * arrives from elsewhere. Returns how often it would after the file had its name. */
static int count_signs(const struct place *p)
{
    _Alignas(struct inotify_event) char bytes[4096];
    ssize_t len = read(p->watch, bytes, sizeof bytes);
    int n = 0;

    for (ssize_t at = 0; at < len;) {
        const struct inotify_event *event = (const struct inotify_event *)(bytes + at);

        n += (event->mask & IN_MOVED_FROM) != 0;
        at += (ssize_t)(sizeof *event + event->len);
    }
    return n;
}

TEST(containerd_notices_a_change)
{
    struct place p;
    BUF(there);

    begin(&p);
    write_file(&p, "one", CONF_FILE_WRITTEN);
    assert_true(inotify_add_watch(p.watch, p.folder, IN_ALL_EVENTS) >= 0);
    write_file(&p, "one", CONF_FILE_SAME);
    assert_int_equal(count_signs(&p), 0);
    write_file(&p, "two", CONF_FILE_REPAIRED); /* "one" is not JSON */
    assert_int_equal(count_signs(&p), 1);
    assert_int_equal(text_file_read(p.file, 100, &there, NULL), 0);
    assert_true(view_equal_str(buf_view(&there), "two"));
    end(&p);
}

TEST(chained_plugins_are_kept)
{
    struct place p;
    BUF(there);

    begin(&p);
    write_file(
        &p, "{\"plugins\": [{\"mtu\": 1, \"type\": \"bridge\"}, {\"type\": \"mesh\", \"a\": [1]}]}",
        CONF_FILE_WRITTEN);
    write_file(&p, "{\"plugins\":[{\"type\":\"bridge\",\"mtu\":1}]}", CONF_FILE_SAME);
    write_file(&p, "{\"plugins\":[{\"type\":\"keelson-cni\"}]}", CONF_FILE_WRITTEN);
    assert_int_equal(text_file_read(p.file, 100, &there, NULL), 0);
    assert_true(
        view_equal_str(buf_view(&there),
                       "{\"plugins\":[{\"type\":\"keelson-cni\"},{\"type\":\"mesh\",\"a\":[1]}]}"));
    end(&p);
}

TEST(a_failure_names_the_file)
{
    struct kvs_error error = {0};
    struct place p;
    enum conf_file_change changed;

    begin(&p);
    write_file(&p, "one", CONF_FILE_WRITTEN);
    assert_int_equal(conf_file_write(p.file, "b", view_str("two"), &changed, &error), KVS_E_IO);
    assert_non_null(strstr(error.msg, "/net.d/a.conf/b: Not a directory"));
    end(&p);
}
