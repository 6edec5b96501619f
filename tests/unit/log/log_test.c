/* The log over a disk in memory: random stories with crashes, and damage. Each story's model knows
 * which entries are durable and which wait. After a crash the log has the durable ones, and maybe
 * the first of the others. */
#include "lib/test.h"

#include "lib/log_disk/log_disk.h"
#include "lib/random.h"
#include "log/disk.h"
#include "log/log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define ENTRIES_MAX   4096
#define REQUESTS_MAX  64
#define BATCH_MAX     40
#define SEGMENT_BYTES ((64u << 10) + 1000) /* Not whole blocks */
#define HEADER_TEXT   "configuration as of %llu"

struct known {
    uint64_t id; /* Says what the payload is */
    uint64_t term;
    size_t bytes;
};

struct request {
    struct log_append append;
    struct story *story;
    struct log_entry entries[BATCH_MAX];
    struct known known[BATCH_MAX];
    void *memory[BATCH_MAX];
    uint64_t index;
    size_t n;
    bool waits;
};

struct story {
    struct random random;
    struct log_disk_files *disk;
    struct log *log;
    int event_fd;
    uint64_t ids;
    uint64_t applied; /* These are never replaced */
    uint64_t term;

    struct known durable[ENTRIES_MAX]; /* By index */
    uint64_t last;
    struct known submitted[ENTRIES_MAX]; /* The log as its owner sees it */
    uint64_t last_submitted;
    struct request requests[REQUESTS_MAX];
    size_t begun, done, told; /* Requests, in order; `done` without those that failed */

    struct known loaded[ENTRIES_MAX];
    uint64_t first_loaded, last_loaded;
    uint64_t header_term;
};

static struct story story;

/* ---- Payloads ---- */

static void payload(const struct known *known, unsigned char *ret_bytes)
{
    struct random random;
    random_init(&random, known->id);
    random_fill(&random, ret_bytes, known->bytes);
}

static void assert_payload(const struct known *known, const struct log_entry *entry)
{
    unsigned char *wanted = malloc(known->bytes + 1);
    assert_non_null(wanted);
    payload(known, wanted);
    assert_int_equal(entry->term, known->term);
    assert_int_equal(entry->type, known->id % 3);
    assert_int_equal(entry->bytes, known->bytes);
    assert_memory_equal(entry->payload, wanted, known->bytes);
    free(wanted);
}

/* ---- The owner of the log ---- */

static uint64_t term_at(uint64_t index)
{
    return index == 0 ? 0 : story.submitted[index].term;
}

static void describe(void *context, uint64_t index, struct log_segment_header *ret_header)
{
    static char text[64];
    ret_header->term = term_at(index);
    ret_header->contents = text;
    ret_header->bytes =
        (size_t)snprintf(text, sizeof(text), HEADER_TEXT, (unsigned long long)index);
}

static int load_header(void *context, const struct log_segment_header *header)
{
    char text[64];
    int bytes = snprintf(text, sizeof(text), HEADER_TEXT, (unsigned long long)header->index);
    assert_int_equal(header->bytes, bytes);
    assert_memory_equal(header->contents, text, header->bytes);
    assert_true(header->index <= story.applied);
    story.header_term = header->term;
    story.first_loaded = header->index + 1;
    story.last_loaded = header->index;
    return 0;
}

/* Remembers the entry as what the model says it is: the payload's first bytes are checked against
 * all candidates later. */
static int load_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    assert_int_equal(index, story.last_loaded + 1);
    assert_true(entry->bytes >= sizeof(uint64_t));
    struct known *known = &story.loaded[index];
    *known = (struct known){.term = entry->term, .bytes = entry->bytes};
    memcpy(&known->id, entry->payload, sizeof(known->id)); /* Its first random number */
    story.last_loaded = index;
    return 0;
}

static int log_begin(char *error_text, size_t size)
{
    const struct log_options options = {.directory = "log",
                                        .segment_bytes = SEGMENT_BYTES,
                                        .event_fd = story.event_fd,
                                        .applied = story.applied,
                                        .load_header = load_header,
                                        .load_entry = load_entry,
                                        .describe = describe};
    story.first_loaded = 1;
    story.last_loaded = 0;
    story.header_term = 0;
    return log_open(&options, &story.log, error_text, size);
}

