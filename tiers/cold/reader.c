/* Asynchronous reads of cold records: see cold.h.
 *
 * A submit takes a free request, acquires the segment's file and queues the request
 * (cold/read_queue.h). A *fetch* is one disk read. It takes the next request and its neighbours
 * from the queue, and reads the blocks that cover them into one buffer. There are as many fetches
 * as reads may be under way. A short read continues where it ended. The completion checks each
 * record against its request and calls `done`. All of this happens in cold_reader_reap or
 * cold_reader_wait, on the reader's own thread. Requests for members of one pack follow each other,
 * so the pack is decoded once.
 *
 * While the disk has little to do, a request starts at once. On a busy disk it waits for the next
 * cold_reader_reap (the *reap*), or until BATCH_REQUESTS requests are queued. One system call then
 * starts many reads, and neighbours are read together. The first waiting request makes the eventfd
 * readable, so that the reap comes soon.
 *
 * If a fetch for several records fails, each of them is read again alone. Two limits hold: the
 * number of requests, and the bytes of all their records.
 */
#include "base/clock.h"
#include "cold/internal.h"
#include "cold/read_queue.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Each fetch keeps a buffer of this size. A larger record gets its own. */
#define FETCH_BYTES (16u << 10)

/* cold_is_in_demand stays true for this long after a read, so that compaction gives way to readers.
 */
#define DEMAND_MS 2000

/* A request starts at once while fewer than this many fetches are under way. */
#define EAGER_FETCHES 4

/* A submit starts the queued requests once there are this many. */
#define BATCH_REQUESTS 16

/* While the program has declared the disk as failing (tiers_cold_suspend), a reader refuses new
 * requests once it has waited this long for a read to complete. */
#define SILENT_MS_MAX 1000

struct fetch {
    struct cold_reader *reader;
    struct fetch *next_free;
    struct uring_op op;
    struct cold_request *requests; /* The requests that this fetch serves, sorted by offset */
    unsigned char *kept;           /* The fetch's permanent buffer: FETCH_BYTES of reader->memory */
    /* The buffer in use: `kept`, a request's own buffer, or one allocated for this read. */
    unsigned char *bytes;
    uint64_t offset;
    uint32_t length;   /* Bytes to read */
    uint32_t progress; /* Bytes already read */
    unsigned tries;    /* Consecutive attempts without progress */
    /* File offset of the pack that reader->pack has decoded from this read; 0: none. */
    uint64_t pack_offset;
};

struct cold_reader {
    struct cold *cold;
    struct uring *ring;
    struct cold_codec *codec;
    struct cold_pack *pack; /* The pack that was decoded last */
    size_t n_requests_max;
    size_t n_requests; /* Requests that are queued or under way */
    unsigned finished; /* Requests ever finished; may wrap */
    bool delivering;   /* A `done` callback is running */
    bool held;         /* Submits only queue their requests until the next flush */
    bool closing;

    unsigned char *memory; /* The permanent buffers of all fetches, FETCH_BYTES each */
    struct fetch *fetches;
    struct fetch *fetches_free;
    unsigned n_fetches_busy;
    /* Time of the last completion, or of the first fetch after the reader was idle. */
    uint64_t waits_since_ms;
    struct cold_read_queue queue;
    struct cold_request *requests_free;
    size_t n_requests_made;
    /* Has n_requests_max + 1 slots, because `done` may submit while its own request still occupies
     * a slot. */
    struct cold_request requests[];
};

/* ---- Opening and closing a reader ---- */

static void cold_reader_free(struct cold_reader *reader)
{
    cold_read_queue_close(&reader->queue);
    cold_codec_free(reader->codec);
    cold_pack_free(reader->pack);
    free(reader->memory);
    free(reader->fetches);
    free(reader);
}

