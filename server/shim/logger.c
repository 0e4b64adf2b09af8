#include "logger.h"

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "files.h"

enum { TERM_AFTER_MS = 1000, KILL_AFTER_MS = 12 * 1000, VARIABLE_BYTES = 256, HEX = 16 };

size_t logger_words(const char *uri, struct buf *to)
{
    size_t n_words = 1;
    char separator = '?';

    for (const char *at = uri; *at != '\0'; at++) {
        uint8_t byte = (uint8_t)*at;

        if (*at == separator || (*at == '&' && separator == '=')) {
            separator = *at == '=' ? '&' : '=';
            byte = 0;
            n_words++;
        } else if (*at == '%') {
            if (!isxdigit((uint8_t)at[1]) || !isxdigit((uint8_t)at[2]) ||
                strncmp(at, "%00", 3) == 0) {
                return 0;
            }
            byte = (uint8_t)strtoul((const char[]){at[1], at[2], 0}, NULL, HEX);
            at += 2;
        } else if (*at == '+' && n_words > 1) {
            byte = ' ';
        }
        buf_append_u8(to, byte);
    }
    buf_append_u8(to, 0);
    return n_words;
}

/* It gets the two streams as its descriptors 3 and 4. It closes 5 when it is ready, which is not
 * awaited, because the pipes keep the output until then. */
static KVS_NORETURN void
exec_logger(char *words, size_t n_words, const char *namespace, const char *id, int out, int errors)
{
    char **arguments = kvs_calloc(n_words + 1, sizeof *arguments);
    char variables[2][VARIABLE_BYTES];
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    for (size_t i = 0; i < n_words; i++) {
        arguments[i] = words;
        words += strlen(words) + 1;
    }
    (void)snprintf(variables[0], VARIABLE_BYTES, "CONTAINER_ID=%s", id);
    (void)snprintf(variables[1], VARIABLE_BYTES, "CONTAINER_NAMESPACE=%s", namespace);
    child_keep((const int[]){null, null, null, out, errors, null}, 6);
    (void)execve(arguments[0], arguments, (char *const[]){variables[0], variables[1], NULL});
    child_fail("cannot run %s", arguments[0]);
}

static void logger_ended(struct child *c, unsigned status, const char *output)
{
    struct logger *l = container_of(c, struct logger, child);

    if (status != 0 && !l->is_told) {
        warnx("the logger has ended with status %u %s", status, output);
    }
    timer_stop(&l->timer);
    l->ended(l);
}

bool logger_start(
    struct logger *l, const char *uri, const char *namespace, const char *id, int ret_pipes[2])
{
    int pipes[2][2] = {{-1, -1}, {-1, -1}};
    BUF(words);
    size_t n_words = logger_words(uri, &words);
    bool ok;

    errno = EINVAL;
    ok = n_words > 0 && access((const char *)words.data, X_OK) == 0 &&
         pipe2(pipes[0], O_CLOEXEC) == 0 && pipe2(pipes[1], O_CLOEXEC) == 0;
    if (ok && child_fork(&l->child, 0, logger_ended)) {
        exec_logger((char *)words.data, n_words, namespace, id, pipes[0][0], pipes[1][0]);
    }
    for (int i = 0; i < 2; i++) {
        files_close(&pipes[i][0]);
        if (ok) {
            (void)fcntl(pipes[i][1], F_SETFL, O_NONBLOCK);
        } else {
            files_close(&pipes[i][1]);
        }
        ret_pipes[i] = pipes[i][1];
    }
    return ok;
}

static void signal_logger(struct timer *t)
{
    struct logger *l = container_of(t, struct logger, timer);

    if (l->child.pid > 0) {
        (void)kill(l->child.pid, l->is_told ? SIGKILL : SIGTERM);
    }
    l->is_told = true;
    timer_start(t, KILL_AFTER_MS, signal_logger);
}

void logger_stop(struct logger *l)
{
    if (child_runs(&l->child) && l->timer.due == NULL) {
        timer_start(&l->timer, TERM_AFTER_MS, signal_logger);
    }
}
