/* Recovers from a damaged index. To salvage it is to drop its unreadable parts and keep the rest
 * (tiers/salvage.h), either permanently or only in a backup. The functions log the losses, and
 * block. */
#ifndef TIERKV_CORE_STORAGE_SALVAGE_H
#define TIERKV_CORE_STORAGE_SALVAGE_H

#include "tiers/salvage.h"

#define SALVAGE_KEYS_LOST 1

struct tiers_checkpoint;

struct salvage_losses {
    uint64_t keys, ranges, records;
    uint64_t leases; /* How many of the lost `records` are leases */
    struct tiers_salvage_options options;
};

/* Restores damaged pages of the index from their spare copies, with tiers_vital_restore(). Call it
 * before the engine opens. Returns whether any page was restored. */
bool salvage_pages_restore(const char *warm_path);
/* Copies the readable rows of a damaged index to a new file. Call it before the engine opens. Keys
 * on unreadable pages are dropped only if `is_lossy` is set. Returns the codes of tiers_reindex()
 * (tiers/reindex.h). */
int salvage_reindex(const char *warm_path, const char *cold_path, bool is_lossy, char *error_text,
                    size_t error_text_size);
/* Salvages the index, as the setting `salvage` requests. Call it before the engine opens. A preview
 * changes nothing. Returns SALVAGE_KEYS_LOST if keys or leases are lost, 0 if none are or nothing
 * is damaged, or -1 with a message in `error_text`. */
int salvage_run(const char *warm_path, bool is_preview, char *error_text, size_t error_text_size);
/* Makes a backup's checkpoint skip the damaged parts of the index, and counts them in `losses`,
 * which must outlive the checkpoint. Returns 0, also if nothing is damaged, or a TIERS_ code. */
int salvage_checkpoint(struct tiers_checkpoint *checkpoint, struct salvage_losses *losses);

#endif
