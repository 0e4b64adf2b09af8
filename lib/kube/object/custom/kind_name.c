#include "kube/object/custom/kind_name.h"

void kube_name_lower(struct buf *text)
{
    for (size_t i = 0; i < text->len; i++) {
        text->data[i] |= text->data[i] >= 'A' && text->data[i] <= 'Z' ? 0x20 : 0;
    }
}

void kube_name_refuse(struct kube_errors *errors,
                      const struct kube_path *path,
                      struct kvs_view text,
                      const char *before,
                      const struct kube_name_messages *messages)
{
    BUF(why);

    buf_append_str(&why, before);
    for (size_t i = 0; i < messages->count; i++) {
        buf_append_str(&why, i > 0 ? "," : "");
        buf_append_str(&why, messages->text[i]);
    }
    buf_append_u8(&why, 0);
    if (why.failed) {
        errors->failed = true;
    } else {
        kube_errors_invalid(errors, path, kube_bad_string(text), (const char *)why.data);
    }
}

void kube_name_check_label(struct kube_errors *errors,
                           const struct kube_path *path,
                           struct kvs_view text)
{
    struct kube_name_messages messages;

    text = text.len > 0 ? text : VIEW_LITERAL("");
    if (!kube_name_dns1035_label(text, &messages)) {
        kube_name_refuse(errors, path, text, "", &messages);
    }
}

void kube_name_check_kind(struct kube_errors *errors,
                          const struct kube_path *path,
                          struct kvs_view text)
{
    struct kube_name_messages messages;
    BUF(lower);

    buf_append_view(&lower, text);
    kube_name_lower(&lower);
    if (lower.failed) {
        errors->failed = true;
    } else if (!kube_name_dns1035_label(buf_view(&lower), &messages)) {
        kube_name_refuse(errors, path, text,
                         "may have mixed case, but should otherwise match: ", &messages);
    }
}
