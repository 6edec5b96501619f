/* tierkv history --prefix --count: adds up the revisions of a prefix for each author. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_HISTORY_COUNT_H
#define TIERKV_CLIENT_CLI_HISTORY_HISTORY_COUNT_H

#include "client/cli/cli.h"

#include <jansson.h>

/* Initialise it with zeros, and call history_count_free() at the end. */
struct history_count {
    struct history_author *authors;
    size_t n_authors, capacity;
    json_t *indexes; /* For the hash of an author's names: its index in `authors` */
    uint64_t *seen;  /* A hash table of the pairs of author and key */
    size_t n_seen;
    size_t current; /* The index of the author of the last revision that was added */
};

/* Counts an element of "revisions" in a response of /history. The newest must come first. Returns
 * an exit code; failures are reported. */
int history_count_revision(struct history_count *count, const json_t *revision);
/* Counts the keys in an array "changes" of the last revision that was added. Returns false if its
 * author's keys are too many to tell apart, so that the caller need not read further ones. */
bool history_count_keys(struct history_count *count, const json_t *changes);
/* Returns an array with an object for each author, those with the most keys first. With `is_table`
 * each has all columns, and local times. Returns NULL if out of memory. */
json_t *history_count_result(struct history_count *count, bool is_table);
void history_count_free(struct history_count *count);

#endif
