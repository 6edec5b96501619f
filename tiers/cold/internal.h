/* Shared by the files of the cold tier: cold.c (appending), write.c, scan.c, reader.c. */
#ifndef TIERS_COLD_INTERNAL_H
#define TIERS_COLD_INTERNAL_H

#include "cold/cold.h"
#include "cold/dictionaries.h"
#include "cold/files.h"
#include "cold/header.h"
#include "cold/record.h"
#include "uring/uring.h"

#define COLD_BUFFER_BYTES (1u << 20) /* Size of one write */
/* All but the filling buffer may be under way: the disk has work while the mover looks records
 * up. */
#define COLD_BUFFERS 12
/* The first buffers always keep their memory. They are enough for work that is not urgent. */
#define COLD_BUFFERS_KEPT 4

/* At most this many scans read ahead: one of compaction, one of the scrubber. */
#define COLD_SCANS_AHEAD_MAX 2
/* Reads ahead per scan. */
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
    uint32_t length;  /* Filled */
    uint32_t written; /* Of those; a multiple of COLD_BLOCK_BYTES */
    unsigned tries;   /* Without progress */
    bool is_held;     /* Complete, but not yet submitted */
};

/* A segment that grew since the last sync. */
struct cold_touched {
    struct cold_file *file;
    uint64_t bytes; /* Set when it is sealed or synced */
};

/* See cold_room_claim. Zeros: there is none. */
struct cold_claim {
    uint64_t bytes;
    uint64_t leaves_bytes; /* Its appends leave this much free */
    bool is_used;
};

struct cold {
    struct cold_files files;   /* Any thread. All fields without such a note are the mover's */
    struct cold_health health; /* Any thread */
    uint64_t segment_bytes;
    uint32_t read_depth;
    uint32_t read_queue;
    _Atomic uint64_t read_bytes_max;
    _Atomic uint64_t read_bytes; /* Any thread */
    _Atomic uint64_t demand_ms;  /* Any thread. cold_is_in_demand holds until then */

    struct cold_dictionaries dictionaries; /* Any thread */

    struct uring_threads *threads; /* Do the work where io_uring is refused; shared by all rings */
    struct uring *ring;
    unsigned scans_ahead; /* Open scans that read ahead */
    struct cold_codec *codec;
    struct cold_samples *samples;
    struct cold_dictionary *dictionary; /* For new segments; NULL: none */
    struct uring_op run_op;             /* Of fsyncs and scans; the mover waits for it */
    uint64_t next_id;

    struct cold_file *active; /* Takes new records; NULL: none yet */
    int active_fd;
    struct cold_dictionary *active_dictionary; /* In the active segment; NULL: none */
    uint64_t preallocated;                     /* The active segment has its blocks up to here */
    unsigned char *memory;                     /* Of all buffers */
    struct cold_buffer buffers[COLD_BUFFERS];
    unsigned filling;       /* Index of the buffer that takes the next bytes */
    bool holds;             /* See cold_hold */
    bool in_hurry;          /* A buffer beyond the kept ones was used since cold_write_rest */
    unsigned char *scratch; /* For one encoded record that does not fit into the filling buffer */
    size_t scratch_size;
    uint64_t appended_bytes; /* Of all records ever */
    struct cold_claim claim;

    struct cold_touched touched[COLD_TOUCHED_MAX];
    size_t n_touched;
    bool directory_changed; /* The directory has a new file since its last sync */
    int failure;            /* Why the records since the last sync are void; 0: they are not */
    bool stopped;           /* An fsync has failed, or the ring; final */
    char error_text[256];
};

/* ---- cold/write.c: the buffers between appends and the file ---- */

int cold_write_open(struct cold *cold, char *error_text, size_t error_text_size);
void cold_write_close(struct cold *cold);
/* Begins a new active segment with its header. No buffer may be under way. */
void cold_write_begin(struct cold *cold);
/* The offset of the next record. */
uint64_t cold_write_end(const struct cold *cold);
/* Where the next `n_bytes` go in the filling buffer; NULL: they do not fit. */
unsigned char *cold_write_room(struct cold *cold, size_t n_bytes);
/* Call it after writing `n_bytes` there. 0, or the failure; so do all functions below. */
int cold_write_take(struct cold *cold, size_t n_bytes);
/* Copies any number of bytes into the buffers. */
int cold_write_put(struct cold *cold, const unsigned char *bytes, size_t n_bytes);
/* Starts to write the filling buffer, padded to whole blocks. */
int cold_write_flush(struct cold *cold);
/* Waits until no write is held or under way. */
int cold_write_drain(struct cold *cold);
/* Frees the memory of the extra buffers, if no bytes are buffered. */
void cold_write_rest(struct cold *cold);

/* ---- cold/room.c ---- */

/* Whether the present appends may take `bytes` more of the disk. *ret_spare_bytes: what any append may
 * take. */
bool cold_room_has(const struct cold *cold, uint64_t bytes, uint64_t *ret_spare_bytes);

/* ---- All of them ---- */

/* Stores a sentence for cold_error_text. */
void cold_note(struct cold *cold, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Stores a sentence, and has the value `status`. */
#define cold_fail(cold, status, ...) (cold_note((cold), __VA_ARGS__), (status))

#endif
