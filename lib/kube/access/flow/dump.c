/* Debug tables of waiting and running requests, with the columns of kube-apiserver. Cells end with
 * a comma, and columns are as wide as their widest cell. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/access/flow/flow_int.h"

enum { COLUMNS_MAX = 18, CELL_MIN = 8 };

/* Cells are 0-terminated strings. */
struct table {
    struct buf cells;
    size_t n_columns;
    size_t at; /* the next cell's column */
    size_t widths[COLUMNS_MAX];
};

static void table_cell(struct table *t, struct kvs_view text)
{
    bool is_last = t->at + 1 == t->n_columns;
    size_t width = text.len + 2; /* the comma and a space */

    buf_append_view(&t->cells, text);
    buf_append_u8(&t->cells, 0);
    if (!is_last && width > t->widths[t->at]) {
        t->widths[t->at] = width;
    }
    t->at = is_last ? 0 : t->at + 1;
}

static void table_text(struct table *t, const char *text)
{
    table_cell(t, view_str(text));
}

static void table_number(struct table *t, int64_t number)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRId64, number);
    table_text(t, text);
}

static void table_bool(struct table *t, bool value)
{
    table_text(t, value ? "true" : "false");
}

/* Seat-seconds, as kube-apiserver writes them. */
static void table_work(struct table *t, double work)
{
    char text[64];

    (void)snprintf(text, sizeof text, "%.8fss", work);
    table_text(t, text);
}

static void table_begin(struct table *t, const char *const *heads, size_t n)
{
    *t = (struct table){.n_columns = n};
    buf_init(&t->cells);
    for (size_t i = 0; i < n; i++) {
        t->widths[i] = CELL_MIN;
    }
    for (size_t i = 0; i < n; i++) {
        table_text(t, heads[i]);
    }
}

static void table_end(struct table *t, struct buf *to)
{
    const char *cell = (const char *)t->cells.data;
    const char *end = cell + t->cells.len;

    to->failed = to->failed || t->cells.failed;
    for (size_t i = 0; !t->cells.failed && cell < end; i = (i + 1) % t->n_columns) {
        size_t len = strlen(cell);

        if (i + 1 == t->n_columns) {
            buf_printf(to, "%s\n", cell);
        } else {
            buf_printf(to, "%s,%*s", cell, (int)(t->widths[i] - len - 1), "");
        }
        cell += len + 1;
    }
    buf_fini(&t->cells);
}

/* --- levels ----------------------------------------------------------------------------------- */

static void dump_levels(const struct kube_flow *f, struct buf *to)
{
    static const char *const heads[] = {
        "PriorityLevelName",  "ActiveQueues",     "IsIdle",
        "IsQuiescing",        "WaitingRequests",  "ExecutingRequests",
        "DispatchedRequests", "RejectedRequests", "TimedoutRequests",
        "CancelledRequests"};
    struct table t;

    table_begin(&t, heads, ARRAY_LEN(heads));
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);
        int64_t active = 0;

        LIST_FOREACH(queue, &l->waiting)
        {
            active++;
        }
        table_text(&t, l->name);
        table_number(&t, active);
        table_bool(&t, l->n_waiting == 0 && l->n_running == 0);
        table_bool(&t, l->is_leaving);
        table_number(&t, l->n_waiting);
        table_number(&t, l->n_running);
        table_number(&t, (int64_t)l->figures.dispatched);
        table_number(&t, (int64_t)l->figures.refused);
        table_number(&t, (int64_t)l->figures.timed_out);
        table_number(&t, (int64_t)l->figures.canceled);
    }
    table_end(&t, to);
}

/* --- queues ----------------------------------------------------------------------------------- */

/* Unused queues are not listed. */
static void dump_queues(const struct kube_flow *f, struct buf *to)
{
    static const char *const heads[] = {"PriorityLevelName", "Index",       "PendingRequests",
                                        "ExecutingRequests", "SeatsInUse",  "NextDispatchR",
                                        "InitialSeatsSum",   "MaxSeatsSum", "TotalWorkSum"};
    struct table t;

    table_begin(&t, heads, ARRAY_LEN(heads));
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);
        const struct flow_queue *q;
        size_t at = 0;

        while ((q = map_next(&l->queues, &at)) != NULL) {
            table_text(&t, l->name);
            table_number(&t, q->number);
            table_number(&t, q->n_waiting);
            table_number(&t, q->n_running);
            table_number(&t, q->seats_running);
            table_work(&t, q->next_r);
            table_number(&t, q->seats_waiting);
            table_number(&t, q->most_waiting);
            table_work(&t, q->work_waiting);
        }
    }
    table_end(&t, to);
}

