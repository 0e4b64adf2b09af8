/* Sends the events of tasks to containerd, one at a time and in order. While containerd is away,
 * they wait for half a minute. It asks for the state of each task when it returns. */
#ifndef SHIM_PUBLISHER_H
#define SHIM_PUBLISHER_H

#include "base/buf.h"

/* Both texts are borrowed. `address` is the path of containerd's ttrpc socket. */
void publisher_open(const char *address, const char *namespace);

/* `type` is the name of a message in containerd.events, and `topic` follows "/tasks/". */
void publish(const char *topic, const char *type, const struct buf *event);

/* How many events containerd has not taken yet. */
unsigned publisher_backlog(void);

/* Sets `*is_done` once no event is left, or after five seconds. */
void publisher_finish(bool *is_done);

#endif
