/* A ring buffer with the last hour of this process's statistics, one "step" for every ten seconds.
 */
#include "core/monitor/series.h"

#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct series_step ring[SERIES_STEPS];
static size_t first, end; /* The ring holds the steps numbered [first, end), in order of time */

/* Returns the number of the first step that ended after `time_ms`, or `end` if there is none. */
static size_t first_after(uint64_t time_ms)
{
    size_t low = first, high = end;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (ring[middle % SERIES_STEPS].time_ms > time_ms) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

void series_add(const struct series_step *step)
{
    pthread_mutex_lock(&mutex);
    end = first_after(step->time_ms - 1);
    ring[end++ % SERIES_STEPS] = *step;
    first += end - first > SERIES_STEPS;
    pthread_mutex_unlock(&mutex);
}

bool series_next(uint64_t after_ms, struct series_step *ret_step)
{
    pthread_mutex_lock(&mutex);
    const size_t next = first_after(after_ms);
    const bool exists = next < end;
    if (exists) {
        *ret_step = ring[next % SERIES_STEPS];
    }
    pthread_mutex_unlock(&mutex);
    return exists;
}
