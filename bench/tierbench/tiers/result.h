/* What `tierbench tiers` measures. A case is one trace with one size of each tier. It has a row for
 * each placement policy and eviction policy, and then the rows of LRU and Belady. All figures count the second half of the
 * trace. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_RESULT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_RESULT_H

#include "tierbench/tiers/options.h"
#include "tierbench/tiers/saved.h"

#define PLACEMENT_NAME_BYTES 256

struct placement_trace {
    const char *name;
    const char *title; /* Without the folder, unless another trace then has the same */
    struct source_options options;
    struct source source;
    double rate;          /* Requests per second; 0: by the trace's times */
    uint64_t unread_keys; /* They lie evenly between the keys of the source */
    double stored_share;  /* Of a value's bytes, after compression */
    uint64_t index_bytes; /* Of the store that the trace stands for; see shape.h */
    /* What each of the options' sizes comes to on this trace */
    uint64_t hot_bytes[PLACEMENT_LIST_MAX], warm_bytes[PLACEMENT_LIST_MAX];
};

/* Of the store. */
static inline uint64_t placement_keys(const struct placement_trace *trace)
{
    return trace->source.keys + trace->unread_keys;
}

/* The store's number for a key of the source. */
static inline uint64_t placement_key(const struct placement_trace *trace, uint64_t source_key)
{
    return (source_key * placement_keys(trace) + trace->source.keys - 1) / trace->source.keys;
}

static inline uint32_t placement_value_bytes(const struct placement_trace *trace, uint64_t key)
{
    return source_value_bytes(&trace->source, key * trace->source.keys / placement_keys(trace));
}

/* X(member of a row in JSON): totals that only the engine has, beside the pages of each cause. */
#define PLACEMENT_COUNTERS(X)                                                                      \
    X(seeks)                                                                                       \
    X(promoted_bytes)                                                                              \
    X(demoted_bytes)                                                                               \
    X(warm_written_bytes) /* 0 if the kernel does not count them */                                \
    X(cold_written_bytes)                                                                          \
    X(warm_commits)

/* A row without the engine has only the reads and `warm_values`. */
struct placement_figures {
    uint64_t hot_reads, warm_reads, cold_reads;
    uint64_t warm_values; /* On average, like the next three */
    uint64_t hot_used_bytes, warm_used_bytes, cold_used_bytes;
    uint64_t duration_ms;
#define X(name) uint64_t name;
    PLACEMENT_COUNTERS(X)
#undef X
    uint64_t warm_pages[PLACEMENT_CAUSES_N];
};

enum placement_kind { PLACEMENT_ENGINE, PLACEMENT_CLASSICAL, PLACEMENT_LRU, PLACEMENT_BELADY };

/* A row goes from waiting through running to done or failed. */
enum placement_state { PLACEMENT_WAITING, PLACEMENT_RUNNING, PLACEMENT_DONE, PLACEMENT_FAILED };

struct placement_row {
    char name[PLACEMENT_NAME_BYTES]; /* The placement; with the policy, if there are several */
    enum placement_kind kind;
    const char *placement;
    const struct tiers_rule *rule;       /* NULL: the engine's default */
    const struct policy_type *classical; /* Of the SSD, in place of the engine */
    const char *policy;                  /* Of memory; NULL for Belady */
    enum placement_state state;
    struct placement_figures figures; /* Once it is done */
};

struct placement_case {
    struct placement_trace *trace;
    uint64_t hot_bytes, warm_bytes;
    uint64_t played_warm_bytes; /* Leaves the played store as much room for values */
    struct placement_row *rows;
};

struct placement_result {
    const struct placement_options *options;
    struct placement_trace *traces;
    size_t n_traces;
    struct placement_case
        *cases; /* By trace, then by rising hot_bytes, then by rising warm_bytes */
    size_t n_cases;
    struct placement_row *rows; /* Of all cases */
    size_t n_rows_each;
};

#endif
