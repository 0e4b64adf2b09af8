#include "progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "output.h"

enum { BAR_CHARS = 24, INTERVAL_MS = 100 };

void progress_begin(struct progress *p, const char *what, bool bytes)
{
    *p = (struct progress){.what = what,
                           .bytes = bytes,
                           .shown = isatty(STDERR_FILENO) == 1,
                           .begun_ms = clock_ms(clock_system())};
}

/* 1234567 -> 1,234,567 */
static const char *text_number(uint64_t value, char text[TEXT_SIZE])
{
    char digits[24];
    size_t n = (size_t)snprintf(digits, sizeof digits, "%" PRIu64, value);
    char *at = text;

    for (size_t i = 0; i < n; i++) {
        if (i > 0 && (n - i) % 3 == 0) {
            *at++ = ',';
        }
        *at++ = digits[i];
    }
    *at = '\0';
    return text;
}

static const char *text_amount(const struct progress *p, uint64_t value, char text[TEXT_SIZE])
{
    return p->bytes ? text_size(value, text) : text_number(value, text);
}

static void draw_bar(uint64_t done, uint64_t total)
{
    unsigned filled = (unsigned)((double)done / (double)total * BAR_CHARS);
    char bar[BAR_CHARS + 1];

    memset(bar, ' ', BAR_CHARS);
    memset(bar, '=', filled);
    if (filled < BAR_CHARS) {
        bar[filled] = '>';
    }
    bar[BAR_CHARS] = '\0';
    (void)fprintf(stderr, "[%s] %3u%% ", bar, (unsigned)((double)done / (double)total * 100));
}

void progress_show(struct progress *p, uint64_t done, uint64_t total)
{
    char a[TEXT_SIZE];
    char b[TEXT_SIZE];
    uint64_t now = clock_ms(clock_system());

    if (p->drawn_ms == 0) {
        p->first = done;
    }
    if (!p->shown || now - p->drawn_ms < INTERVAL_MS) {
        return;
    }
    p->drawn_ms = now;
    (void)fprintf(stderr, "\r\033[K%s  ", p->what);
    if (total > 0 && done <= total) {
        draw_bar(done, total);
        (void)fprintf(stderr, "%s of %s", text_amount(p, done, a), text_amount(p, total, b));
    } else {
        (void)fprintf(stderr, "%s", text_amount(p, done, a));
    }
    if (now - p->begun_ms >= 1000) {
        (void)fprintf(stderr, ", %s/s",
                      text_amount(p, (done - p->first) * 1000 / (now - p->begun_ms), a));
    }
    (void)fflush(stderr);
}

void progress_clear(struct progress *p)
{
    if (p->shown && p->drawn_ms != 0) {
        (void)fputs("\r\033[K", stderr);
        (void)fflush(stderr);
    }
}
