/* A rate limiter whose rate falls as a buffer fills: see brake.h. The "pressure" rises from 0 when
 * the buffer is half full to 1 when it is full, and the "room" is 1 minus the pressure. If no flush
 * empties the buffer, the room after t milliseconds is about SCALE_MS / t. */
#include "cluster/replica/write/brake.h"

#define SCALE_MS 250
/* The rate stops falling when the room is this small. */
#define ROOM_MIN (1.0 / 128)
/* A smaller buffer gets the same rate as a buffer of this size, because its flushes are short. */
#define BUFFER_BYTES_MIN (2u << 20)
#define PIECES_MIN       8 /* brake_piece_bytes returns at most 1/PIECES_MIN of the buffer's size */
#define PIECE_MS         10
#define CREDIT_MS        5
#define RELEASE_MS_MAX   4000

static double least(double one, double other)
{
    return one < other ? one : other;
}

static double most(double one, double other)
{
    return one > other ? one : other;
}

double brake_pressure(uint64_t bytes, uint64_t bytes_max)
{
    return bytes <= bytes_max / 2 ? 0 : least(2 * (double)bytes / (double)bytes_max - 1, 1);
}

/* Moves the effective pressure towards the measured `pressure`. The effective pressure rises at
 * once, but the longer it has lasted, the more slowly it falls. So a short stall is soon forgotten,
 * and under a lasting overload the end of a flush starts no burst. */
static void pressure_follow(struct brake *brake, uint64_t elapsed_ms, double pressure)
{
    const double released = brake->pressure - (double)elapsed_ms / (double)(brake->strain_ms + 1);
    if (pressure > 0 && brake->pressure > 0) {
        brake->strain_ms += elapsed_ms;
        brake->strain_ms = brake->strain_ms < RELEASE_MS_MAX ? brake->strain_ms : RELEASE_MS_MAX;
    } else {
        brake->strain_ms -= brake->strain_ms < elapsed_ms ? brake->strain_ms : elapsed_ms;
    }
    brake->pressure = most(pressure, released);
}

void brake_update(struct brake *brake, uint64_t now_ms, double pressure, uint64_t bytes_max)
{
    const uint64_t elapsed_ms = now_ms - brake->updated_ms;
    brake->updated_ms = now_ms;
    brake->buffer_bytes = most((double)bytes_max, BUFFER_BYTES_MIN);
    pressure_follow(brake, elapsed_ms, pressure);
    if (brake->pressure <= 0) {
        brake->debt_bytes = 0;
        return;
    }
    const double room = least(most(1 - brake->pressure, ROOM_MIN), 1 - ROOM_MIN);
    brake->bytes_per_ms = brake->buffer_bytes / 2 / SCALE_MS * room * room / (1 - room);
    brake->debt_bytes = most(brake->debt_bytes - brake->bytes_per_ms * (double)elapsed_ms,
                             -brake->bytes_per_ms * CREDIT_MS);
}

uint64_t brake_until_ms(const struct brake *brake)
{
    const uint64_t latest_ms = brake->charged_ms + BRAKE_WAIT_MS_MAX;
    if (brake->debt_bytes <= 0 || brake->updated_ms >= latest_ms) {
        return 0;
    }
    const double wait_ms = brake->debt_bytes / brake->bytes_per_ms + 1;
    return brake->updated_ms + (uint64_t)least(wait_ms, (double)(latest_ms - brake->updated_ms));
}

size_t brake_piece_bytes(const struct brake *brake)
{
    const double bytes = brake->buffer_bytes / PIECES_MIN;
    return (size_t)(brake->pressure > 0 ? least(bytes, brake->bytes_per_ms * PIECE_MS) : bytes);
}

void brake_charge(struct brake *brake, size_t bytes)
{
    if (brake->pressure > 0) {
        brake->debt_bytes = least(brake->debt_bytes, 0) + (double)bytes;
        brake->charged_ms = brake->updated_ms;
    }
}
