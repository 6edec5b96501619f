/* Numbers that the history keeps durably, each in a small file with one of the names below.
 *
 * The functions block, and return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_NUMBER_FILE_H
#define TIERKV_HISTORY_NUMBER_FILE_H

#include <stdint.h>

#define NUMBER_FILE_INCOMPLETE "lacks"   /* Versions replaced up to this revision may be lost */
#define NUMBER_FILE_RESUMES    "resumes" /* A restore has skipped the revisions up to this one */
/* A copy of another member's history is wanted up to this revision. */
#define NUMBER_FILE_WANTED "wanted"
#define NUMBER_FILE_ERASED "erased" /* The serial of the last finished erasure */
#define NUMBER_FILE_KEPT                                                                           \
    "kept" /* At a stop: versions replaced up to this revision may be only in the engine */
/* The names of these files, as a pattern for base/named_files.h. */
#define NUMBER_FILE_NAMES                                                                          \
    "(" NUMBER_FILE_INCOMPLETE "|" NUMBER_FILE_RESUMES "|" NUMBER_FILE_WANTED                      \
    "|" NUMBER_FILE_ERASED "|" NUMBER_FILE_KEPT ")(\\.new)?"

/* Reads a number. An absent file gives 0, and a damaged file gives the value `damaged`. */
int number_file_read(const char *directory, const char *name, uint64_t damaged,
                     uint64_t *ret_number);
int number_file_write(const char *directory, const char *name, uint64_t number);

#endif
