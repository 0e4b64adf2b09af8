/* Inside lib/backend only. A read of a mapped file raises SIGBUS if the file has been shortened or
 * the disk cannot read the page. While a map is watched, a handler marks its environment as damaged
 * and puts zeros in the page's place, which no check accepts, or leaves LMDB's call (calls.h). Any
 * other SIGBUS goes to the handler that was set before. Any thread. */
#ifndef BACKEND_FAULTS_H
#define BACKEND_FAULTS_H

#include "backend/backend.h"

/* Watches b->map. KVS_E_NOMEM if the process has too many. */
KVS_MUST_USE int faults_watch(struct backend *b);
void faults_unwatch(struct backend *b);

/* A fault in a thread that blocks SIGBUS would end the process. Cheap after the first call. */
void faults_unblock(void);

#endif
