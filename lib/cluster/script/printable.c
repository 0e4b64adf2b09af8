#include "cluster/script/printable.h"

#include "cluster/script/scratch.h"
#include "kube/object/text/quote.h"

const char *text_printable(const char *text)
{
    BUF(quoted);
    BUF(plain);

    kube_quote(&quoted, view_str(text));
    for (size_t i = 1; i + 1 < quoted.len; i++) {
        i += quoted.data[i] == '\\' && (quoted.data[i + 1] == '\\' || quoted.data[i + 1] == '"');
        buf_append_u8(&plain, quoted.data[i]);
    }
    return text_take(&plain).data;
}
