/* The format of the pieces of a history's copy (copy.h), and the functions that write and read
 * them. The transport must checksum the pieces.
 *
 * A piece is a u64 COPY_MAGIC, a u8 version, and records: a u8 kind, two varints, and perhaps
 * bytes. A copy has one run for each gapless range of revisions, the newest first. A lost change
 * ends a run, too. These are the records of a run, with their two varints:
 *
 *   RUN      the revision before the run; 0. The receiver drops any incomplete run
 *   ENTRY    the sizes of an outcome and its entry; then both, as a volume has them
 *   VOLUME   0; 0. The volume ends, so that versions of about the same age stay together
 *   PART     enum history_part; 0. The next entries belong to this part. Parts come in order
 *   ENDS     a size; 0. Then the summary of the deletes before the run (delete_summary.h)
 *   END      the revision after which the run is complete; the period's `resumes`.
 *            This is the last record of its piece
 *
 * A piece with patches has only RUN and ENTRY. RUN then comes wherever changes are left out.
 *
 * One thread uses each side. The functions return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_COPY_COPY_FORMAT_H
#define TIERKV_HISTORY_COPY_COPY_FORMAT_H

#include "history/copy/copy.h"
#include "history/period.h"

#include <limits.h>

#define COPY_MAGIC UINT64_C(0x5950434854564b54) /* "TKVTHCPY" */
/* The version of a piece. Version 1, which old backups have, differs only in that no entry is
 * compressed with LZ4. */
#define COPY_VERSION 2

static inline bool copy_version_is_known(uint64_t version)
{
    return version == 1 || version == COPY_VERSION;
}

enum copy_record { COPY_RUN = 1, COPY_ENTRY, COPY_VOLUME, COPY_PART, COPY_END, COPY_ENDS };

/* Encodes the next piece of a copy (export.c). `source` is a number that identifies this history.
 * If copy->cursor, the position in the copy, came from another history, or if the list of periods
 * has changed, the copy begins again. */
int history_export(struct period *present, uint64_t source, struct history_copy *copy);

/* The receiver's state (import.c). Initialize it with zeros. */
struct history_import {
    bool is_open; /* A run is being received: its RUN record has arrived, but not its END record. */
    bool is_incomplete; /* The run was too large, so its oldest volumes were dropped */
    enum history_part part;
    uint64_t end;
    struct volume_series series; /* The volumes of `part`, which are being written */
    char path[PATH_MAX];
};

/* Stores a piece below options->directory. `owner` has the cluster's ids. Sets *ret_period to the
 * number of the period that the piece has completed, or to 0.
 *
 * Returns -EBADMSG if the piece is damaged or out of order, and -EPROTO if a later release wrote
 * it. Any failure drops the run.
 */
int history_import_take(struct history_import *import, const struct volume_series_options *options,
                        const struct history_place *owner, const void *bytes, size_t n,
                        uint64_t *ret_period);
/* Deletes the files of an incomplete run, even those left before a restart. */
int history_import_drop(struct history_import *import, const char *directory);

#endif
