/* Lists of replaced versions that are older than the journal, on their way from the applier to the
 * history's files (period.h). See tiers/replaced.h.
 *
 * A list takes the versions whose records are in memory, as far as it has room. The storage engine
 * keeps the others (kept.h). Before cluster version 4 the engine cannot keep versions. The list
 * then holds only their keys and revisions, and the history reads the values while the engine's
 * flush waits.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_REPLACED_H
#define TIERKV_HISTORY_VERSIONS_REPLACED_H

#include "history/period.h"
#include "tiers/kept.h"

/* A list's size limit, which includes the referenced records that the storage engine has not
 * flushed yet. Versions beyond the limit are lost. */
#define REPLACED_BYTES_MAX (32u << 20)
/* A list below this size still has room for the versions of all keys that the largest possible
 * delete command removes. */
#define REPLACED_BYTES_MANY (16u << 20)

/* Versions, ordered by the log index of the replacing entry. Initialize it with zeros. It has no
 * lock. */
struct replaced_list {
    struct replaced_chunk *first, *last;
    size_t bytes;
    size_t held_bytes; /* The size of the flushed records that the list references */
    struct {
        uint64_t n, revision_min, until_max;
    } lost; /* Describes the versions that were dropped because the list had no room. */
};

/* Adds a version, or makes the engine keep it. Call it from the tiers_replaced callback, with that
 * callback's arguments. `tiers` may be NULL. Returns false if there is no room. */
bool replaced_add(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                  const struct tiers_record *by, uint64_t revision,
                  const struct tiers_record *record, bool is_durable);
/* Like replaced_add, for the tiers_replaced_packed callback (tiers/packed.h). */
bool replaced_add_packed(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                         const struct tiers_record *by, const struct tiers_packed *packed);
/* Moves the versions of the entries up to `index_max`, and the count of lost ones, to the end of
 * `to`. */
void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max);
/* Returns the last of the entries from `first` to `last` whose versions should be stored together
 * with those of `first`. That is `first` itself if it has none. */
uint64_t replaced_batch_end(const struct replaced_list *list, uint64_t first, uint64_t last);
static inline bool replaced_is_empty(const struct replaced_list *list)
{
    return list->first == NULL && list->lost.n == 0;
}
/* Undoes replaced_move. `from` may have got more meanwhile. */
void replaced_move_back(struct replaced_list *from, struct replaced_list *to);
void replaced_clear(struct replaced_list *list);

/* Durably stores the versions that the journal lacks, and whose replacing entries it has yet to
 * get. May wait for the engine's disks, and counts these reads in *n_read. Reports missing versions
 * to period_count_lost. Returns 0 or a negative errno number. */
int replaced_save(const struct replaced_list *list, struct period *period, uint64_t now_ms,
                  _Atomic uint64_t *n_read);

/* Converts an engine's version to the history's form, borrowing its key and value. Pass a NULL
 * `record` if the value is damaged: this version is then marked as lost, and all others can still
 * be trusted. */
struct volume_series_change replaced_change(const struct tiers_kept *version,
                                            const struct tiers_record *record);
/* Offers a result of replaced_change to the store that keeps the last versions of rarely changed
 * keys (quiet.h). */
int replaced_keep_quiet(struct period *period, const struct volume_series_change *version,
                        uint64_t now_ms);

#endif
