/* Rewrites one volume without its erased values (erasures.h) and without its damage, in short
 * steps.
 *
 * At first the volume is only read. The first erased value begins a draft file, which finally
 * replaces the volume. An erased put stays there, with zeros as its value and the mark
 * COMMAND_ERASED. So the changes keep their revisions. Commands that have failed lose their values,
 * too. A dictionary (packed_entry.h) may contain pieces of any value, so it counts as erased, and
 * the entries that need it are compressed anew without it.
 *
 * A damaged volume always gets a draft, and so a new index. A version store (version_store.h) drops
 * its damaged entries. In the journal, members' entries (patches.h) replace them. Without a patch,
 * a damaged entry's keys stay in the index, and point to zeros. So no older version is mistaken for
 * a lost one, and a later rewrite can still bring the entry back.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_REWRITE_H
#define TIERKV_HISTORY_UPKEEP_REWRITE_H

#include "history/upkeep/patches.h"

/* The progress in one volume. Initialize it with zeros. */
struct rewrite {
    struct volume_entry_reader reader;
    struct command_compressor *compressor;
    uint64_t position, revision; /* The next entry's position, and the revision before it */
    /* If a step has ended within that entry: how many of its operations are done, and the copy of
     * the entry in which their values are erased, or NULL. */
    size_t n_done;
    unsigned char *copy;
    bool has_draft;
    struct writer draft; /* Writes the draft, and owns its descriptor of the folder */
    bool is_repair;      /* The volume was known to be damaged at the beginning */
    /* The draft will be dropped; the rest of the volume is read only to find more damage. */
    bool is_spoiled;
    bool has_patched;
    uint64_t lost; /* The last unreadable revision that has no patch; or 0 */
};

/* Works on a queued volume until `until_ms`. Starts at its beginning, unless it is
 * VOLUME_REWRITING. For a damaged volume the patches must be idle, or ready for that volume. With
 * `erases`, damaged bytes are dropped even without patches, because they may hold erased values.
 *
 * Returns 0 even if the volume stays queued, because it is damaged or needs patches. Returns
 * -EBADMSG, only with `erases`, if it cannot be rewritten. Returns -EAGAIN after read errors that
 * may be temporary (base/read_failures.h). These two and -ENOSPC leave the volume unchanged. Other
 * negative errno numbers are possible.
 */
int rewrite_step(struct rewrite *rewrite, struct period *present, struct period_volume at,
                 struct patches *patches, bool erases, uint64_t until_ms);
/* Deletes the draft, frees the memory, and zeroes the struct. */
void rewrite_close(struct rewrite *rewrite);

/* Makes a decompressed copy of the reader's entry without its erased values. The caller frees
 * *ret_copy, which is NULL if the stored entry can serve: nothing is erased, and it is not packed.
 * `revision` is the revision before the entry. */
int rewrite_entry(struct period *present, struct volume_entry_reader *reader,
                  const struct volume *volume, bool is_version_store, uint64_t revision,
                  unsigned char **ret_copy);
/* Returns the reader's entry in the form to store: the result `copy` of rewrite_entry, compressed
 * if that pays, or the stored entry if `copy` is NULL. A split entry comes joined, so that any
 * member can read it. The result borrows from all three arguments. */
struct log_entry rewrite_compress(struct command_compressor *compressor,
                                  const struct volume_entry_reader *reader,
                                  const unsigned char *copy);

#endif
