/* The upkeep of compression in the warm tier: dictionaries, and the sweep. Mover thread, between two
 * write transactions, unless a comment says otherwise.
 *
 * A pass of the sweep goes through the user keys, and compresses the values that were written without
 * compression or without the newest dictionary. One pass is due when compression begins, and one after
 * each new dictionary. A pass also counts the values of an index that has no sums (warm/census.h).
 * It continues after a restart.
 */
#ifndef TIERS_WARM_SWEEP_H
#define TIERS_WARM_SWEEP_H

#include "cold/dictionary.h"
#include "warm/warm.h"

/* Any thread. Later transactions compress values, also those after the next opening. */
void warm_compression_begin(struct warm *warm);

/* Whether there are enough samples to train a dictionary. */
bool warm_dictionary_due(const struct warm *warm);
/* Trains one, which takes a fraction of a second. 0: it was added. TIERS_NOT_FOUND: it does not
 * pay. TIERS_NO_MEMORY. */
int warm_dictionary_train(struct warm *warm, unsigned *ret_saved_percent);
/* Retains the dictionary. The next transaction stores and uses it. 0, TIERS_NO_MEMORY. */
int warm_dictionary_add(struct warm *warm, struct cold_dictionary *dictionary);
/* Borrowed until the next training. NULL: there is none. */
struct cold_dictionary *warm_dictionary_newest(const struct warm *warm);

/* Drops the values that were gathered for a training. */
void warm_samples_forget(struct warm *warm);
/* If a dictionary has no origins (warm/purge.h), all of them begin to *retire*: no new frame uses one, and a pass
 * is due that replaces the others. A restart forgets that. Errors as for warm_read_begin. */
int warm_dictionaries_judge(struct warm *warm);
bool warm_dictionaries_are_retiring(const struct warm *warm);
/* Removes them, once no run of any snapshot needs them. The next pass trains a new one. Errors as for
 * warm_write_commit; call it again after one. */
int warm_dictionaries_drop(struct warm *warm);

bool warm_sweep_due(const struct warm *warm);
/* One transaction, for about 2 MiB of values. Errors as for warm_write_commit. */
int warm_sweep_step(struct warm *warm);

#endif
