/* Counts the distinct keys of a trace, numbers them, and finds the size of each key's value, here
 * called the key's size. The results are exact, and the memory is bounded, however many keys there
 * are. One thread.
 *
 * A key's size is taken from its first read or write that has a size. A size in a delete counts
 * only if no read or write has one. Else the size is 1.
 *
 * First give all requests to census_count(), then call census_close(). After that you may give the
 * same requests in the same order to census_look_up(). Functions return 0 or a negative errno.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_CENSUS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_CENSUS_H

#include <stddef.h>
#include <stdint.h>

/* Passed as the size of a request for which the trace gives no value size. */
#define CENSUS_NO_SIZE UINT32_MAX

struct census_totals {
    uint64_t keys_all;
    uint64_t keys;      /* Distinct keys that are read or written, not only deleted */
    uint64_t bytes;     /* Total size of the keys counted in `keys` */
    uint64_t n_resized; /* Requests whose size differs from the size that their key already has */
    bool sized;         /* At least one request has a value size */
    bool unsized;       /* Some request has no size */
    /* A request's value size differs from its key's size, or a delete gave a key's size first. */
    bool resized;
};

struct census;

/* Creates a census that keeps `memory_keys` keys in memory. Requests for further keys go to a
 * temporary file. Returns NULL if out of memory. */
struct census *census_new(size_t memory_keys);
/* Frees the census, which may be NULL. */
void census_free(struct census *census);

int census_count(struct census *census, const uint64_t *hashes, const uint32_t *sizes,
                 const char *ops, size_t n);

/* Finishes counting, and stores the totals. Set `numbered` if you need key numbers from
 * census_look_up(). Returns -EOVERFLOW if these need more than 32 bits. */
int census_close(struct census *census, bool numbered, struct census_totals *ret_totals);

/* Gives the number of each request's key, below keys_all, and the size of that key. */
int census_look_up(struct census *census, const uint64_t *hashes, size_t n, uint32_t *ret_numbers,
                   uint32_t *ret_sizes);

#endif
