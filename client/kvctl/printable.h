/* Which characters etcdctl prints unescaped in a quoted string. Pure; any thread. */
#ifndef KVCTL_PRINTABLE_H
#define KVCTL_PRINTABLE_H

#include <stdbool.h>
#include <stdint.h>

/* True for the ASCII space and for the letters, marks, numbers, punctuation and symbols of Unicode
 * 15.0, as in Go's strconv.IsPrint. iswprint accepts more and depends on the locale. */
bool is_printable(uint32_t point);

#endif
