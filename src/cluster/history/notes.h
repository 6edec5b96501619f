/* Numbers that the history keeps durably, each in a small file of that name: see folder.h.
 *
 * The functions block, and return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_NOTES_H
#define TIERKV_CLUSTER_HISTORY_NOTES_H

#include <stdint.h>

#define NOTE_LACKS   "lacks"   /* See past_lack */
#define NOTE_RESUMES "resumes" /* See struct past */
#define NOTE_WANTED  "wanted"  /* See struct history_status */
#define NOTE_ERASED  "erased"  /* See erasing.h */
#define NOTE_KEPT                                                                                  \
    "kept" /* At a stop: the engine keeps versions that were replaced up to this revision */
/* For base/named_files.h. */
#define NOTE_NAMES                                                                                 \
    "(" NOTE_LACKS "|" NOTE_RESUMES "|" NOTE_WANTED "|" NOTE_ERASED "|" NOTE_KEPT ")(\\.new)?"

/* An absent note is 0, and a damaged one is `damaged`. */
int note_read(const char *directory, const char *name, uint64_t damaged, uint64_t *ret_number);
int note_write(const char *directory, const char *name, uint64_t number);

#endif
