/* The file that says how much of a stream an unfinished installation has made durable. It lies
 * beside the new index.
 *
 * It has a magic number with the version, the members of the struct as little-endian u64, and the
 * XXH3-64 of all that. */
#ifndef TIERS_CHECKPOINT_PROGRESS_H
#define TIERS_CHECKPOINT_PROGRESS_H

#include "checkpoint/receive.h"

/* The content of the file. All fields must consist of uint64_t, because the struct is stored word
 * by word. */
struct checkpoint_progress {
    struct tiers_checkpoint_place place; /* Where the stream resumes; always the end of a frame */
    uint64_t frames;
    uint64_t version; /* The version of the stream */
    struct tiers_position position;
    struct checkpoint_sums sums;
    uint64_t n_dictionaries, live_bytes;
    /* The id of the last segment (0: none yet), and its bytes stored so far. */
    uint64_t segment, segment_end;
};

/* These two write and remove the file durably. They return 0, or -1 with errno. */
[[nodiscard]] int checkpoint_progress_store(const char *warm_dir,
                                            const struct checkpoint_progress *progress);
[[nodiscard]] int checkpoint_progress_remove(const char *warm_dir);
/* Reads the file. Returns false if it is absent, unreadable or damaged. */
bool checkpoint_progress_load(const char *warm_dir, struct checkpoint_progress *ret_progress);

#endif
