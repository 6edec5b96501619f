/* Copies a node's history (the stored past changes of all keys) piece by piece, for a member that
 * lacks it or for a backup. The source and the receiver each pass a struct history_copy to their
 * own history, with history_submit() of history.h.
 *
 * The source keeps no state between two pieces, and goes on with its work. The receiver adopts each
 * gapless range of revisions atomically, as a closed period: a part of its history that gets no new
 * entries (period_list.h). copy_format.h describes the bytes.
 */
#ifndef TIERKV_HISTORY_COPY_COPY_H
#define TIERKV_HISTORY_COPY_COPY_H

#include <stddef.h>
#include <stdint.h>

#define HISTORY_CURSOR_WORDS 6
/* If history_copy.cursor[0] has this value, the receiver asks for patches: intact copies of
 * changes, which replace damaged entries. The source sends all readable changes after the revision
 * in cursor[1]. It sets cursor[2] if it has skipped some changes. */
#define HISTORY_CURSOR_PATCHES UINT64_MAX

struct history_copy {
    bool is_import; /* True: this history receives the piece. False: it is the source */

    /* Identifies the last erasure (a command that removes old values from the history) that the
     * receiver knew when it asked for this piece. The source has applied that erasure, and sends no
     * erased values. The receiver answers -EAGAIN if it has begun to carry out a later erasure. */
    uint64_t erased;

    /* Only the source uses the following fields. */
    uint64_t upto; /* The last revision that is wanted */
    /* Soft size limit: once a piece has this many bytes, no further log entry is added. */
    size_t bytes_max;
    /* The position in the copy. Zeros for the first piece; the source advances it with each piece.
     */
    uint64_t cursor[HISTORY_CURSOR_WORDS];
    bool is_last; /* Set by the source: this piece ends the copy */

    /* The piece, which may be empty. The source allocates it, and the caller frees it. The receiver
     * only borrows it. After any failure of the receiver the copy must begin again. */
    unsigned char *bytes;
    size_t n;
};

#endif
