/* Decides which cold reads may read their neighbours ahead (read_ahead.h), so that reading ahead
 * stops by itself where it does not pay. It does no I/O, and is not thread-safe.
 *
 * There are two accounts. Each attempt is charged to both, and each value that a client then uses
 * pays back several times its cost.
 *
 * - The disk's account is in bytes of transfer, and grows by a fiftieth of a hard disk's time.
 * - A folder's account is in keys of the index that may be visited, and grows by one with each cold
 *   read. So random reads in a huge folder leave the disk's account to others.
 */
#ifndef TIERS_FETCHER_AHEAD_BUDGET_H
#define TIERS_FETCHER_AHEAD_BUDGET_H

#include <stddef.h>
#include <stdint.h>

#define AHEAD_BUDGET_FOLDERS 1024
/* The most keys of the index that one attempt visits. */
#define AHEAD_BUDGET_KEYS_MAX 1024

struct ahead_budget_folder {
    uint64_t hash;
    uint64_t read_ms; /* The time of its last cold read */
    unsigned reads;
    int64_t spent_keys;
};

/* A zeroed struct is ready for use. Folders are named by a hash. A folder takes the place of
 * another with the same remainder, which is then forgotten. */
struct ahead_budget {
    int64_t spent_bytes;
    uint64_t refilled_ms;
    struct ahead_budget_folder folders[AHEAD_BUDGET_FOLDERS];
};

/* Notes a client's read of a cold value in the folder. */
void ahead_budget_read(struct ahead_budget *budget, uint64_t folder, uint64_t now_ms);
/* Whether a read in the folder may read ahead now. */
bool ahead_budget_allows(const struct ahead_budget *budget, uint64_t folder);
/* Charges an attempt that has visited `n_keys` of the index, and has read or unpacked `n_bytes`. */
void ahead_budget_charge(struct ahead_budget *budget, uint64_t folder, size_t n_keys,
                         uint64_t n_bytes);
/* Empties the folder's account. */
void ahead_budget_exhaust(struct ahead_budget *budget, uint64_t folder);
/* Pays back for a value of `n_bytes` that was read ahead, and has saved a client a seek. */
void ahead_budget_reward(struct ahead_budget *budget, uint64_t folder, uint64_t n_bytes);

#endif
