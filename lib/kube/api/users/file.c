#include "kube/api/users/file.h"

#include "base/attr.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/object/json/json.h"

enum { LOOK_MS = 5000 };

static void file_look(struct loop_timer *t)
{
    struct api_file *f = container_of(t, struct api_file, timer);
    struct kvs_error error = {0};
    struct buf text;

    buf_init(&text);
    if (text_file_read(f->path, KUBE_JSON_BYTES_MAX, &text, &error) != 0) {
        buf_fini(&text);
        f->changed(f, &error);
        return;
    }
    if (view_equal(buf_view(&text), buf_view(&f->text))) {
        buf_fini(&text);
        return;
    }
    buf_fini(&f->text);
    f->text = text;
    f->changed(f, NULL);
}

int api_file_open(struct api_file *f,
                  struct loop *loop,
                  const char *path,
                  void (*changed)(struct api_file *f, struct kvs_error *unread),
                  struct kvs_error *error)
{
    int err;

    buf_init(&f->text);
    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &f->text, error);
    if (err != 0) {
        return err;
    }
    f->path = path;
    f->changed = changed;
    loop_timer_init(loop, &f->timer, file_look);
    loop_timer_start_repeat(&f->timer, LOOK_MS, LOOK_MS);
    return 0;
}

void api_file_close(struct api_file *f)
{
    loop_timer_stop(&f->timer);
    buf_fini(&f->text);
}
