/* The latest changes of user keys, in memory. A REPLICA_CHANGES query looks here before it asks the
 * history, so that a read of the current state waits for no disk. All functions run on the Raft
 * loop.
 *
 * The changed keys are kept longest, since most queries only need to know that their own keys have
 * not changed. The records with the values are dropped sooner. Large records have a budget of their
 * own, so that they evict no small ones.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_RECENT_CHANGES_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_RECENT_CHANGES_H

#include <stddef.h>
#include <stdint.h>

struct history_changes;
struct recent_changes;
struct tiers;
struct tiers_record;

/* Creates an empty store for the changes after the engine's applied revision. It holds at most
 * `bytes_max`. Returns NULL if out of memory. */
struct recent_changes *recent_changes_new(struct tiers *tiers, size_t bytes_max);
/* Frees `recent`, which may be NULL. */
void recent_changes_free(struct recent_changes *recent);

/* These two record a change. recent_changes_replace takes the replaced version, and
 * recent_changes_add then takes the new one. They serve the state machine's hooks key_replaced and
 * key_changed. */
void recent_changes_replace(struct recent_changes *recent, const struct tiers_record *former);
void recent_changes_add(struct recent_changes *recent, const struct tiers_record *record,
                        bool is_unordered);
/* Forgets all changes up to `revision`. Call it if some of them were not added. */
void recent_changes_forget(struct recent_changes *recent, uint64_t revision);
/* Drops all records with their values, and keeps only the changed keys and their revisions. Call it
 * after an erasure, which removes old versions of keys for good. */
void recent_changes_erase(struct recent_changes *recent);

/* Answers the query `changes`, in the order of the revisions. The result may be partial;
 * `changes->upto` says where it ends. Returns false if there is no result, because the first
 * requested change is not in memory. Do not call it while an entry is being applied. */
bool recent_changes_find(const struct recent_changes *recent, struct history_changes *changes,
                         uint64_t applied);

#endif
