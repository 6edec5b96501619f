/* Sizes the access statistics (heat/heat.h) from the budgets of the tiers and the number of keys.
 *
 * Hashes spread even a few keys over all pages of a table. So a store without cold values gets
 * only as much as its keys need, and the tables grow with it.
 */
#ifndef TIERS_ENGINE_HEAT_SIZE_H
#define TIERS_ENGINE_HEAT_SIZE_H

#include "tiers/tiers.h"

/* The access statistics and the warm tier's Bloom filters together may use this much memory on top
 * of hot_bytes. Any excess is deducted from hot_bytes. For the statistics alone, that deduction is
 * at most a tenth of hot_bytes. */
#define HEAT_SIZE_FREE_BYTES (4ull << 20)

/* Grows or shrinks the statistics to fit tiers->budgets and the store. The caller holds the mutex
 * of tiers->sizing, or is opening the engine. */
void heat_size_fit(struct tiers *tiers);
/* Grows the statistics if the store has outgrown them. Takes the mutex of tiers->sizing for that. */
void heat_size_follow(struct tiers *tiers);
/* Loads the heat file, whatever the number of keys was at its save, and then fits the statistics.
 * Returns false if the file is missing or unusable. Only while the engine opens. */
bool heat_size_load(struct tiers *tiers);

#endif
