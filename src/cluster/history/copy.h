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

    /* For both: the receiver's history_status.erased when it began. Either answers -EAGAIN while it has an erasure to
     * carry out, or if the copy might bring back what the receiver has erased */
    uint64_t erased;

    /* For the source */
    uint64_t upto;                         /* The last revision that is wanted */
    size_t bytes_max;                      /* A piece ends with the entry that reaches this size */
    uint64_t cursor[HISTORY_CURSOR_WORDS]; /* Zeros at first. Each answer moves it */
    bool is_last;                          /* Result */

    /* The source's result, which the caller frees; it may be empty. The receiver borrows it. After any failure of the
     * receiver the copy must begin again. */
    unsigned char *bytes;
    size_t n;
};

#endif
