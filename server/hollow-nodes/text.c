#include "text.h"

#include "kube/object/text/timestamp.h"

void text_write(struct buf *to, const char *text, const char *suffix)
{
    buf_append_u8(to, '"');
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\') {
            buf_append_u8(to, '\\');
        }
        if ((unsigned char)*text < 0x20) {
            buf_printf(to, "\\u%04x", *text);
        } else {
            buf_append_u8(to, (uint8_t)*text);
        }
    }
    buf_printf(to, "%s\"", suffix);
}

void text_write_time(struct buf *to, int64_t ms)
{
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print((struct kube_time){.seconds = ms / 1000}, text);
    buf_printf(to, "\"%s\"", text);
}
