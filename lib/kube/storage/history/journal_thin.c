/* Rewrites the files of a full lane without the records that give way, and joins small ones. */
#include "kube/storage/history/journal_int.h"
#include "kube/storage/history/share.h"

static struct kvs_view behind_head(const struct buf *content)
{
    struct kvs_view rest = buf_view(content);
    struct history_record r;

    return history_record_next(&rest, &r) && r.bytes.data == content->data && journal_is_head(&r)
               ? rest
               : buf_view(content);
}

static bool append_trace(struct buf *to, struct history_record r, enum share_fate fate)
{
    static const uint8_t ever[sizeof(int64_t)];

    if (fate == SHARE_GAP) {
        r.kind = HISTORY_GAP;
        r.loss = HISTORY_WHOLE;
        r.before = view_make(ever, sizeof ever);
    } else {
        /* A creation would say that the object did not exist during the changes before it. */
        r.kind = fate == SHARE_STUBS && r.kind == HISTORY_CREATE ? HISTORY_UPDATE : r.kind;
        r.loss = HISTORY_PUSHED_OUT;
    }
    return !to->failed && history_record_append(to, &r, view_str(""));
}

/* `fates` are the entries of these records. Damage is copied, so that queries still name it. */
static bool thin_records(struct kvs_view rest, struct kvs_view fates, struct buf *to)
{
    struct history_record r;
    bool ok = true;

    buf_clear(to);
    for (const char *end = rest.data; ok && history_record_next(&rest, &r); end = rest.data) {
        struct share_entry e = {.fate = SHARE_KEPT};

        if (share_counts(&r) && fates.len >= sizeof e) {
            memcpy(&e, fates.data, sizeof e);
            fates = view_skip(fates, sizeof e);
            ok = e.size == r.bytes.len;
        }
        buf_append_view(to, view_between(end, r.bytes.data));
        if (e.fate == SHARE_KEPT) {
            buf_append_view(to, r.bytes);
        } else if (e.fate != SHARE_REMOVED) {
            ok = ok && append_trace(to, r, e.fate);
        }
    }
    buf_append_view(to, rest);
    return ok && fates.len == 0 && !to->failed;
}

/* `starts` gets a size_t for each file: where its entries begin. */
static bool
list_records(struct journal *j, enum journal_lane lane, struct buf *entries, struct buf *starts)
{
    size_t n = journal_count(j, lane);
    struct history_record r;
    BUF(content);

    for (size_t i = 0; i < n; i++) {
        buf_append(starts, &entries->len, sizeof entries->len);
        if (!journal_read(j, lane, journal_file_at(j, lane, i), &content, NULL)) {
            return false;
        }
        for (struct kvs_view rest = buf_view(&content); history_record_next(&rest, &r);) {
            if (share_counts(&r)) {
                share_add(entries, &r, i == n - 1);
            }
        }
    }
    return !entries->failed && !starts->failed;
}

static bool keeps_all(struct kvs_view fates)
{
    struct share_entry e = {.fate = SHARE_KEPT};

    for (; fates.len > 0 && e.fate == SHARE_KEPT; fates = view_skip(fates, sizeof e)) {
        memcpy(&e, fates.data, sizeof e);
    }
    return e.fate == SHARE_KEPT;
}

/* The latest file goes first, so that a stub exists before the records that it stands for are gone.
 */
static bool thin_files(struct journal *j,
                       enum journal_lane lane,
                       const struct buf *entries,
                       const size_t *starts)
{
    bool ok = true;
    BUF(content);
    BUF(thinned);

    for (size_t i = journal_count(j, lane) - 1; ok && i-- > 0;) {
        struct kvs_view fates = view_skip(view_make(entries->data, starts[i + 1]), starts[i]);

        ok = keeps_all(fates) ||
             (journal_read(j, lane, journal_file_at(j, lane, i), &content, NULL) &&
              thin_records(behind_head(&content), fates, &thinned) &&
              (view_equal(buf_view(&thinned), behind_head(&content)) ||
               journal_replace(j, lane, i, 1, buf_view(&thinned), NULL)));
    }
    return ok;
}

/* How many files from `i` on fit into one. */
static size_t count_joinable(const struct journal *j, enum journal_lane lane, size_t i)
{
    const struct journal_file *files = journal_file_at(j, lane, i);
    size_t size = files[0].size;
    size_t n = 1;

    while (i + n + 1 < journal_count(j, lane) && files[0].first.revision != 0 &&
           journal_end_of(&files[n - 1]) == files[n].start &&
           size + files[n].size <= journal_file_bytes(j, lane) &&
           files[n].written_s - files[0].first_s <= j->age_s / JOURNAL_SLICES) {
        size += files[n++].size;
    }
    return n;
}

static void join_files(struct journal *j, enum journal_lane lane)
{
    bool ok = true;
    BUF(content);
    BUF(joined);

    for (size_t i = 0; ok && i < journal_count(j, lane); i++) {
        size_t n = count_joinable(j, lane, i);

        buf_clear(&joined);
        for (size_t k = 0; ok && n > 1 && k < n; k++) {
            struct journal_file *file = journal_file_at(j, lane, i + k);

            ok = journal_read(j, lane, file, &content, NULL) && content.len == file->size;
            buf_append_view(&joined, behind_head(&content));
        }
        ok = ok && !joined.failed &&
             (n == 1 || journal_replace(j, lane, i, n, buf_view(&joined), NULL));
    }
}

void journal_thin(struct journal *j, enum journal_lane lane, uint64_t excess)
{
    BUF(entries);
    BUF(starts);

    if (list_records(j, lane, &entries, &starts) && entries.len > 0) {
        share_decide(&entries, journal_share(j, lane), excess);
        if (thin_files(j, lane, &entries, (const size_t *)(void *)starts.data)) {
            join_files(j, lane);
        }
    }
}
