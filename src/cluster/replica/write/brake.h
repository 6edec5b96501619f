/* A rate limiter: limits a stream of work to a rate that falls as a buffer fills. It does no I/O
 * and reads no clock.
 *
 * A flush frees much room in the buffer when it ends, and none before. So the rate is proportional
 * to the square of the room that is left. Then the room lasts for a flush of any usual length, and
 * work never stops.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_BRAKE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_BRAKE_H

#include <stddef.h>
#include <stdint.h>

/* The longest wait after a piece of work, however large that piece was. */
#define BRAKE_WAIT_MS_MAX 150

/* The state of one rate limiter. Initialize it with zeros. */
struct brake {
    /* How full the buffer is, as brake_pressure measures it, but smoothed. 0: no rate limit. */
    double pressure;
    double bytes_per_ms; /* The rate limit */
    double buffer_bytes;
    double debt_bytes;  /* Work done in excess of the rate. Negative: credit */
    uint64_t strain_ms; /* Roughly how long the pressure has lasted */
    uint64_t updated_ms, charged_ms;
};

/* Returns the pressure of a buffer that holds `bytes`: 0 up to half of `bytes_max`, then rising
 * linearly to 1 at `bytes_max`. */
double brake_pressure(uint64_t bytes, uint64_t bytes_max);
/* Recomputes the rate from `pressure`. `bytes_max` is the size of the buffer. Whenever time has
 * passed, call this before the functions below. */
void brake_update(struct brake *brake, uint64_t now_ms, double pressure, uint64_t bytes_max);
/* Returns the time until which the next piece of work must wait, or 0 if it need not wait. */
uint64_t brake_until_ms(const struct brake *brake);
/* Returns the size that the next piece of work should not exceed. Such a piece causes only a short
 * wait, and does not fill the buffer at once. */
size_t brake_piece_bytes(const struct brake *brake);
void brake_charge(struct brake *brake, size_t bytes);

#endif
