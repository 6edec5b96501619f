/* Limits a stream of work to a rate that falls as a buffer fills. No I/O and no clock of its own.
 *
 * A flush frees much room at once, and none while it lasts. So the rate follows the square of the room that is
 * left: then the room lasts for a flush of any usual length, and work never stops. */
#ifndef TIERKV_CLUSTER_REPLICA_BRAKE_H
#define TIERKV_CLUSTER_REPLICA_BRAKE_H

#include <stddef.h>
#include <stdint.h>

/* Work never waits longer, however large the last piece was. */
#define BRAKE_WAIT_MS_MAX 150

/* Begins as zeros. */
struct brake {
    double pressure;     /* In force. 0: there is no limit */
    double bytes_per_ms; /* The limit */
    double buffer_bytes;
    double debt_bytes;  /* Work that the rate has not covered yet. Negative: credit */
    uint64_t strain_ms; /* About how long there has been pressure */
    uint64_t updated_ms, charged_ms;
};

/* 0 up to half of the limit, then rising to 1 at the limit. */
double brake_pressure(uint64_t bytes, uint64_t bytes_max);
/* Call it before the others whenever time has passed. `bytes_max` is the size of the buffer. */
void brake_update(struct brake *brake, uint64_t now_ms, double pressure, uint64_t bytes_max);
/* Until when the next piece of work waits. 0: it does not. */
uint64_t brake_until_ms(const struct brake *brake);
/* The size that the next piece should not exceed, so that the wait after it is short, and that it
 * does not fill the buffer at once. */
size_t brake_piece_bytes(const struct brake *brake);
void brake_charge(struct brake *brake, size_t bytes);

#endif
