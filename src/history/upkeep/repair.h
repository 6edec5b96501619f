/* Keeps account of the damage in a history, and has it repaired. A volume's health changes like
 * this:
 *
 *   VOLUME_SOUND    -> DOUBTED  a reader has met damage. The scrubber decides (scrub.h)
 *   SOUND, DOUBTED  -> DAMAGED  the scrubber or a rewrite has found damage
 *   DAMAGED, LOST   -> SOUND    it was rewritten, if need be with members' entries (rewrite.h)
 *   DAMAGED         -> LOST     no member had some entry. Retries follow, with growing pauses
 *
 * Members' entries repair only volumes of the journal that still exist. Any other loss is repaired
 * by a new copy of the whole history. Until that copy arrives, the loss counts as a damaged file.
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_REPAIR_H
#define TIERKV_HISTORY_UPKEEP_REPAIR_H

#include "history/period.h"

/* The known damage. Initialize it with zeros. */
struct history_repair {
    uint64_t damages_total;
    uint64_t n_volumes; /* Volumes that are VOLUME_DAMAGED or VOLUME_LOST */
    /* The number of data losses that only a new copy of another member's history can repair. */
    uint64_t n_losses;
    /* The losses in n_losses no longer matter once the history has dropped all changes up to this
     * revision. */
    uint64_t loss_revision;
    bool wants_copy;
    /* The journal's last entries were damaged or missing when its files were opened. The Raft log
     * may still have them. */
    bool has_cut;
    bool has_doubt;
    /* The next retry for lost entries, and its backoff; 0: none are lost. */
    uint64_t retry_at_ms, pause_ms;
    /* Tracks failed reads of the files that list deleted keys (delete_summary.h). */
    struct read_failures delete_summary_failures;
};

/* Opens the history by period_list_open, and logs and counts missing files. The options must have
 * an inventory. */
int history_repair_open(struct history_repair *repair, struct period *present,
                        const struct volume_series_options *options);
/* Logs and counts new damage and repairs. Call it after any work that may have met or repaired
 * damage, and at retry_at_ms. */
int history_repair_survey(struct history_repair *repair, struct period *present, uint64_t now_ms);
/* Counts a loss of history data in n_losses, without a log message: the caller reports it. */
void history_repair_count_loss(struct history_repair *repair, const struct period *present);
/* Verifies that the file `name` (number_file.h) holds `number`. If not, reports damage and writes
 * the file again. */
int history_repair_number_check(struct history_repair *repair, const char *directory,
                                const char *name, uint64_t number);
/* Verifies the small files of all periods: the summaries of deletes, and the stored numbers. */
int history_repair_files_check(struct history_repair *repair, struct period *present);

#endif
