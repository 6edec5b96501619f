/* Versions that the engine replaces, and that are older than the archive: on their way from the applier to the
 * shelves (past.h). See tiers/replaced.h. */
#ifndef TIERKV_CLUSTER_HISTORY_REPLACED_H
#define TIERKV_CLUSTER_HISTORY_REPLACED_H

#include "tiers/tiers.h"

/* Of a list, with the records that are not durable. Further versions are lost. */
#define REPLACED_BYTES_MAX (32u << 20)
/* Up to here, the keys of the largest delete still fit. */
#define REPLACED_BYTES_MANY (16u << 20)

struct past;

/* By the index of their entries. Begins as zeros, and has no lock. */
struct replaced_list {
    struct replaced *first, *last;
    size_t bytes;
    size_t held_bytes; /* Of durable records */
    struct {
        uint64_t n, revision_min, until_max;
    } lost; /* Those that had no room */
};

/* The arguments are those of tiers_replaced. False: there is no room. */
bool replaced_add(struct replaced_list *list, uint64_t index, const struct tiers_record *by,
                  uint64_t revision, const struct tiers_record *record, bool is_durable);
/* Moves those up to that entry, and all that are lost, to the end of another list. */
void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max);
/* Undoes replaced_move. `from` may have got more meanwhile. */
void replaced_move_back(struct replaced_list *from, struct replaced_list *to);
void replaced_clear(struct replaced_list *list);

/* Keeps those that the archive lacks and whose entries it has yet to get, durably. Waits for the engine's disks.
 * Opens *reader if it needs one and that is NULL; the caller closes it. Adds to *n_lost what could not be read,
 * and tells past_lack. 0 or a negative errno number. */
int replaced_save(const struct replaced_list *list, struct tiers *tiers,
                  struct tiers_reader **reader, struct past *past, uint64_t now_ms,
                  _Atomic uint64_t *n_read, uint64_t *n_lost);

#endif
