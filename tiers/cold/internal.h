/* The state of the cold tier, struct cold, and the functions that the files in this folder share.
 *
 * The *mover* is the engine's background thread, which appends, syncs and scans. The *active*
 * segment is the file that takes new records.
 */
#ifndef TIERS_COLD_INTERNAL_H
#define TIERS_COLD_INTERNAL_H

#include "base/error_text.h"
#include "cold/cold.h"
#include "cold/dictionaries.h"
#include "cold/files.h"
#include "cold/header.h"
#include "cold/pack.h"
#include "cold/record.h"
#include "uring/uring.h"

#define COLD_BUFFER_BYTES (1u << 20) /* Size of one write */
/* Number of write buffers. While one buffer fills, all others may be being written. So the disk has
 * work while the mover looks records up. */
#define COLD_BUFFERS 12
/* This many write buffers always keep their memory, which is enough for work that is not urgent.
 * cold_write_rest frees the others. */
#define COLD_BUFFERS_KEPT 4

/* At most this many scans read ahead: enough for compaction and for the scrubber, which verifies
 * segments in the background. */
#define COLD_SCANS_AHEAD_MAX 2
/* Number of read-ahead requests that one scan may have under way. */
#define COLD_SCAN_READS_AHEAD 2

/* Memory for large reads and writes is aligned to this size, and the kernel is asked for huge
 * pages. The block layer gets a huge page as one piece, but each 4 KiB page as a piece of its
 * own. On a virtual disk this decides the speed: fio wrote 4.1 GB/s from huge pages, and 2.1 GB/s
 * from small ones. */
#define COLD_HUGE_PAGE_BYTES ((size_t)2 << 20)

/* The kernel may shorten, interrupt or briefly refuse an operation. After this many tries without
 * progress it is an error. */
#define COLD_TRIES_MAX 1000

/* An append buffer: bytes of the active segment from `offset` on. */
struct cold_buffer {
    struct cold *cold;
    struct uring_op op;
    unsigned char *bytes; /* COLD_BUFFER_BYTES, aligned to COLD_BLOCK_BYTES */
    uint64_t offset;
    uint32_t length;  /* Bytes filled so far */
    uint32_t written; /* Bytes written to the file; a multiple of COLD_BLOCK_BYTES */
    unsigned tries;   /* Consecutive write attempts without progress */
    /* The buffer is ready to be written, but waits because writes are being deferred (`holds` in
     * struct cold). */
    bool is_held;
};

/* A segment that grew since the last sync. */
struct cold_touched {
    struct cold_file *file;
    uint64_t bytes; /* The segment's new size; set when it is sealed or synced */
};

/* Disk space that cold_room_claim has reserved for compaction; all zeros if there is none. */
struct cold_claim {
    uint64_t bytes;
    /* Appends that use this reservation must still leave this much of the disk free. */
    uint64_t leaves_bytes;
    bool is_used;
};

struct cold {
    /* The segment files, shared between threads. Only the mover changes the fields below, unless
     * they are atomic or their comment says "shared". */
    struct cold_files files;
    struct cold_health health; /* Whether the disk works. Shared between threads */
    uint64_t segment_bytes;
    uint32_t read_depth;
    uint32_t read_queue;
    _Atomic uint64_t read_bytes_max;
    _Atomic uint64_t read_bytes; /* Size of all reads in progress. Shared between threads */
    /* Until this time, the disk counts as in use by readers, and compaction gives way to them. Each
     * submitted read advances it. Shared between threads. */
    _Atomic uint64_t demand_ms;

    /* Cache of loaded zstd dictionaries. Shared between threads. */
    struct cold_dictionaries dictionaries;

    /* Threads that do the I/O if the kernel does not allow io_uring. The writer and all readers
     * share them. */
    struct uring_threads *threads;
    struct uring *ring;
    unsigned scans_ahead; /* Open scans that read ahead */
    struct cold_codec *codec;
    struct cold_samples *samples;
    struct cold_dictionary *dictionary; /* The dictionary for new segments, or NULL */
    struct uring_op run_op;             /* The fsync or scan read for which the mover is waiting */
    uint64_t next_id;

