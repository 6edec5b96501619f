/* Gives up the damaged parts of the index (tiers/salvage.h), and logs them: for good, or only in a backup. Blocks. */
#ifndef TIERKV_CORE_STORAGE_SALVAGE_H
#define TIERKV_CORE_STORAGE_SALVAGE_H

#include "tiers/salvage.h"

#define SALVAGE_KEYS_LOST 1

struct tiers_checkpoint;

struct salvage_losses {
    uint64_t keys, ranges, records;
    uint64_t leases; /* Among the records */
    struct tiers_salvage_options options;
};

/* Before the engine opens: see tiers_vital_restore. Returns whether it has restored a page. */
bool salvage_pages_restore(const char *warm_path);
/* Before the engine opens. Returns the codes of tiers_reindex (tiers/reindex.h). Only with `is_lossy` may a page that
 * cannot be read cost keys. */
int salvage_reindex(const char *warm_path, const char *cold_path, bool is_lossy, char *error_text,
                    size_t error_text_size);
/* The setting `salvage`, before the engine opens. SALVAGE_KEYS_LOST; 0 if no key or lease is lost, also if nothing is damaged; or -1
 * with error_text. A preview changes nothing. */
int salvage_run(const char *warm_path, bool is_preview, char *error_text, size_t error_text_size);
/* `losses` must outlast the checkpoint. 0, also if nothing is damaged; or a TIERS_ code. */
int salvage_checkpoint(struct tiers_checkpoint *checkpoint, struct salvage_losses *losses);

#endif
