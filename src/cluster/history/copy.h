/* A copy of a history, in pieces: for a member that lacks it, or for a backup. history_submit takes both sides.
 *
 * The source keeps nothing between two pieces, and goes on with its work. The receiver gains each stretch without a gap
 * at once, as an era (eras.h). copy_format.h has the bytes. */
#ifndef TIERKV_CLUSTER_HISTORY_COPY_H
#define TIERKV_CLUSTER_HISTORY_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HISTORY_CURSOR_WORDS 6

struct history_copy {
    bool is_import; /* False: this history is the source */

    /* For the source. It answers -EAGAIN while it has yet to carry out an erasure up to `erased`, or any that it knows */
    uint64_t upto;                         /* The last revision that is wanted */
    uint64_t erased;                       /* The receiver's history_status.erased when it began */
    size_t bytes_max;                      /* A piece ends with the entry that reaches this size */
    uint64_t cursor[HISTORY_CURSOR_WORDS]; /* Zeros at first. Each answer moves it */
    bool is_last;                          /* Result */

    /* The source's result, which the caller frees; it may be empty. The receiver borrows it. After any failure of the
     * receiver the copy must begin again. -EAGAIN there: a key was erased meanwhile */
    unsigned char *bytes;
    size_t n;
};

#endif
