/* Divides a server's seats among its levels: by their shares, and every ten seconds by their
 * demand, within the limits of lending and borrowing. */
#include <math.h>

#include "kube/access/flow/flow_int.h"

/* The weight of earlier demand after ten seconds: a half-life of five minutes. */
#define SMOOTH 0.977

/* The fraction of a level's seats that one request may take. */
#define REQUEST_PART 0.15

#define WANTED_LEAST 0.001

/* --- dividing --------------------------------------------------------------------------------- */

static double share_at(const struct flow_share *s, double part)
{
    double given = (s->wanted > WANTED_LEAST ? s->wanted : WANTED_LEAST) * part;

    return given < s->least ? s->least : given > s->most ? s->most : given;
}

static double share_sum(const struct flow_share *shares, size_t n, double part)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        sum += share_at(&shares[i], part);
    }
    return sum;
}

/* The sum grows with the fraction, so bisection finds the right one. */
double share_divide(struct flow_share *shares, size_t n, double sum)
{
    double low = 0;
    double high = 1;

    while (high < 1e12 && share_sum(shares, n, high) < sum) {
        high *= 2;
    }
    for (int i = 0; i < 100; i++) {
        double middle = (low + high) / 2;

        if (share_sum(shares, n, middle) < sum) {
            low = middle;
        } else {
            high = middle;
        }
    }
    for (size_t i = 0; i < n; i++) {
        shares[i].given = share_at(&shares[i], high);
    }
    return high;
}

/* --- by shares -------------------------------------------------------------------------------- */

/* A single list or similar request must not take a whole level. */
static unsigned share_request_most(const struct flow_level *l)
{
    double most = ceil(l->nominal * REQUEST_PART);

    if (l->spec.n_queues > 0) {
        unsigned hand = l->nominal / l->spec.hand;

        most = most < hand ? most : hand;
    }
    return most < 1 ? 1 : (unsigned)most;
}

static void share_settle_level(struct kube_flow *f, struct flow_level *l, double sum)
{
    double nominal = sum > 0 ? ceil(f->seats * l->spec.shares / sum) : 0;
    double borrowed = l->spec.borrowing < 0 ? f->seats : round(nominal * l->spec.borrowing);

    l->nominal = (unsigned)nominal;
    l->least = (unsigned)(nominal - round(nominal * l->spec.lendable));
    l->most = (unsigned)(nominal + borrowed);
    l->request_most = share_request_most(l);
    l->spare_limit = round(f->seats / 10.0) < 1 ? 1 : round(f->seats / 10.0);
    f->nominal_sum += l->nominal;
}

void share_settle(struct kube_flow *f)
{
    double sum = 0;

    LIST_FOREACH(it, &f->levels)
    {
        sum += list_entry(it, struct flow_level, node)->spec.shares;
    }
    f->nominal_sum = 0;
    f->figures.most[0] = 0;
    LIST_FOREACH(it, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);

        share_settle_level(f, l, sum);
        f->figures.most[0] += (double)l->spec.n_queues * l->spec.queue_length;
    }
    f->figures.most[1] = f->nominal_sum;
    share_adjust(f);
}

/* --- by demand -------------------------------------------------------------------------------- */

/* Updates the smoothed demand from the average plus one standard deviation. */
static void share_look_back(struct flow_level *l)
{
    struct flow_demand *d = &l->demand;
    double variance;
    double need;

    d->last_high = d->high;
    if (d->seconds > 0) {
        d->average = d->sum / d->seconds;
        variance = d->squares / d->seconds - d->average * d->average;
        d->deviation = variance > 0 ? sqrt(variance) : 0;
        need = d->average + d->deviation;
        d->smoothed = fmax(need, SMOOTH * d->smoothed + (1 - SMOOTH) * need);
    }
    d->seconds = 0;
    d->sum = 0;
    d->squares = 0;
    d->high = l->seats_taken + l->seats_waiting;
}

/* A level does not lend the nominal seats that it needed in the last period. */
static unsigned share_kept(const struct flow_level *l)
{
    unsigned needed = l->demand.last_high < l->nominal ? l->demand.last_high : l->nominal;

    return needed > l->least ? needed : l->least;
}

/* Exempt levels take what they need, and the others have the rest. */
static void share_adjust_exempt(struct flow_level *l, double *left)
{
    l->current = l->demand.last_high > l->least ? l->demand.last_high : l->least;
    l->demand.target = l->current;
    *left -= l->current;
}

struct share_sums {
    double least;
    double kept;
    double left;
};

static unsigned
share_given(const struct flow_level *l, const struct flow_share *s, const struct share_sums *sums)
{
    if (sums->left <= sums->least) {
        return l->least;
    }
    if (sums->left <= sums->kept) {
        return l->least + (unsigned)round((share_kept(l) - l->least) * (sums->left - sums->least) /
                                          (sums->kept - sums->least));
    }
    return (unsigned)round(s->given);
}

void share_adjust(struct kube_flow *f)
{
    struct share_sums sums = {.left = f->nominal_sum};
    size_t n = 0;

    LIST_FOREACH(it, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);
        double kept;

        share_look_back(l);
        if (l->spec.is_exempt) {
            share_adjust_exempt(l, &sums.left);
            continue;
        }
        kept = share_kept(l);
        l->demand.target = fmax(kept, l->demand.smoothed);
        f->shares[n++] =
            (struct flow_share){.least = kept, .most = l->most, .wanted = l->demand.target};
        sums.least += l->least;
        sums.kept += kept;
    }
    f->figures.fair_part = sums.left > sums.kept ? share_divide(f->shares, n, f->nominal_sum) : 0;
    n = 0;
    LIST_FOREACH(it, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);

        if (!l->spec.is_exempt) {
            l->current = share_given(l, &f->shares[n++], &sums);
        }
    }
}
