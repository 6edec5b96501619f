/* The latest changes of user keys, in memory. They answer a REPLICA_CHANGES before the history is asked, so that a read
 * of the present waits for no disk. Raft loop.
 *
 * Keys are remembered longest, since most questions only need to know that their own keys have not changed. Records go
 * sooner. Large ones have room of their own, so that they push out no small ones. */
#ifndef TIERKV_CLUSTER_REPLICA_RECENT_H
#define TIERKV_CLUSTER_REPLICA_RECENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct history_changes;
struct recent_changes;
struct tiers;
struct tiers_record;

/* It knows the changes after the engine's applied revision, and holds at most so many bytes. NULL: out of memory. */
struct recent_changes *recent_changes_new(struct tiers *tiers, size_t bytes_max);
/* `recent` may be NULL. */
void recent_changes_free(struct recent_changes *recent);

/* As the hooks key_replaced and key_changed of the state machine. */
void recent_changes_replace(struct recent_changes *recent, const struct tiers_record *former);
void recent_changes_add(struct recent_changes *recent, const struct tiers_record *record,
                        bool is_unordered);
/* Some changes up to that revision were not added. */
void recent_changes_forget(struct recent_changes *recent, uint64_t revision);
/* Drops all versions, after an erasure. */
void recent_changes_erase(struct recent_changes *recent);

/* Between two entries. The answer is in the order of the revisions, and may be a part. False: there is none, since
 * it lacks the first change that was asked for. */
bool recent_changes_find(const struct recent_changes *recent, struct history_changes *changes,
                         uint64_t applied);

#endif
