/* Retrying until a time limit, with growing pauses:
 *
 *     struct deadline d = deadline_in(5000);
 *     while (!attempt() && deadline_pause(&d)) {}
 */
#ifndef KEELSON_HOST_DEADLINE_H
#define KEELSON_HOST_DEADLINE_H

#include <stdbool.h>
#include <stdint.h>

struct deadline {
    uint64_t until_ms;
    unsigned pause_ms;
    const char *what; /* is printed now and then during a long wait; may be NULL, and may change */
    uint64_t notice_ms;
};

uint64_t deadline_now_ms(void); /* monotonic */
struct deadline deadline_in(uint64_t ms);
/* For a wait that a user would wonder about. `what` is borrowed. */
struct deadline deadline_for(uint64_t ms, const char *what);
/* Sleeps for 10 to 500 ms. False, without sleeping, once the time is up. */
bool deadline_pause(struct deadline *d);

#endif
