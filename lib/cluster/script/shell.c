#include "cluster/script/shell.h"

#include "cluster/script/scratch.h"

const char *shell_word(const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=./:,@%";
    BUF(quoted);

    if (*word != '\0' && word[strspn(word, plain)] == '\0') {
        return word;
    }
    for (; *word != '\0'; word++) {
        buf_append_str(&quoted, *word == '\'' ? "'\\''" : (const char[]){*word, '\0'});
    }
    return textf("'%s'", text_of(buf_view(&quoted)));
}

void shell_write(FILE *to, const char *word)
{
    (void)fputs(shell_word(word), to);
}