    struct cold_file *active; /* The segment that takes new records, or NULL */
    int active_fd;
    struct cold_dictionary *active_dictionary; /* The active segment's dictionary, or NULL */
    bool writes_packs;                         /* cold_append_packing was called */
    bool active_has_packs;                     /* The active segment was begun after that */
    /* The members that wait for the active segment's next pack, and where their location goes. */
    struct cold_pack *pack;
    struct cold_location *pack_locations[COLD_PACK_MEMBERS_MAX];
    uint64_t preallocated; /* Offset up to which the active segment's blocks are allocated */
    unsigned char *memory; /* One allocation for the bytes of all buffers */
    struct cold_buffer buffers[COLD_BUFFERS];
    unsigned filling; /* Index of the buffer that takes the next bytes */
    /* Full buffers are written only at a sync, or when no buffer is free. This saves seeks while
     * the mover alternates between reading and appending. Set by cold_hold. */
    bool holds;
    bool in_hurry; /* More than COLD_BUFFERS_KEPT buffers were used since cold_write_rest */
    unsigned char *scratch; /* For one encoded record that does not fit into the filling buffer */
    size_t scratch_size;
    /* Total size of all records appended since the cold tier was opened. */
    uint64_t appended_bytes;
    struct cold_claim claim;

    struct cold_touched touched[COLD_TOUCHED_MAX];
    size_t n_touched;
    bool directory_changed; /* The directory has a new file since its last sync */
    int failure;  /* The error that has invalidated the records since the last sync, or 0 */
    bool stopped; /* The cold tier has stopped for good, because an fsync or io_uring failed */
    char error_text[256];
};

/* ---- cold/cold.c and cold/append.c ---- */

/* Makes sure that there is an active segment with room, and that it is in `touched`, the list of
 * segments for the next sync. Returns TIERS_BUSY if that list is full. */
[[nodiscard]] int cold_active_prepare(struct cold *cold);
/* Appends the waiting members as a pack, if there are any, and sets their locations. Returns 0 or
 * cold->failure. */
[[nodiscard]] int cold_pack_append(struct cold *cold);

/* ---- cold/write.c: the buffers between appends and the file ---- */

[[nodiscard]] int cold_write_open(struct cold *cold, char *error_text, size_t error_text_size);
void cold_write_close(struct cold *cold);
/* Puts the header of a new active segment into the first buffer. No write may be under way. */
void cold_write_begin(struct cold *cold);
/* The offset of the next record. */
uint64_t cold_write_end(const struct cold *cold);
/* Returns the address for the next `n_bytes` in the filling buffer, or NULL if they do not fit. */
unsigned char *cold_write_reserve(struct cold *cold, size_t n_bytes);
/* Commits `n_bytes` that the caller has written at the address from cold_write_reserve. This
 * function and the next three return 0 or cold->failure. */
[[nodiscard]] int cold_write_take(struct cold *cold, size_t n_bytes);
/* Copies any number of bytes into the buffers. */
[[nodiscard]] int cold_write_put(struct cold *cold, const unsigned char *bytes, size_t n_bytes);
/* Starts to write the filling buffer, padded to whole blocks. */
[[nodiscard]] int cold_write_flush(struct cold *cold);
/* Submits the deferred writes, and waits until all writes have ended. */
[[nodiscard]] int cold_write_drain(struct cold *cold);
/* Frees the memory of the extra buffers, if no bytes are buffered. */
void cold_write_rest(struct cold *cold);

/* ---- cold/room.c: checking for free disk space ---- */

/* Returns true if the current appends may take `bytes` more of the disk. They may use the space
 * reserved for compaction only while cold->claim.is_used is set. *ret_spare_bytes gets the space
 * that is available without that reservation. */
bool cold_room_has(const struct cold *cold, uint64_t bytes, uint64_t *ret_spare_bytes);

/* ---- Error messages ---- */

/* Stores a sentence for cold_error_text. */
#define cold_note(cold, ...)                                                                       \
    error_text_print((cold)->error_text, sizeof((cold)->error_text), __VA_ARGS__)

/* Stores a sentence for cold_error_text, and evaluates to `status`. */
#define cold_fail(cold, status, ...) (cold_note((cold), __VA_ARGS__), (status))

/* Notes a read for a client, for cold_is_in_demand. Any thread. Defined in cold/reader.c. */
void cold_demand_note(struct cold *cold);

#endif
