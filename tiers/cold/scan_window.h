/* The part of a segment that a scan has in memory. It moves forward, and grows only for a larger
 * record. The next pieces are read ahead while the caller looks at the records in the window.
 *
 * If a read ahead fails, the window drops it and reads the same bytes again when it needs them.
 * Mover thread. */
#ifndef TIERS_COLD_SCAN_WINDOW_H
#define TIERS_COLD_SCAN_WINDOW_H

#include "cold/internal.h"

/* A read ahead: a part of the file behind the window. */
struct scan_ahead {
    unsigned char *bytes;
    struct uring_op op;
    bool begun; /* `op` is under way, or nobody has taken its result yet */
};

struct scan_window {
    struct cold *cold;
    struct cold_file *file;
    uint64_t file_bytes;
    unsigned char *memory; /* Of the window, until it grows, and of the reads ahead */
    unsigned char *bytes;  /* The window; aligned to blocks. NULL: the ring has failed */
    size_t capacity;
    uint64_t offset; /* Of bytes[0] in the file; starts a block */
    size_t length;
    uint64_t readable_from; /* Behind the last block that the disk could not read; 0: it could */
    unsigned unreadable;    /* Number of such blocks */
    bool cut;               /* The file is too short, and the caller does not know yet */
    bool is_short;          /* Whether or not the caller knows */
    uint64_t bytes_read;
    bool reads_ahead;
    struct scan_ahead ahead[COLD_SCAN_READS_AHEAD]; /* Used in turns */
    unsigned ahead_first;                           /* The one directly behind the window */
};

/* Opens the segment. After a failure there is nothing to close. */
int scan_window_open(struct scan_window *window, struct cold *cold, uint64_t id);
/* Returns false if the ring has failed. The kernel may then still use `window`: do not free it. */
bool scan_window_close(struct scan_window *window);

/* Makes the window hold `need` bytes from `position` on, and returns their address. */
int scan_window_hold(struct scan_window *window, uint64_t position, size_t need,
                     const unsigned char **ret_bytes);
/* Reports damage at this offset of the segment. Returns TIERS_CORRUPT. */
int scan_window_corrupt(const struct scan_window *window, uint64_t offset, const char *what);

#endif
