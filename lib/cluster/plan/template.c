#include "cluster/plan/template.h"

#include "base/assert.h"

const char *template_text(const char *name)
{
    const struct template_file *file = template_files;

    while (file->name != NULL && !text_is(file->name, name)) {
        file++;
    }
    kvs_assert(file->name != NULL);
    return file->text;
}

static const char *value_named(const char *const values[], struct kvs_view name)
{
    while (values[0] != NULL && !view_equal_str(name, values[0])) {
        values += 2;
    }
    kvs_assert(values[0] != NULL && values[1] != NULL);
    return values[1];
}

static void fill_line(struct buf *to, const char *line, const char *const values[])
{
    for (const char *at; (at = strchr(line, '$')) != NULL;) {
        size_t len = strspn(at + 1, "abcdefghijklmnopqrstuvwxyz_");

        buf_append_view(to, view_between(line, at));
        buf_append_str(to, value_named(values, view_make(at + 1, len)));
        line = at + 1 + len;
    }
    buf_printf(to, "%s\n", line);
}

const char *template_fill(const char *name, const char *const values[])
{
    const char *text = template_text(name);
    struct kvs_view condition;
    bool is_wanted = true;
    BUF(filled);

    for (const char *line; text_next_line(&text, &line);) {
        if (view_cut_prefix(view_str(line), "#if ", &condition)) {
            is_wanted = text_is(value_named(values, condition), "true");
        } else if (text_is(line, "#else")) {
            is_wanted = !is_wanted;
        } else if (text_is(line, "#end")) {
            is_wanted = true;
        } else if (is_wanted && line[strspn(line, " ")] != '#') {
            fill_line(&filled, line, values);
        }
    }
    return text_take(&filled).data;
}
