/* The upkeep of compression in the warm tier: dictionaries, and the *sweep*, a background job that
 * recompresses stored values. Call these functions on the thread that writes the index, between two
 * write transactions, unless a comment says otherwise.
 *
 * A pass of the sweep goes through the user keys, and compresses the values that were written
 * without compression or without the newest dictionary. One pass is due after the index was filled
 * from a copy or had an earlier format, and one after each new dictionary. A pass also adds up the
 * sizes of the values, if the index lacks these totals (warm/sweep_state.h). A pass continues after
 * a restart.
 */
#ifndef TIERS_WARM_SWEEP_H
#define TIERS_WARM_SWEEP_H

#include "cold/dictionary.h"
#include "warm/warm.h"

/* Hands over the samples for the next dictionary, or returns NULL if they are too few. */
struct cold_samples *warm_samples_take(struct warm *warm);
/* Sets whether samples are gathered as if the index had no dictionary. */
void warm_samples_begin_anew(struct warm *warm, bool begins_anew);
/* Whether the index lacks this dictionary, and can add it now. */
bool warm_dictionary_is_wanted(const struct warm *warm, const struct cold_dictionary *dictionary);
/* Adds a dictionary, and takes a reference to it. The next transaction stores and uses it. Returns
 * 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int warm_dictionary_add(struct warm *warm, struct cold_dictionary *dictionary);
/* Returns the newest dictionary, or NULL. The pointer is borrowed, and valid until the next is
 * added. */
struct cold_dictionary *warm_dictionary_newest(const struct warm *warm);

/* Drops the sample values that were gathered for training the next dictionary. */
void warm_samples_forget(struct warm *warm);
/* A dictionary contains pieces of the values that have trained it. If it has no stored list of
 * their keys (warm/purge.h), it may contain erased values. If any dictionary lacks that list, this
 * function starts to *retire* all dictionaries: new values are compressed without a dictionary, and
 * a pass is scheduled to rewrite the values that use one. A restart forgets this state. The errors
 * are those of warm_read_begin. */
[[nodiscard]] int warm_dictionaries_retire_if_needed(struct warm *warm);
bool warm_dictionaries_are_retiring(const struct warm *warm);
/* Removes all dictionaries. Call it only when no run of any snapshot needs them. The next pass
 * gathers samples for a new dictionary. The errors are those of warm_write_commit; retry after an
 * error. */
[[nodiscard]] int warm_dictionaries_drop(struct warm *warm);

bool warm_sweep_due(const struct warm *warm);
/* Sweeps about 2 MiB of values in one transaction. The errors are those of warm_write_commit. */
[[nodiscard]] int warm_sweep_step(struct warm *warm);

#endif
