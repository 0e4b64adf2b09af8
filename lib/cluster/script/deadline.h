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
};

uint64_t deadline_now_ms(void); /* monotonic */
struct deadline deadline_in(uint64_t ms);
/* Sleeps for 10 to 500 ms. False, without sleeping, once the time is up. */
bool deadline_pause(struct deadline *d);

#endif
