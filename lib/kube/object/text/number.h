/* Integers written as text in labels, annotations and selectors. */
#ifndef KUBE_NUMBER_H
#define KUBE_NUMBER_H

#include <stdbool.h>
#include <stdint.h>

#include "kvstore/types.h"

/* As Go's ParseInt with base 10 and 64 bits; false if it is invalid. */
bool number_parse(struct kvs_view text, int64_t *ret_number);

#endif
