/* Versions that the engine replaces, and that are older than the archive: on their way from the applier to the
 * shelves (past.h). See tiers/replaced.h.
 *
 * A list takes those that the applier has at hand. The engine keeps the others (kept.h). Before cluster version 4 it
 * cannot: the list then names them, and the history reads them while the flush waits. */
#ifndef TIERKV_CLUSTER_HISTORY_REPLACED_H
#define TIERKV_CLUSTER_HISTORY_REPLACED_H

#include "cluster/history/past.h"
#include "tiers/kept.h"

/* Of a list, with the records that are not durable. Further versions are lost. */
#define REPLACED_BYTES_MAX (32u << 20)
/* Up to here, the keys of the largest delete still fit. */
#define REPLACED_BYTES_MANY (16u << 20)

/* By the index of their entries. Begins as zeros, and has no lock. */
struct replaced_list {
    struct replaced_chunk *first, *last;
    size_t bytes;
    size_t held_bytes; /* Of durable records */
    struct {
        uint64_t n, revision_min, until_max;
    } lost; /* Those that had no room */
};

/* Inside a call of tiers_replaced, and with its arguments. `tiers` may be NULL. False: there is no room. */
bool replaced_add(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                  const struct tiers_record *by, uint64_t revision,
                  const struct tiers_record *record, bool is_durable);
/* Moves those up to that entry, and all that are lost, to the end of another list. */
void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max);
/* Undoes replaced_move. `from` may have got more meanwhile. */
void replaced_move_back(struct replaced_list *from, struct replaced_list *to);
void replaced_clear(struct replaced_list *list);

/* Keeps those that the archive lacks and whose entries it has yet to get, durably. May wait for the engine's disks, and
 * counts its work in *n_read. Tells past_lose of those that are missing. 0 or a negative errno number. */
int replaced_save(const struct replaced_list *list, struct past *past, uint64_t now_ms,
                  _Atomic uint64_t *n_read);

/* The version as the shelves take it. It borrows key and value. `record` NULL: its value is damaged. It then says so, and
 * all other versions can still be trusted. */
struct archive_change replaced_change(const struct tiers_kept *version,
                                      const struct tiers_record *record);
/* Offers that to the shelf of quiet keys. */
int replaced_keep_quiet(struct past *past, const struct archive_change *version, uint64_t now_ms);

#endif
