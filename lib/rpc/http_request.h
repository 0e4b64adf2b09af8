/* Writes the head of an HTTP/1.1 request. Text that would end a line, and so add a field or another
 * request, is refused. Lack of memory marks `to`. Any thread. */
#ifndef RPC_HTTP_REQUEST_H
#define RPC_HTTP_REQUEST_H

#include "base/buf.h"
#include "loop/addr.h"

/* Appends the request line and the Host field. False, with nothing appended, if the method or the
 * path is empty or has a space or a control character, or if the host has a line break. */
KVS_MUST_USE bool http_request_begin(struct buf *to,
                                     struct kvs_view method,
                                     struct kvs_view path,
                                     const struct net_addr *target);

/* Appends a field. False, with nothing appended, if the name is not one word or the value has a
 * line break. */
bool http_request_field(struct buf *to, struct kvs_view name, struct kvs_view value);

bool http_is_one_line(struct kvs_view text);

#endif
