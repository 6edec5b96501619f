/* Numbers that the history keeps durably, each in a small file with one of the names below.
 *
 * The functions block, and return 0 or a negative errno number.
 */
#ifndef TIERKV_CLUSTER_HISTORY_NOTES_H
#define TIERKV_CLUSTER_HISTORY_NOTES_H

#include <stdint.h>

#define NOTE_LACKS   "lacks"   /* Versions replaced up to this revision may be lost */
#define NOTE_RESUMES "resumes" /* A restore has skipped the revisions up to this one */
#define NOTE_WANTED  "wanted"  /* A member's copy is wanted up to this revision */
#define NOTE_ERASED  "erased"  /* The serial of the last finished erasure */
#define NOTE_KEPT                                                                                  \
    "kept" /* At a stop: the engine keeps versions that were replaced up to this revision */
/* The names of these files, as a pattern for base/named_files.h. */
#define NOTE_NAMES                                                                                 \
    "(" NOTE_LACKS "|" NOTE_RESUMES "|" NOTE_WANTED "|" NOTE_ERASED "|" NOTE_KEPT ")(\\.new)?"

/* Reads a number. An absent file gives 0, and a damaged file gives the value `damaged`. */
int note_read(const char *directory, const char *name, uint64_t damaged, uint64_t *ret_number);
int note_write(const char *directory, const char *name, uint64_t number);

#endif
