/* The *window* is the part of a segment that a scan has in memory. It moves forward, and grows only
 * for a record that would not fit. The following bytes are read ahead while the caller looks at the
 * records in the window.
 *
 * If a read-ahead request fails, the window drops it, and reads the same bytes again when it needs
 * them. Runs on the engine's background thread, the mover.
 */
#ifndef TIERS_COLD_SCAN_WINDOW_H
#define TIERS_COLD_SCAN_WINDOW_H

#include "cold/internal.h"

/* A read-ahead request, for a part of the file that follows the window. */
struct scan_ahead {
    unsigned char *bytes;
    struct uring_op op;
    bool begun; /* `op` is under way, or nobody has taken its result yet */
};

struct scan_window {
    struct cold *cold;
    struct cold_file *file;
    uint64_t file_bytes;
    /* One allocation for the read-ahead buffers and, until it grows, the window. */
    unsigned char *memory;
    unsigned char *bytes; /* The window's bytes, aligned to blocks; NULL if io_uring has failed */
    size_t capacity;
    uint64_t offset; /* File offset of bytes[0]; a multiple of the block size */
    size_t length;
    uint64_t readable_from; /* File offset just after the last unreadable block, or 0 */
    unsigned unreadable;    /* Number of unreadable blocks found so far */
    bool cut;               /* The file is too short, and the scan has not yet reported that */
    bool is_short;          /* The file is too short. Unlike `cut`, this stays set */
    uint64_t bytes_read;
    bool reads_ahead;
    struct scan_ahead ahead[COLD_SCAN_READS_AHEAD]; /* Circular buffer of read-ahead requests */
    unsigned ahead_first; /* Index in `ahead` of the request that directly follows the window */
};

/* Opens the segment. After a failure there is nothing to close. */
[[nodiscard]] int scan_window_open(struct scan_window *window, struct cold *cold, uint64_t id);
/* Closes the window. Returns false if io_uring has failed. The kernel may then still use `window`,
 * so the caller must not free it. */
bool scan_window_close(struct scan_window *window);

/* Makes the window hold `need` bytes from file offset `position` on, and sets *ret_bytes to their
 * address. Returns 0 or a TIERS_ error code. */
[[nodiscard]] int scan_window_hold(struct scan_window *window, uint64_t position, size_t need,
                                   const unsigned char **ret_bytes);
/* Reports damage at this offset of the segment. Returns TIERS_CORRUPT. */
[[nodiscard]] int scan_window_corrupt(const struct scan_window *window, uint64_t offset,
                                      const char *what);

#endif
