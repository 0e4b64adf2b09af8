/* Reads the clauses of an Accept header. Pure. */
#ifndef KUBE_REST_ACCEPT_H
#define KUBE_REST_ACCEPT_H

#include "base/view.h"

struct media_clause {
    struct kvs_view type;
    struct kvs_view subtype;
    struct kvs_view as; /* the form in which an object is wanted; empty: as it is */
    struct kvs_view group;
    struct kvs_view version;
    struct kvs_view stream;
    struct kvs_view proto; /* this and the next two are Prometheus' */
    struct kvs_view encoding;
    struct kvs_view format_version;
    double weight; /* 1 if the client does not say */
    bool indented;
};

/* The next piece up to `separator`; false at the end. */
bool media_next(struct kvs_view *rest, char separator, struct kvs_view *ret_piece);
/* False if it is not of the form type/subtype. */
bool media_clause(struct kvs_view text, struct media_clause *m);
/* Heavier ones first; of the same weight, those that name a type, then in the client's order. */
bool media_goes_before(const struct media_clause *a, const struct media_clause *b);

#endif