/* Puts a request's entries into a log, in place of all from its index on. */
static void replace(struct known *entries, uint64_t *last, const struct request *request, size_t n)
{
    if (request->append.n == 0) {
        return; /* A later request has replaced it before anything was written */
    }
    memcpy(&entries[request->index], request->known, n * sizeof(*entries));
    *last = request->index + n - 1;
}

static void appended(struct log_append *append, int error)
{
    struct request *request = (struct request *)append;
    assert_true(request->waits);
    assert_ptr_equal(request, &story.requests[story.told % REQUESTS_MAX]); /* In order */
    request->waits = false;
    story.told++;
    if (error == 0) {
        assert_int_equal(story.told, story.done + 1);
        replace(story.durable, &story.last, request, append->n);
        story.done++;
    }
    for (size_t i = 0; i < request->n; i++) {
        free(request->memory[i]);
    }
}

static void append_some(void)
{
    if (story.begun - story.done == REQUESTS_MAX ||
        story.last_submitted + BATCH_MAX >= ENTRIES_MAX) {
        return;
    }
    struct request *request = &story.requests[story.begun % REQUESTS_MAX];
    uint64_t replaceable = story.last_submitted - story.applied;
    memset(request, 0, sizeof(*request));
    request->index = story.last_submitted + 1;
    if (replaceable > 0 && random_below(&story.random, 12) == 0) {
        request->index -= 1 + random_below(&story.random, replaceable);
        story.term++;
    }
    request->n = 1 + random_below(&story.random, BATCH_MAX);
    for (size_t i = 0; i < request->n; i++) {
        struct known *known = &request->known[i];
        size_t bytes_max = random_below(&story.random, 50) == 0 ? 3 * SEGMENT_BYTES : 600;
        *known = (struct known){.id = ++story.ids,
                                .term = story.term,
                                .bytes = 8 + random_below(&story.random, bytes_max)};
        void *bytes = request->memory[i] = malloc(known->bytes);
        assert_non_null(bytes);
        payload(known, bytes);
        request->entries[i] = (struct log_entry){.term = known->term,
                                                 .type = (uint8_t)(known->id % 3),
                                                 .payload = bytes,
                                                 .bytes = known->bytes};
    }
    request->append = (struct log_append){
        .index = request->index, .entries = request->entries, .n = request->n, .done = appended};
    replace(story.submitted, &story.last_submitted, request, request->n);
    request->waits = true;
    story.begun++;
    log_append(story.log, &request->append);
}

/* ---- What a start must find ---- */

static bool loaded_equals(const struct known *entries, uint64_t last)
{
    if (last != story.last_loaded) {
        return false;
    }
    for (uint64_t i = story.first_loaded; i <= last; i++) {
        uint64_t first_number;
        struct random random;
        random_init(&random, entries[i].id);
        random_fill(&random, &first_number, sizeof(first_number));
        if (story.loaded[i].id != first_number || story.loaded[i].term != entries[i].term ||
            story.loaded[i].bytes != entries[i].bytes) {
            return false;
        }
    }
    return true;
}

/* The log must have all durable entries, and then any number of those that waited, in order. Of a
 * replacement the first part may be that the old entries are gone. */
static void assert_recovered(size_t waited_from, size_t waited_to)
{
    uint64_t before = story.first_loaded - 1;
    assert_int_equal(story.header_term, before == 0 ? 0 : story.durable[before].term);
    if (loaded_equals(story.durable, story.last)) {
        return;
    }
    for (size_t i = waited_from; i < waited_to; i++) {
        const struct request *request = &story.requests[i % REQUESTS_MAX];
        for (size_t n = 0; n <= request->append.n; n++) {
            replace(story.durable, &story.last, request, n);
            if (loaded_equals(story.durable, story.last)) {
                return;
            }
        }
    }
    fail_msg("the log has %llu to %llu, which it never had", (unsigned long long)story.first_loaded,
             (unsigned long long)story.last_loaded);
}

