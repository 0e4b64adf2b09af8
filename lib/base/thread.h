/* Starts the library's threads. Signals are the program's business, so these take none except those
 * that their own faults raise. */
#ifndef BASE_THREAD_H
#define BASE_THREAD_H

#include <pthread.h>

#include "base/attr.h"

/* As pthread_create; `attr` may be NULL. Any thread. KVS_E_AGAIN. */
KVS_MUST_USE int
thread_start(pthread_t *ret_thread, const pthread_attr_t *attr, void *(*run)(void *), void *arg);

#endif
