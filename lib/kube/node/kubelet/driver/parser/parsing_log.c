/* In the child: reads a container's log. */
#include <unistd.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/parser/parsing.h"

enum { END_LINES = 80 };

/* Seeks to the start of the last `lines` lines. */
static void seek_lines(int fd, int64_t lines, uint8_t *piece)
{
    off_t end = lseek(fd, 0, SEEK_END);
    off_t at = end;
    int64_t from = -1;

    while (lines > 0 && from < 0 && at > 0) {
        size_t len = at < PIECE_BYTES ? (size_t)at : PIECE_BYTES;
        bool is_last = at == end;

        at -= (off_t)len;
        if (pread(fd, piece, len, at) != (ssize_t)len) {
            break;
        }
        from = kubelet_log_lines_from_end(view_make(piece, len), is_last, &lines);
    }
    (void)lseek(fd, at + (from > 0 ? from : 0), SEEK_SET);
}

void parsing_log(struct parsing *p, const struct channel_message *m)
{
    struct parse_log wanted;

    memcpy(&wanted, m->bytes.data, sizeof wanted);
    p->lines = wanted.lines;
    if (wanted.last_lines >= 0) {
        seek_lines(p->file, wanted.last_lines, p->child->piece);
    }
    parsing_log_more(p);
}

void parsing_log_more(struct parsing *p)
{
    uint8_t *piece = p->child->piece;
    ssize_t n = read(p->file, piece, PIECE_BYTES);

    if (n <= 0) {
        p->rest = PARSED_FILE_ENDS;
    } else if (kubelet_log_lines_feed(&p->lines, view_make(piece, (size_t)n), &p->output)) {
        p->rest = PARSED_GOES_ON;
    } else {
        p->rest = PARSED_ALL;
    }
}

void parsing_log_end(struct parsing *p)
{
    uint8_t *piece = p->child->piece;
    ssize_t n;

    (void)lseek(p->file, -PIECE_BYTES, SEEK_END); /* refused where the file is shorter */
    n = read(p->file, piece, PIECE_BYTES);
    if (n > 0) {
        kubelet_log_lines_last(view_make(piece, (size_t)n), END_LINES, PARSED_LOG_END_MAX,
                               &p->output);
    }
    p->rest = PARSED_ALL;
}
