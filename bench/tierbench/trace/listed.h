/* The operations of a trace's requests that are keys of a list. Such a request is a read. Its
 * operation is no letter, but has the flags below, which say what the recording node made of it.
 *
 * Keys that were listed together are stored as neighbours, and read as ranges of up to 1,000 keys.
 *
 * - `tiers` and `run` treat each key by its flags. `run` divides a list's time among its keys.
 * - `replay` sends the ranges to /v3/kv/range, and the cluster decides. Each key has the latency of
 *   its list.
 * - In `simulate`, the kind `s` inserts nothing, and `H` and `S` are hits.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_LISTED_H
#define TIERKV_BENCH_TIERBENCH_TRACE_LISTED_H

enum listed_flag {
    /* Without these two the key only counts as a hit of a tier, and its value does not move. */
    LISTED_LOOKS_UP = 1, /* The key is looked up */
    LISTED_HEATS = 2,    /* The key's heat rises; only a cold value is looked up */
    LISTED_CACHED = 4,   /* The saved response of an earlier list has answered */
    LISTED_FETCHES = 8,  /* The look-up has no value at hand, and reads a cold one from the disk */
    LISTED_FOLLOWS = 16, /* The previous request is the previous key of the same list */
    LISTED_KEY = 32,     /* Always set */
};

static inline bool listed_is(char op)
{
    return op >= LISTED_KEY && op < 2 * LISTED_KEY;
}

static inline bool listed_follows(char op)
{
    return listed_is(op) && (op & LISTED_FOLLOWS) != 0;
}

/* Returns whether the request reads a value from its tier, and leaves it there. */
static inline bool listed_is_scanned(char op)
{
    return listed_is(op) && (op & (LISTED_LOOKS_UP | LISTED_HEATS | LISTED_CACHED)) == 0;
}

/* Returns whether the request counts as a hit in memory, whichever tier has the value. */
static inline bool listed_skips_tiers(char op)
{
    return listed_is(op) && (op & (LISTED_LOOKS_UP | LISTED_CACHED)) == LISTED_CACHED;
}

#endif
