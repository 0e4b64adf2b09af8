/* Formatted text in an arena. */
#include "kube/node/kubelet/print.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/view.h"

struct kvs_view kubelet_print(struct arena *arena, const char *format, ...)
{
    va_list args;
    char *text;
    int len;

    va_start(args, format);
    len = vsnprintf(NULL, 0, format, args);
    va_end(args);
    text = len < 0 ? NULL : arena_alloc(arena, (size_t)len + 1);
    if (text == NULL) {
        return view_make(NULL, 0);
    }
    va_start(args, format);
    (void)vsnprintf(text, (size_t)len + 1, format, args);
    va_end(args);
    return view_make(text, (size_t)len);
}
