/* In the child: reads a container's log. */
#include <unistd.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/parser/parsing.h"

enum { END_LINES = 80 };

/* The offset of the last `lines` lines before `end`. */
static off_t find_lines(int fd, off_t end, int64_t lines, uint8_t *piece)
{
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
    return at + (from > 0 ? from : 0);
}

void parsing_log(struct parsing *p, const struct channel_message *m)
{
    off_t end = lseek(p->file, 0, SEEK_END);
    struct parse_log wanted;
    off_t begin;

    memcpy(&wanted, m->bytes.data, sizeof wanted);
    p->lines = wanted.lines;
    begin =
        wanted.last_lines >= 0 ? find_lines(p->file, end, wanted.last_lines, p->child->piece) : 0;
    (void)lseek(p->file, begin, SEEK_SET);
    p->unread_bytes = wanted.follows || end < 0 ? -1 : end - begin;
    parsing_log_more(p);
}

void parsing_log_more(struct parsing *p)
{
    uint8_t *piece = p->child->piece;
    bool is_last = p->unread_bytes >= 0 && p->unread_bytes < PIECE_BYTES;
    ssize_t n = read(p->file, piece, is_last ? (size_t)p->unread_bytes : PIECE_BYTES);

    p->unread_bytes -= p->unread_bytes >= 0 && n > 0 ? n : 0;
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
