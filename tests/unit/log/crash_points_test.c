/* The log on real files, ended at each of their changes by a kill, by a power cut, and by one after the other.
 * Whatever it has reported as stored, or has shown at a start, must stay. */
#include "lib/test.h"

#include "base/file.h"
#include "lib/faults/crash_points.h"
#include "lib/random.h"
#include "lib/system_calls.h"
#include "log/log.h"
#include "unit/log/receipts_at_once.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#define SEGMENT_BYTES (64u << 10)
#define ENTRY_BYTES   24000 /* Two fit into a segment */
#define SNAPSHOT      20
#define INDEX_MAX     30

/* What the log has promised. It outlasts the processes. */
static struct promise {
    uint64_t first, last, terms[INDEX_MAX];
    uint64_t applied, vote_term;
    bool has_restarted; /* And perhaps used a segment whose preparation the kill has cut short */
} * promised;

static struct log *the_log;
static uint64_t terms[INDEX_MAX]; /* Of the log that is open */
static int event_fd, append_error;
static bool is_full;

/* Without fallocate the sizes of segments pass the model of the disk. */
static int disk_refuse(void *context, const struct file_op *op)
{
    if (op->kind == FILE_ALLOCATE) {
        return is_full ? ENOSPC : EOPNOTSUPP;
    }
    return op->kind == FILE_RENAME && is_full ? ENOSPC : 0;
}

static struct log_entry entry_of(uint64_t index, uint64_t term)
{
    static char payload[ENTRY_BYTES];
    random_mix_fill(index << 8 | term, payload, sizeof(payload));
    return (struct log_entry){.term = term, .payload = payload, .bytes = sizeof(payload)};
}

static bool is_intact(uint64_t index, const struct log_entry *entry)
{
    return entry->bytes == ENTRY_BYTES &&
           memcmp(entry->payload, entry_of(index, entry->term).payload, ENTRY_BYTES) == 0;
}

/* ---- Starting ---- */

static int load_header(void *context, const struct log_segment_header *header)
{
    terms[header->index] = header->term;
    return 0;
}

/* A term that falls is that of a replaced entry. */
static int load_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    terms[index] = entry->term;
    return is_intact(index, entry) && entry->term >= terms[index - 1] ? 0 : -EBADMSG;
}

static void describe(void *context, uint64_t index, struct log_segment_header *ret_header)
{
    ret_header->term = terms[index];
}

static bool entry_is_kept(uint64_t index)
{
    struct log_entry entry;
    size_t n;
    void *memory;
    MUST(log_read(the_log, index, 1, 1, &entry, &n, &memory) == 0);
    const bool is_kept = entry.term == promised->terms[index] && is_intact(index, &entry);
    free(memory);
    terms[index] = entry.term;
    return is_kept;
}

static bool promises_hold(void)
{
    uint64_t term, vote;
    MUST(log_vote_load(the_log, &term, &vote) == 0);
    MUST(term >= promised->vote_term && vote == 7 * term);
    MUST(log_last(the_log) >= promised->last);
    /* A prepared segment has its space for good, so that no write has to get any. Those before the last shrink */
    MUST(log_bytes_from(the_log, UINT64_MAX) % SEGMENT_BYTES == 0 || promised->has_restarted);
    for (uint64_t index = promised->first; index <= promised->last; index++) {
        MUST(entry_is_kept(index));
    }
    promised->vote_term = term;
    promised->last = log_last(the_log);
    memcpy(promised->terms, terms, sizeof(terms));
    return true;
}

/* Opens the log, checks it, does the work, and closes it. */
static bool live(bool (*work)(void))
{
    char error_text[256];
    event_fd = eventfd(0, EFD_CLOEXEC);
    const struct log_options options = {.directory = crash_story_path("log"),
                                        .segment_bytes = SEGMENT_BYTES,
                                        .event_fd = event_fd,
                                        .applied = promised->applied,
                                        .load_header = load_header,
                                        .load_entry = load_entry,
                                        .describe = describe};
    memset(terms, 0, sizeof(terms));
    const int error = log_open(&options, &the_log, error_text, sizeof(error_text));
    if (error != 0 && error != -EIO) { /* EIO is the kill */
        fprintf(stderr, "%s\n", error_text);
    }
    const bool good = error == 0 && promises_hold() && work();
    if (error == 0) {
        log_close(the_log);
    }
    close(event_fd);
    return good;
}