static void assert_readable(void)
{
    struct log_entry entries[BATCH_MAX];
    void *memory;
    size_t n;
    uint64_t first = log_first(story.log);
    assert_int_equal(log_last(story.log), story.last);
    if (story.last < first) {
        return;
    }
    uint64_t index = first + random_below(&story.random, story.last - first + 1);
    for (unsigned reads = 0; reads < 3 && index <= story.last; reads++) {
        int error = log_read(story.log, index, 8192, 1 + random_below(&story.random, BATCH_MAX),
                             entries, &n, &memory);
        if (error == -ENOENT) { /* It was given up, and the crash has brought back a part only */
            assert_true(index <= story.applied && log_first(story.log) > index);
            return;
        }
        assert_int_equal(error, 0);
        assert_true(n > 0);
        for (size_t i = 0; i < n; i++) {
            assert_payload(&story.durable[index + i], &entries[i]);
        }
        index += n;
        free(memory);
    }
    assert_int_equal(log_read(story.log, story.last + 1, 1, 1, entries, &n, &memory), -ENOENT);
}

static void crash_and_start(void)
{
    char error_text[256] = "";
    log_disk_files_crash(story.disk);
    log_close(story.log);
    size_t waited_from = story.done;
    size_t waited_to = story.begun;
    if (log_begin(error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_recovered(waited_from, waited_to);
    memcpy(story.submitted, story.durable, sizeof(story.submitted));
    story.last_submitted = story.last;
    story.begun = story.done = story.told = 0;
    story.term++;
}

/* Lets the disk finish everything. */
static void settle(void)
{
    for (unsigned i = 0; i < 1000 && story.done < story.begun; i++) {
        log_disk_files_complete(story.disk);
        log_reap(story.log, false);
    }
    assert_int_equal(story.done, story.begun);
}

static void story_step(void)
{
    uint64_t what = random_below(&story.random, 100);
    if (what < 45) {
        append_some();
    } else if (what < 85) {
        log_disk_files_complete(story.disk);
        log_reap(story.log, false);
    } else if (what < 90) {
        log_reap(story.log, true);
    } else if (what < 93 && story.begun == story.done) {
        assert_readable();
    } else if (what < 96 && story.begun == story.done) {
        story.applied += random_below(&story.random, story.last - story.applied + 1);
        log_trim(story.log, story.applied, 1 + random_below(&story.random, story.applied + 1));
    } else if (what < 98) {
        crash_and_start();
    }
}

static void story_begin(uint64_t seed)
{
    char error_text[256] = "";
    memset(&story, 0, sizeof(story));
    random_init(&story.random, seed);
    story.term = 1;
    story.event_fd = -1;
    story.disk = log_disk_files_new("log", &story.random);
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
}

static void story_end(void)
{
    log_close(story.log);
    log_disk_files_free(story.disk);
}

TEST(a_crash_loses_nothing_that_was_reported_stored)
{
    uint64_t seed = random_seed();
    for (uint64_t i = 0; i < environment_number("TIERKV_STORIES", 100); i++) {
        story_begin(seed + i);
        for (unsigned step = 0; step < 400; step++) {
            story_step();
        }
        story_end();
    }
}

/* A purge begins segments at any moment, also empty ones. */
TEST(purges_between_writes_and_crashes_lose_nothing_and_end)
{
    uint64_t seed = random_seed();
    for (uint64_t i = 0; i < environment_number("TIERKV_STORIES", 50); i++) {
        story_begin(seed + i);
        for (unsigned step = 0; step < 300; step++) {
            story_step();
            const uint64_t last_old = log_purge(story.log, log_purged(story.log) + 1);
            if (last_old != 0 && last_old <= story.applied) {
                log_trim(story.log, story.applied, last_old + 1);
            }
        }
        settle();
        const uint64_t serial = log_purged(story.log) + 2;
        for (unsigned turn = 0; log_purged(story.log) < serial; turn++) {
            assert_true(turn < 100);
            story.applied = story.last;
            log_trim(story.log, story.applied, log_purge(story.log, serial) + 1);
            log_disk_files_complete(story.disk);
            log_reap(story.log, false);
        }
        assert_int_equal(log_first(story.log), story.last + 1);
        crash_and_start();
        assert_int_equal(log_purged(story.log), serial);
        story_end();
    }
}

/* ---- Damage ---- */

TEST(damage_is_refused_or_does_not_matter)
{
    uint64_t seed = random_seed();
    unsigned refused = 0;
    unsigned rounds = (unsigned)environment_number("TIERKV_STORIES", 100);
    for (unsigned i = 0; i < rounds; i++) {
        char error_text[256] = "";
        story_begin(seed + i);
        for (unsigned writes = 0; writes < 60; writes++) {
            append_some();
            settle();
        }
        log_disk_files_crash(story.disk);
        log_close(story.log);
        if (!log_disk_files_damage(story.disk)) {
            fail();
        }
        int error = log_begin(error_text, sizeof(error_text));
        if (error == -EBADMSG) {
            assert_non_null(strstr(error_text, "log/0"));
            refused++;
            log_disk_files_free(story.disk);
            continue;
        }
        assert_int_equal(error, 0);
        assert_true(loaded_equals(story.durable, story.last));
        story_end();
    }
    print_message("refused: %u of %u\n", refused, rounds);
    assert_true(refused > rounds / 4);
}

/* ---- Single behaviours ---- */

/* Marks lie at the beginning of writes, which may have many entries. */
TEST(an_entry_in_the_middle_of_a_large_write_is_found)
{
    story_begin(3);
    append_some();
    settle();
    for (unsigned i = 0; i < 60; i++) {
        append_some(); /* These wait together */
    }
    settle();
    for (uint64_t index = story.last; index > 0; index--) { /* So that no search goes on */
        struct log_entry entry;
        size_t n;
        void *memory;
        assert_int_equal(log_read(story.log, index, 1, 1, &entry, &n, &memory), 0);
        assert_payload(&story.durable[index], &entry);
        free(memory);
    }
    story_end();
}

TEST(a_log_begun_anew_has_only_its_header)
{
    char error_text[256] = "";
    story_begin(1);
    append_some();
    settle();
    story.applied = 1000;
    story.submitted[1000].term = story.durable[1000].term = 7;
    char text[64];
    struct log_segment_header header = {.index = 1000, .term = 7, .contents = text};
    header.bytes = (size_t)snprintf(text, sizeof(text), HEADER_TEXT, 1000ull);
    assert_int_equal(log_restart(story.log, &header), 0);
    log_disk_files_crash(story.disk);
    log_close(story.log);
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    assert_int_equal(log_first(story.log), 1001);
    assert_int_equal(log_last(story.log), 1000);
    story.last = story.last_submitted = 1000;
    append_some();
    crash_and_start();
    story_end();
}

TEST(a_full_disk_makes_writes_wait_and_not_fail)
{
    story_begin(2);
    log_disk_files_refuse(story.disk, -ENOSPC);
    append_some();
    for (unsigned i = 0; i < 10; i++) {
        log_disk_files_complete(story.disk);
        log_reap(story.log, false);
        log_retry(story.log);
    }
    assert_int_equal(story.done, 0);
    log_disk_files_complete(story.disk);
    log_reap(story.log, false);
    assert_int_equal(log_trouble(story.log), -ENOSPC);
    log_disk_files_refuse(story.disk, 0);
    log_retry(story.log);
    settle();
    assert_int_equal(log_trouble(story.log), 0);
    story_end();
}

TEST(term_and_vote_survive_a_crash_in_each_write)
{
    char error_text[256] = "";
    uint64_t seed = random_seed();
    for (unsigned round = 0; round < 200; round++) {
        uint64_t term = 0;
        uint64_t vote = 0;
        story_begin(seed + round);
        assert_int_equal(log_vote_load(story.log, &term, &vote), 0);
        assert_int_equal(term, 0);
        unsigned crash_at = 1 + (unsigned)random_below(&story.random, 8);
        log_disk_files_crash_at_vote(story.disk, crash_at);
        uint64_t stored = 0;
        while (log_vote_store(story.log, stored + 1, 3 * (stored + 1)) == 0) {
            stored++;
        }
        assert_int_equal(stored, (crash_at - 1) / 2);
        log_close(story.log);
        assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
        assert_int_equal(log_vote_load(story.log, &term, &vote), 0);
        assert_true(term == stored || term == stored + 1);
        assert_int_equal(vote, 3 * term);
        story_end();
    }
}

TEST(each_crash_may_cut_a_write_of_term_and_vote)
{
    char error_text[256] = "";
    uint64_t stored = 0;
    story_begin(random_seed());
    for (unsigned round = 0; round < 1000; round++) {
        uint64_t term = 0;
        uint64_t vote = 0;
        assert_int_equal(log_vote_load(story.log, &term, &vote), 0);
        assert_true(term == stored || term == stored + 1);
        assert_int_equal(vote, 3 * term);
        stored = term;
        log_disk_files_crash_at_vote(story.disk, 1 + (unsigned)random_below(&story.random, 5));
        while (log_vote_store(story.log, stored + 1, 3 * (stored + 1)) == 0) {
            stored++;
        }
        log_close(story.log);
        assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    }
    story_end();
}

/* The state may be ahead of the log, which then has entries that others have replaced. */
TEST(the_log_begins_where_it_was_trimmed_and_not_at_the_state)
{
    char error_text[256] = "";
    story_begin(3);
    for (unsigned i = 0; i < 60; i++) {
        append_some();
        settle();
    }
    log_close(story.log);
    story.applied = story.last;
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    assert_int_equal(story.first_loaded, 1);
    assert_int_equal(story.last_loaded, story.last);
    story_end();
}

TEST(a_write_that_fails_is_told_without_another_request)
{
    for (unsigned i = 0; i < 20; i++) { /* It fails at once, or later */
        story_begin(i);
        story.event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        log_close(story.log);
        assert_int_equal(log_begin(NULL, 0), 0);
        append_some();
        settle();
        uint64_t n;
        while (read(story.event_fd, &n, sizeof(n)) == sizeof(n)) {
        }
        log_disk_files_fail(story.disk, -EIO);
        append_some();
        log_disk_files_complete(story.disk);
        assert_int_equal(read(story.event_fd, &n, sizeof(n)), sizeof(n));
        log_reap(story.log, false);
        assert_int_equal(story.told, 2);
        assert_int_equal(story.done, 1);
        close(story.event_fd);
        story_end();
    }
}

/* Writes four segments, of which all but the last are settled, and closes the log. Returns the last
 * index in the first segment. */
static uint64_t settled_segments_write(void)
{
    char error_text[256] = "";
    append_some();
    settle();
    const uint64_t first_end = story.last;
    for (unsigned i = 0; i < 3; i++) { /* Each start begins a segment */
        story.applied = story.last;
        log_close(story.log);
        assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
        log_trim(story.log, story.applied, 1);
        append_some();
        settle();
    }
    log_close(story.log);
    return first_end;
}

TEST(a_state_that_lags_is_continued_from_settled_segments)
{
    char error_text[256] = "";
    story_begin(3);
    const uint64_t lagging = settled_segments_write();
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    assert_true(story.first_loaded > lagging + 1);
    log_close(story.log);
    story.applied = lagging;
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    assert_true(story.first_loaded <= lagging + 1);
    assert_int_equal(story.last_loaded, story.last);
    story_end();
}

static void second_segment_remove(void)
{
    struct log_disk *disk;
    uint64_t *numbers;
    size_t n;
    assert_int_equal(log_disk_open("log", -1, &disk), 0);
    assert_int_equal(log_disk_list(disk, &numbers, &n), 0);
    assert_true(n > 2);
    log_disk_files_delete(story.disk, numbers[1]);
    free(numbers);
    log_disk_close(disk);
}

/* A discarded segment keeps its file until that is reused, so it may outlive later segments. */
TEST(a_lost_state_is_named_although_a_discarded_segment_is_left)
{
    char error_text[256] = "";
    story_begin(3);
    (void)settled_segments_write();
    second_segment_remove();
    assert_int_equal(log_begin(error_text, sizeof(error_text)), 0);
    log_close(story.log);

    story.applied = 0;
    assert_int_not_equal(log_begin(error_text, sizeof(error_text)), 0);
    if (strstr(error_text, "the state is only at index 0") == NULL) {
        fail_msg("\"%s\" does not name the state", error_text);
    }
    log_disk_files_free(story.disk);
}
