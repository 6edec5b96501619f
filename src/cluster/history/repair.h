/* Keeps account of the damage in a history, and has it repaired. A volume's health changes like
 * this:
 *
 *   VOLUME_SOUND    -> DOUBTED  a reader has met damage. The scrubber decides (scrub.h)
 *   SOUND, DOUBTED  -> DAMAGED  the scrubber or a rewrite has found damage
 *   DAMAGED, LOST   -> SOUND    it was rewritten, if need be with members' entries (rewrite.h)
 *   DAMAGED         -> LOST     no member had some entry. Retries follow, with growing pauses
 *
 * Members' entries repair only volumes of the journal that still exist. Any other loss is repaired
 * by a new copy of the whole history. Until then it counts as a damaged file.
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number.
 *
 * A volume is one file of the history: log entries, and an index of their keys. The journal is the
 * series of volumes that holds the applied log entries.
 */
#ifndef TIERKV_CLUSTER_HISTORY_REPAIR_H
#define TIERKV_CLUSTER_HISTORY_REPAIR_H

#include "cluster/history/period.h"

/* The known damage. Initialize it with zeros. */
struct history_repair {
    uint64_t damages_total;
    uint64_t n_volumes;     /* Volumes that are VOLUME_DAMAGED or VOLUME_LOST */
    uint64_t n_losses;      /* Losses that wait for a copy of the history */
    uint64_t loss_revision; /* The losses expire once the history begins after this revision */
    bool wants_copy;
    bool has_cut; /* The last entries were damaged or missing at the start. The log may have them */
    bool has_doubt;
    /* The next retry for lost entries, and its backoff; 0: none are lost. */
    uint64_t retry_at_ms, pause_ms;
    struct read_failures delete_summary_failures; /* Failed reads of any summary of deletes */
};

/* Opens the history by period_list_open, and logs and counts missing files. The options must have
 * an inventory. */
int history_repair_open(struct history_repair *repair, struct period *present,
                        const struct volume_series_options *options);
/* Logs and counts new damage and repairs. Call it after any work that may have met or repaired
 * damage, and at retry_at_ms. */
int history_repair_survey(struct history_repair *repair, struct period *present, uint64_t now_ms);
/* Counts a loss that was logged already. */
void history_repair_count_loss(struct history_repair *repair, const struct period *present);
/* Verifies that the file `name` (number_file.h) holds `number`. If not, reports damage and writes
 * the file again. */
int history_repair_number_check(struct history_repair *repair, const char *directory,
                                const char *name, uint64_t number);
/* Verifies the small files of all periods: the summaries of deletes, and the stored numbers. */
int history_repair_files_check(struct history_repair *repair, struct period *present);

#endif
