/* One file of a comparison: the JSON results of simulate, tiers, run or replay, of any release. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_SIDE_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_SIDE_H

#include "tierbench/base/figure.h"

#define COMPARE_ENTRIES_MAX 4096

enum compare_command { COMPARE_SIMULATE, COMPARE_RUN, COMPARE_REPLAY, COMPARE_TIERS };

extern const char *const compare_command_names[];

/* One measured configuration. Depending on the command, this is an eviction policy at a cache size
 * (simulate), a placement rule with a trace and tier sizes (tiers), an eviction policy (run), or
 * the cluster (replay). */
struct compare_entry {
    const json_t *json;
    /* JSON object with the entry's load and settings. For `tiers` it is the object for the entry's
     * trace and tier sizes; otherwise it is the file's root. */
    const json_t *conditions;
    const char *load;
    const char *policy;
    /* The cache size, and its ratio to the size of all data in the trace. Both are 0 except in
     * results of `simulate`. */
    double capacity, share;
};

/* A loaded result file. Strings from the file are valid as long as `root`. */
struct compare_side {
    const char *file; /* The file's path; borrowed */
    json_t *root;
    json_t *about; /* The JSON member "about"; NULL in results of release 0.1.0 */
    enum compare_command command;
    const char *load;
    bool exact; /* A simulation in which nothing was random */
    struct compare_entry *entries;
    size_t n_entries;
};

/* Loads and validates a result file. Returns 0, or -1 after a message on stderr. Call
 * compare_side_close() in both cases. */
int compare_side_open(struct compare_side *side, const char *file);
void compare_side_close(struct compare_side *side);

/* Gets an entry's values of the metric `id`, one for each repetition of the measurement.
 * `ret_values->n` is 0 if the file lacks the metric. */
void compare_side_values(const struct compare_side *side, const struct compare_entry *entry,
                         enum figure_id id, struct figure_values *ret_values);

/* Whether two descriptions of a workload are the same, apart from their random seeds. */
bool compare_same_load(const char *a, const char *b);

#endif