/* --- requests --------------------------------------------------------------------------------- */

struct request_dump {
    struct table t;
    bool details;
    uint64_t now_ns;
    uint64_t wall_ns;
};

static void dump_time(struct request_dump *d, uint64_t at_ns)
{
    uint64_t wall_ns = d->wall_ns - (d->now_ns > at_ns ? d->now_ns - at_ns : 0);
    time_t seconds = (time_t)(wall_ns / 1000000000);
    char text[64] = "";
    struct tm tm;
    size_t len;

    if (gmtime_r(&seconds, &tm) != NULL) {
        len = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &tm);
        (void)snprintf(text + len, sizeof text - len, ".%09" PRIu64 "Z", wall_ns % 1000000000);
    }
    table_text(&d->t, text);
}

static void dump_details(struct request_dump *d, const struct kube_flow_request *r)
{
    const struct kube_access *a = r->access;
    BUF(version);

    if (a->is_resource) {
        buf_append_view(&version, a->group);
        buf_append_str(&version, a->group.len > 0 ? "/" : "");
        buf_append_view(&version, a->version);
    }
    table_cell(&d->t, r->user->name);
    table_cell(&d->t, a->verb);
    table_cell(&d->t, a->path);
    table_cell(&d->t, a->namespace);
    table_cell(&d->t, a->name);
    table_cell(&d->t, buf_view(&version));
    table_cell(&d->t, a->resource);
    table_cell(&d->t, a->sub);
}

/* `place` is -1 for a running request. */
static void dump_request(struct request_dump *d, const struct kube_flow_request *r, int64_t place)
{
    char latency[32];

    (void)snprintf(latency, sizeof latency, "%gms", (double)r->work.final_ns / 1e6);
    table_text(&d->t, r->level->name);
    table_text(&d->t, r->series->schema);
    table_number(&d->t, r->queue == NULL ? -1 : (int64_t)r->queue->number);
    table_number(&d->t, place);
    table_cell(&d->t, r->distinguisher);
    dump_time(d, r->arrived_ns);
    table_number(&d->t, r->work.seats);
    table_number(&d->t, r->work.final_seats);
    table_text(&d->t, r->work.final_ns == 0 ? "0s" : latency);
    if (place < 0) {
        dump_time(d, r->started_ns);
    } else {
        table_text(&d->t, "0001-01-01T00:00:00Z");
    }
    if (d->details) {
        dump_details(d, r);
    }
}

static void dump_list(struct request_dump *d, const struct list *requests, bool waiting)
{
    int64_t place = 0;

    LIST_FOREACH(it, requests)
    {
        dump_request(d, list_entry(it, struct kube_flow_request, node), waiting ? place++ : -1);
    }
}

static void dump_requests(const struct kube_flow *f, struct request_dump *d, struct buf *to)
{
    static const char *const heads[] = {
        "PriorityLevelName", "FlowSchemaName", "QueueIndex",   "RequestIndexInQueue",
        "FlowDistingsher",   "ArriveTime",     "InitialSeats", "FinalSeats",
        "AdditionalLatency", "StartTime",      "UserName",     "Verb",
        "APIPath",           "Namespace",      "Name",         "APIVersion",
        "Resource",          "SubResource"};
    enum { N_DETAILS = 8 };

    table_begin(&d->t, heads, ARRAY_LEN(heads) - (d->details ? 0 : N_DETAILS));
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);
        const struct flow_queue *q;
        size_t at = 0;

        while ((q = map_next(&l->queues, &at)) != NULL) {
            dump_list(d, &q->requests, true);
            dump_list(d, &q->running, false);
        }
        dump_list(d, &l->running, false);
    }
    table_end(&d->t, to);
}

void kube_flow_dump(const struct kube_flow *f,
                    enum kube_flow_dump what,
                    bool details,
                    uint64_t now_ns,
                    uint64_t wall_ns,
                    struct buf *to)
{
    struct request_dump requests = {.details = details, .now_ns = now_ns, .wall_ns = wall_ns};

    switch (what) {
    case KUBE_FLOW_DUMP_LEVELS:
        dump_levels(f, to);
        break;
    case KUBE_FLOW_DUMP_QUEUES:
        dump_queues(f, to);
        break;
    case KUBE_FLOW_DUMP_REQUESTS:
        dump_requests(f, &requests, to);
        break;
    }
}
