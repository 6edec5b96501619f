/* The summary of deletes: which keys were deleted by the changes that have left the journal. A
 * listing of keys at an earlier revision needs the summary, because the storage engine knows only
 * the keys that still exist.
 *
 * The summary is bounded. When it is full, neighbouring keys of the busiest prefix become one
 * range. A range only tells when the last of its keys was deleted, so its keys cannot be listed at
 * a revision before that delete. The summary names the revisions for which it is complete. It
 * starts over if a volume is dropped without being added.
 *
 * The file is replaced as a whole, and read for each use:
 *
 *   text     "tierkv-ends 1\n"
 *   u64      after, upto: the file has all deletes between these revisions
 *   items    sorted and disjoint. Each has its first and last key, each after its length; the
 *            revisions of its last three deletes; and a revision that no other delete exceeds.
 *            All numbers are varints. The item of a single key has an empty last key
 *   u64      XXH3 of all preceding bytes
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number. A
 * damaged file counts as absent.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_DELETE_SUMMARY_H
#define TIERKV_HISTORY_VERSIONS_DELETE_SUMMARY_H

#include "history/period.h"
#include "history/query/changes.h"

#define DELETE_SUMMARY_BYTES_MAX (1u << 20)

struct delete_summary;

/* Stores the size of the summary's file, if it exists, in period->delete_summary_bytes. */
int delete_summary_open(struct period *period);
/* Verifies the file. Returns -EBADMSG if it is damaged. */
int delete_summary_check(const struct period *period);
/* Durably deletes the file. */
int delete_summary_remove(struct period *period);
/* Durably adds the volume's deletes to the summary. `deletes` must include a delete even if the
 * same command has then created the key again. Repeating the call does no harm.
 *
 * The work is resumable (step.h). *draft is NULL at first, and again after any result but
 * STEP_PAUSED. It refers to the keys in `deletes`. delete_summary_abandon frees a draft or NULL.
 */
int delete_summary_add(struct period *period, const struct volume *volume,
                       const struct rows *deletes, struct delete_summary **draft,
                       uint64_t until_ms);
void delete_summary_abandon(struct delete_summary *draft);

/* Reads the file, for a copy of the history. The result may be empty. The caller frees it, even
 * after a failure. */
int delete_summary_export(const struct period *period, unsigned char **ret_bytes, size_t *ret_n);
/* Durably stores an exported summary, without the deletes after `upto`. The period in `directory`
 * must not be open. */
int delete_summary_import(const char *directory, const unsigned char *bytes, size_t n,
                          uint64_t upto);

/* Answers a query for the keys that were deleted (HISTORY_DELETES), at most up to
 * `revision`. Searches the older periods, too. */
int delete_summary_find(const struct period *period, struct history_changes *changes,
                        uint64_t revision);

#endif
