/* The evaluator, also for what is known before a run. */
#ifndef CEL_EVAL_INT_H
#define CEL_EVAL_INT_H

#include "cel/node_int.h"

/* Of making one, without its items. */
enum {
    EVAL_LIST_COST = 10,
    EVAL_MAP_COST = 30,
    EVAL_RECORD_COST = 40,
};

/* The value of a checked tree. Recurses as deep as the tree is. */
struct cel_value eval_node(struct cel_run *run, const struct node *node);

#endif