/* ---- Working ---- */

static void appended(struct log_append *request, int error)
{
    append_error = error;
}

static bool reap(void)
{
    struct pollfd ready = {.fd = event_fd, .events = POLLIN};
    eventfd_t events;
    MUST(poll(&ready, 1, 60000) == 1 && eventfd_read(event_fd, &events) == 0);
    log_reap(the_log, false);
    return log_trouble(the_log) == 0;
}

/* Also waits for the next segment: the sync of its name must not cover for a later one that is missing. */
static bool append(uint64_t index, uint64_t term)
{
    static struct log_entry entry;
    static struct log_append request;
    entry = entry_of(index, term);
    request = (struct log_append){.index = index, .entries = &entry, .n = 1, .done = appended};
    promised->last = index - 1;
    terms[index] = term;
    append_error = -EINPROGRESS;
    log_append(the_log, &request);
    while (append_error == -EINPROGRESS && reap()) {
    }
    if (append_error != 0) {
        return false;
    }
    promised->terms[index] = term;
    promised->last = index;
    while (log_bytes(the_log) == log_bytes_from(the_log, 0) && log_trouble(the_log) == 0 &&
           reap()) {
    }
    return log_trouble(the_log) == 0;
}

static bool appends(uint64_t from, uint64_t to, uint64_t term)
{
    while (from <= to && append(from, term)) {
        from++;
    }
    return from > to;
}

static bool vote(void)
{
    const uint64_t term = promised->vote_term + 1;
    const bool is_stored = log_vote_store(the_log, term, 7 * term) == 0;
    promised->vote_term += is_stored;
    return is_stored;
}

static bool trim(uint64_t applied)
{
    promised->applied = applied;
    promised->first = applied + 1;
    log_trim(the_log, applied, applied + 1);
    return true;
}

static bool snapshot_take(uint64_t term)
{
    promised->applied = SNAPSHOT;
    promised->first = SNAPSHOT + 1;
    terms[SNAPSHOT] = term;
    const bool is_stored =
        log_restart(the_log, &(struct log_segment_header){.index = SNAPSHOT, .term = term}) == 0;
    promised->last = is_stored ? SNAPSHOT : promised->last;
    return is_stored;
}

/* New segments, replaced entries, segments that are used again, and a new beginning. */
static bool story_tell(void)
{
    return appends(1, 3, 1) && vote() && appends(4, 6, 1) && vote() && appends(6, 7, 2) &&
           trim(6) && appends(8, 12, 2) && snapshot_take(3) && append(SNAPSHOT + 1, 3);
}

static bool go_on(void)
{
    return append(promised->last + 1, 4);
}

/* ---- The story ---- */

static void reset(void *context)
{
    *promised = (struct promise){.first = 1};
}

static bool run(void *context)
{
    return live(story_tell);
}

/* On a full disk a vote gets no help from the sync of a new segment's name. */
static bool restarts(void *context, bool works)
{
    is_full = !works;
    promised->has_restarted = true;
    return live(works ? go_on : vote);
}

static bool proves(void *context, bool complete)
{
    return live(go_on) && live(vote);
}

TEST(no_crash_loses_an_entry_or_a_vote)
{
    static const struct file_faults faults = {.before = disk_refuse};
    promised =
        mmap(NULL, sizeof(*promised), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(promised != MAP_FAILED);
    system_calls_refuse_io_uring(); /* The model of the disk would not see its writes */
    file_faults_set(&faults);
    crash_story_assert(
        (struct crash_story){.reset = reset, .run = run, .restarts = restarts, .proves = proves},
        50);
}