static int fetches_make(struct cold_reader *reader, uint32_t depth)
{
    reader->memory = aligned_alloc(COLD_BLOCK_BYTES, (size_t)depth * FETCH_BYTES);
    reader->fetches = calloc(depth, sizeof(*reader->fetches));
    if (reader->memory == NULL || reader->fetches == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (size_t i = 0; i < depth; i++) {
        struct fetch *fetch = &reader->fetches[i];
        fetch->reader = reader;
        fetch->kept = reader->memory + i * FETCH_BYTES;
        fetch->next_free = reader->fetches_free;
        reader->fetches_free = fetch;
    }
    return 0;
}

int cold_reader_open(struct cold *cold, int event_fd, struct cold_reader **ret_reader)
{
    size_t n = (size_t)cold->read_depth + cold->read_queue;
    struct cold_reader *reader = malloc(sizeof(*reader) + (n + 1) * sizeof(*reader->requests));
    if (reader == NULL) {
        return TIERS_NO_MEMORY;
    }
    *reader = (struct cold_reader){.cold = cold, .n_requests_max = n};
    reader->codec = cold_codec_new();
    reader->pack = cold_pack_new();
    int status = TIERS_NO_MEMORY;
    if (reader->codec == NULL || reader->pack == NULL) {
        goto fail;
    }
    status = fetches_make(reader, cold->read_depth);
    if (status != 0) {
        goto fail;
    }
    status = cold_read_queue_open(&reader->queue, n + 1);
    if (status != 0) {
        goto fail;
    }
    /* Discard the error text of uring_open. cold_open has opened a ring before, and would have
     * reported a lasting cause. */
    char error_text[1];
    status = uring_open(cold->threads, cold->read_depth, event_fd, &reader->ring, error_text,
                        sizeof(error_text));
    if (status != 0) {
        goto fail;
    }
    *ret_reader = reader;
    return 0;

fail:
    cold_reader_free(reader);
    return status;
}

/* Initialises one more request, and puts it on the empty free list. The first call also registers
 * the buffers with the ring. Both happen lazily to save memory, since many readers never need the
 * cold tier. */
static void request_make(struct cold_reader *reader)
{
    assert(reader->n_requests_made <= reader->n_requests_max);
    if (reader->n_requests_made == 0) {
        (void)uring_memory_register(reader->ring, reader->memory,
                                    (size_t)reader->cold->read_depth * FETCH_BYTES);
    }
    reader->requests_free = &reader->requests[reader->n_requests_made++];
    *reader->requests_free = (struct cold_request){.reader = reader};
}

static void request_finish(struct cold_request *request, int status, const struct cold_item *item);

void cold_reader_close(struct cold_reader *reader)
{
    assert(!reader->delivering);
    reader->closing = true;
    struct cold_request *request;
    while ((request = cold_read_queue_take(&reader->queue, 0)) != NULL) {
        request_finish(request, TIERS_STOPPED, NULL);
    }
    while (reader->n_fetches_busy > 0 && uring_wait(reader->ring) >= 0) {
    }
    /* If the ring has failed, the kernel may still write to the buffers. Leaking them is safe. */
    if (uring_close(reader->ring)) {
        cold_reader_free(reader);
    }
}

/* ---- Handling completed disk reads ---- */

/* Verifies and decodes what the request's location names: a pack into reader->pack, or a record
 * into `ret_item`. */
static int request_decode(const struct cold_request *request, struct fetch *fetch,
                          struct cold_item *ret_item)
{
    const struct cold_reader *reader = request->reader;
    const struct cold_location *location = &request->location;
    const bool is_pack = location->plain_bytes != 0;
    if (is_pack && location->offset == fetch->pack_offset) {
        return 0;
    }
    const unsigned char *bytes = fetch->bytes + (location->offset - fetch->offset);
    struct cold_dictionary *dictionary = NULL;
    int status = cold_dictionaries_of_record(reader->cold, request->file, bytes, &dictionary);
    if (status != 0) {
        return status;
    }
    if (is_pack) {
        status = cold_pack_decode(reader->pack, bytes, location->bytes, dictionary);
        fetch->pack_offset = status == 0 ? location->offset : 0;
    } else {
        status = cold_record_decode(reader->codec, bytes, location->bytes, dictionary, ret_item);
    }
    cold_dictionary_release(dictionary);
    return status;
}

/* Gets the request's record from the fetch's buffer, and checks that it has the requested key and
 * revision. */
static int request_check(const struct cold_request *request, struct fetch *fetch,
                         struct cold_item *ret_item)
{
    struct cold_item item = {.location = request->location};
    const int status = request_decode(request, fetch, &item);
    if (status == TIERS_NOT_FOUND || status == TIERS_VERSION) {
        return TIERS_CORRUPT;
    }
    if (status != 0) {
        return status;
    }
    if (request->location.plain_bytes != 0 &&
        !cold_pack_find(request->reader->pack, request->key, request->key_len, &item)) {
        return TIERS_CORRUPT;
    }
    if (item.space != request->space || item.key_len != request->key_len ||
        item.meta.mod_revision != request->mod_revision ||
        memcmp(item.key, request->key, request->key_len) != 0) {
        return TIERS_CORRUPT;
    }
    *ret_item = item;
    return 0;
}

static void request_finish(struct cold_request *request, int status, const struct cold_item *item)
{
    struct cold_reader *reader = request->reader;
    cold_files_release(&reader->cold->files, request->file);
    reader->n_requests--;
    atomic_fetch_sub_explicit(&reader->cold->read_bytes, request->length, memory_order_relaxed);
    reader->finished++;

    reader->delivering = true;
    request->done(request->owner, status, item);
    reader->delivering = false;

    free(request->bytes);
    request->bytes = NULL;
    request->next = reader->requests_free;
    reader->requests_free = request;
}

/* Completes all requests of a fetch, and returns the fetch to the free list. If a read for several
 * requests has failed, it queues each request again, to be read alone. */
static void fetch_finish(struct fetch *fetch, int status)
{
    struct cold_reader *reader = fetch->reader;
    struct cold_request *request = fetch->requests;
    assert(reader->n_fetches_busy > 0 && request != NULL);
    bool again = status != 0 && !reader->closing && request->next != NULL;
    bool own = fetch->bytes != fetch->kept && fetch->bytes != request->bytes;
    while (request != NULL) {
        struct cold_request *next = request->next;
        struct cold_item item;
        if (again) {
            request->alone = true;
            cold_read_queue_add(&reader->queue, request);
        } else {
            int checked = reader->closing ? TIERS_STOPPED : status;
            if (checked == 0) {
                checked = request_check(request, fetch, &item);
            }
            request_finish(request, checked, checked == 0 ? &item : NULL);
        }
        request = next;
    }
    if (own) {
        free(fetch->bytes);
    }
    fetch->bytes = NULL;
    fetch->requests = NULL;
    fetch->next_free = reader->fetches_free;
    reader->fetches_free = fetch;
    reader->n_fetches_busy--;
}

static void fetch_read_done(struct uring_op *op);

static void fetch_queue(struct fetch *fetch)
{
    fetch->op = (struct uring_op){
        .kind = URING_READ,
        .fd = fetch->requests->file->fd,
        .buffer = fetch->bytes + fetch->progress,
        .length = fetch->length - fetch->progress,
        .offset = fetch->offset + fetch->progress,
        .done = fetch_read_done,
        .owner = fetch,
    };
    uring_queue(fetch->reader->ring, &fetch->op);
}

/* Returns the file offset at which the fetch's last record ends. The file may lack the rest of that
 * block. */
static uint64_t fetch_end(const struct fetch *fetch)
{
    uint64_t end = 0;
    for (const struct cold_request *at = fetch->requests; at != NULL; at = at->next) {
        if (at->location.offset + at->location.bytes > end) {
            end = at->location.offset + at->location.bytes;
        }
    }
    return end;
}

static void report_disk_health(const struct fetch *fetch, int error)
{
    const struct cold_place place = {.segment = fetch->requests->location.segment,
                                     .offset = fetch->offset,
                                     .bytes = fetch->length};
    cold_health_read(&fetch->reader->cold->health, &place, error);
}

/* Completion callback of a fetch's disk read. Finishes the fetch, or retries after a short read or
 * a temporary error. */
static void fetch_read_done(struct uring_op *op)
{
    struct fetch *fetch = op->owner;
    fetch->reader->waits_since_ms = clock_now_ms();
    if (op->result > 0) {
        uint64_t progress = (uint64_t)fetch->progress + (uint32_t)op->result;
        if (progress >= fetch->length || fetch->offset + progress >= fetch_end(fetch)) {
            report_disk_health(fetch, 0);
            fetch_finish(fetch, 0);
            return;
        }
        progress = cold_align_down(progress);
        if (progress > fetch->progress) {
            fetch->tries = 0;
        }
        fetch->progress = (uint32_t)progress;
    } else if (op->result == 0) {
        /* The file ends within a record. */
        fetch_finish(fetch, TIERS_CORRUPT);
        return;
    } else if (op->result == -EINVAL) {
        cold_files_refuse_direct(&fetch->reader->cold->files, op->fd);
    } else if (op->result != -EAGAIN && op->result != -EINTR) {
        report_disk_health(fetch, -op->result);
        fetch_finish(fetch, uring_status(op->result));
        return;
    }
    if (++fetch->tries == COLD_TRIES_MAX) {
        fetch_finish(fetch, TIERS_IO);
    } else {
        fetch_queue(fetch);
    }
}

/* ---- Starting disk reads for the queued requests ---- */

/* Assigns requests to the fetch, and chooses a buffer for them. If memory is short, the fetch keeps
 * only the first request, and the others return to the queue. */
static void fetch_take(struct fetch *fetch, struct cold_request *requests)
{
    struct cold_read_queue *queue = &fetch->reader->queue;
    fetch->requests = requests;
    fetch->offset = requests->offset;
    uint64_t end = 0;
    for (const struct cold_request *at = requests; at != NULL; at = at->next) {
        if (at->offset + at->length > end) {
            end = at->offset + at->length;
        }
    }
    fetch->length = (uint32_t)(end - fetch->offset);
    fetch->progress = 0;
    fetch->tries = 0;
    fetch->pack_offset = 0;

    fetch->bytes = requests->bytes != NULL ? requests->bytes : fetch->kept;
    if (requests->bytes != NULL || fetch->length <= FETCH_BYTES) {
        return;
    }
    fetch->bytes = aligned_alloc(COLD_BLOCK_BYTES, fetch->length);
    if (fetch->bytes != NULL) {
        return;
    }
    fetch->bytes = fetch->kept;
    fetch->length = requests->length;
    while (requests->next != NULL) {
        struct cold_request *back = requests->next;
        requests->next = back->next;
        cold_read_queue_add(queue, back);
    }
}

void cold_reader_hold(struct cold_reader *reader)
{
    reader->held = true;
}

void cold_reader_flush(struct cold_reader *reader)
{
    reader->held = false;
    while (reader->fetches_free != NULL) {
        struct cold_request *requests =
            cold_read_queue_take(&reader->queue, COLD_READ_MERGED_BYTES_MAX);
        if (requests == NULL) {
            break;
        }
        struct fetch *fetch = reader->fetches_free;
        reader->fetches_free = fetch->next_free;
        if (reader->n_fetches_busy++ == 0) {
            reader->waits_since_ms = clock_now_ms();
        }
        fetch_take(fetch, requests);
        fetch_queue(fetch);
    }
    uring_flush(reader->ring);
}

unsigned cold_reader_reap(struct cold_reader *reader)
{
    assert(!reader->delivering);
    unsigned before = reader->finished;
    (void)uring_reap(reader->ring);
    cold_reader_flush(reader);
    return reader->finished - before;
}

unsigned cold_reader_wait(struct cold_reader *reader)
{
    assert(!reader->delivering);
    unsigned before = reader->finished;
    cold_reader_flush(reader);
    while (reader->n_requests > 0 && reader->finished == before) {
        if (uring_wait(reader->ring) < 0) {
            break;
        }
        cold_reader_flush(reader);
    }
    return reader->finished - before;
}

/* ---- Accepting new requests ---- */

static bool location_possible(const struct cold_location *location, uint64_t file_bytes)
{
    return location->offset >= COLD_BLOCK_BYTES && location->bytes >= COLD_RECORD_HEADER_BYTES &&
           location->bytes <= COLD_RECORD_BYTES_MAX && location->offset <= file_bytes &&
           location->bytes <= file_bytes - location->offset;
}

/* Checks the limit on bytes under way. Gives a large record its own buffer. */
static int request_reserve(const struct cold_reader *reader, struct cold_request *request)
{
    const struct cold *cold = reader->cold;
    const uint64_t bytes = atomic_load_explicit(&cold->read_bytes, memory_order_relaxed);
    if (reader->n_requests > 0 && bytes + request->length > cold->read_bytes_max) {
        return TIERS_BUSY;
    }
    request->alone = request->length > FETCH_BYTES;
    if (!request->alone) {
        return 0;
    }
    request->bytes = aligned_alloc(COLD_BLOCK_BYTES, request->length);
    return request->bytes == NULL ? TIERS_NO_MEMORY : 0;
}

int cold_reader_submit(struct cold_reader *reader, const struct cold_location *location,
                       enum tiers_space space, const void *key, size_t key_len,
                       uint64_t mod_revision, cold_read_done done, void *owner)
{
    if (reader->closing) {
        return TIERS_STOPPED;
    }
    if (atomic_load_explicit(&reader->cold->health.suspended, memory_order_relaxed) &&
        reader->n_fetches_busy > 0 && clock_now_ms() - reader->waits_since_ms > SILENT_MS_MAX) {
        return TIERS_IO;
    }
    if (reader->n_requests == reader->n_requests_max) {
        return TIERS_BUSY;
    }
    struct cold_file *file = NULL;
    uint64_t file_bytes = 0;
    int status = cold_files_acquire(&reader->cold->files, location->segment, &file, &file_bytes);
    if (status != 0) {
        return status;
    }

    if (reader->requests_free == NULL) {
        request_make(reader);
    }
    struct cold_request *request = reader->requests_free;
    assert(request != NULL && request->bytes == NULL);
    status = file->shortened && location->offset >= file_bytes ? TIERS_STALE : TIERS_CORRUPT;
    if (location_possible(location, file_bytes)) {
        request->offset = cold_align_down(location->offset);
        request->length =
            (uint32_t)(cold_align_up(location->offset + location->bytes) - request->offset);
        status = request_reserve(reader, request);
    }
    if (status != 0) {
        cold_files_release(&reader->cold->files, file);
        return status;
    }
    reader->requests_free = request->next;
    request->file = file;
    request->location = *location;
    request->space = space;
    request->key = key;
    request->key_len = key_len;
    request->mod_revision = mod_revision;
    request->done = done;
    request->owner = owner;
    reader->n_requests++;
    cold_demand_note(reader->cold);
    atomic_fetch_add_explicit(&reader->cold->read_bytes, request->length, memory_order_relaxed);
    cold_read_queue_add(&reader->queue, request);
    if (reader->delivering || reader->held) {
        return 0;
    }
    const size_t n_queued = cold_read_queue_count(&reader->queue);
    if (reader->n_fetches_busy < EAGER_FETCHES || n_queued >= BATCH_REQUESTS) {
        cold_reader_flush(reader);
    } else if (n_queued == 1 && reader->fetches_free != NULL) {
        /* Wake the reader's event loop, so that its next reap starts this read. Otherwise the read
         * would stay queued while the loop sleeps. */
        uring_wake_owner(reader->ring);
    }
    return 0;
}

void cold_demand_note(struct cold *cold)
{
    atomic_store_explicit(&cold->demand_ms, clock_now_ms() + DEMAND_MS, memory_order_relaxed);
}

bool cold_is_in_demand(const struct cold *cold)
{
    return clock_now_ms() < atomic_load_explicit(&cold->demand_ms, memory_order_relaxed);
}
