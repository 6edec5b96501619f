/* One file of a comparison: the JSON results of simulate, tiers, run or replay, of any release. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_SIDE_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_SIDE_H

#include "tierbench/base/figure.h"

#define COMPARE_ENTRIES_MAX 4096

enum compare_command { COMPARE_SIMULATE, COMPARE_RUN, COMPARE_REPLAY, COMPARE_TIERS };

extern const char *const compare_command_names[];

/* A policy at a capacity (simulate), a row (tiers), a policy (run), or the cluster (replay). */
struct compare_entry {
    const json_t *json;
    const json_t *conditions; /* Has its load and settings: its case (tiers), or the root */
    const char *load;
    const char *policy;
    double capacity, share; /* 0 except for simulate */
};

/* All texts live as long as `root`. */
struct compare_side {
    const char *file; /* Borrowed */
    json_t *root;
    json_t *about; /* NULL for release 0.1.0 */
    enum compare_command command;
    const char *load;
    bool exact; /* A simulation in which nothing was random */
    struct compare_entry *entries;
    size_t n_entries;
};

/* Returns 0, or -1 after a message on stderr. Close the side in both cases. */
int compare_side_open(struct compare_side *side, const char *file);
void compare_side_close(struct compare_side *side);

/* Finds a figure of an entry. It has no rounds if the file does not tell it. */
void compare_side_values(const struct compare_side *side, const struct compare_entry *entry,
                         enum figure_id id, struct figure_values *ret_values);

/* Whether two loads are the same, apart from their seeds. */
bool compare_same_load(const char *a, const char *b);

#endif
