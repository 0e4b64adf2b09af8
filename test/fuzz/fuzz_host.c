/* What `keelson join` and `keelson restore` read from their users: a token, and a backup. */
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "archive.h"
#include "base/file.h"
#include "token_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_token(const char *text)
{
    struct token token;
    struct token again;

    if (token_parse(text, &token) &&
        (!token_parse(token_print(&token), &again) || !view_equal(token.pin, again.pin) ||
         !text_is(token.secret, again.secret) || (token.key == NULL) != (again.key == NULL))) {
        abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static FILE *quiet;
    int fd = memfd_create("backup", MFD_CLOEXEC);
    FILE *errors = stderr;

    quiet = quiet != NULL ? quiet : fopen("/dev/null", "we");
    if (quiet == NULL || fd < 0 || file_write_all(fd, view_make(data, size)) != 0) {
        abort();
    }
    stderr = quiet;
    check_token(text_of(view_make(data, size)));
    (void)archive_read(textf("/proc/self/fd/%d", fd), quiet);
    stderr = errors;
    (void)close(fd);
    scratch_reset();
    return 0;
}
