/* Split entries: they hold what the log has, and a change costs only the read of its piece. */
#include "lib/test.h"

#include "base/file.h"
#include "history/copy/copy_format.h"
#include "history/history.h"
#include "history/query/page.h"
#include "unit/history/keeper.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BATCH       1000
#define JOB_KEYS    20000
#define VALUE_BYTES 100

static struct story story;
static struct keeper keeper;
static struct volume_series *const journal = &keeper.period.journal;
static struct history_changes answer;
static uint64_t n_reads, read_bytes;

typedef typeof(file_read) file_reader;
file_reader file_read_real __asm__("__real_file_read");
file_reader file_read_counted __asm__("__wrap_file_read");

ssize_t file_read_counted(int fd, void *buffer, size_t bytes, uint64_t offset)
{
    const ssize_t n = file_read_real(fd, buffer, bytes, offset);
    if (gettid() == getpid()) { /* The engine has threads of its own */
        n_reads++;
        read_bytes += n > 0 ? (uint64_t)n : 0;
    }
    return n;
}

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    story_go_on(&story);
    keeper_open(&keeper, &story, "history", 256 << 20);
    return result;
}

static int all_close(void **state)
{
    history_changes_free(&answer);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void entries_take(struct volume_series *series)
{
    for (uint64_t i = series->writer.place.index + 1; i <= story.last; i++) {
        assert_int_equal(volume_series_add(series, i, &story.entries[i], story.outcomes[i].payload,
                                           story.outcomes[i].bytes),
                         0);
    }
}

/* Writes n keys in no order, in batches. */
static void job_run(enum command_type type, size_t n)
{
    static unsigned order[JOB_KEYS];
    static char keys[BATCH][40], values[BATCH][VALUE_BYTES];
    static struct command_op ops[BATCH];
    for (unsigned i = 0; i < n; i++) {
        const size_t other = random_below(&story.random, i + 1);
        order[i] = order[other];
        order[other] = i;
    }
    for (size_t first = 0; first < n; first += BATCH) {
        random_fill(&story.random, values, sizeof(values));
        for (size_t i = 0; i < BATCH; i++) {
            ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                         .key = keys[i],
                                         .key_len = story_key(order[first + i], keys[i]),
                                         .value = values[i],
                                         .value_len = VALUE_BYTES};
        }
        story_tell(&story, type, ops, 1, BATCH);
    }
    entries_take(journal);
}

/* Prepares the query for the next page of a revert. */
static void page_prepare(uint64_t since)
{
    struct history_changes next = {.kind = HISTORY_CHOICE,
                                   .after = since,
                                   .bytes_max = 1 << 20,
                                   .with_erased = true,
                                   .keys_max = BATCH,
                                   .detail = HISTORY_VALUES,
                                   .choice.until = period_end(&keeper.period)};
    if (answer.n > 0) {
        next.from_len = answer.changes[answer.n - 1].key_len + 1;
        memcpy(next.from, answer.changes[answer.n - 1].key, next.from_len - 1);
    }
    history_changes_free(&answer);
    answer = next;
    keeper.period.page_ms = UINT32_MAX;
}

static void page_find(void)
{
    assert_int_equal(history_changes_find(&keeper.period, &answer, period_end(&keeper.period)), 0);
}

TEST_WITH(a_revert_of_keys_in_no_order_reads_one_stretch_of_each_entry, all_open, all_close)
{
    job_run(COMMAND_WRITE, JOB_KEYS);
    const uint64_t since = period_end(&keeper.period);
    job_run(COMMAND_TXN, JOB_KEYS);
    assert_int_equal(volume_series_finish(journal), 0);
    size_t n_keys = 0, n_pages = 0;
    n_reads = read_bytes = 0;
    do {
        page_prepare(since);
        page_find();
        for (size_t i = 0; i < answer.n; i++) {
            assert_int_equal(answer.changes[i].previous->value_len, VALUE_BYTES);
        }
        n_keys += answer.n;
        n_pages++;
    } while (answer.is_cut);
    assert_int_equal(n_keys, JOB_KEYS);
    /* Whole entries would be read once for each of the 20 pages. */
    assert_in_range(read_bytes, 1, 4 * volume_series_bytes(journal));
    /* Each page has 50 keys of each entry. They cost its head, and two pieces. */
    assert_in_range(n_reads, 1, 4 * n_pages * (2 * JOB_KEYS / BATCH));
}

TEST_WITH(a_revert_of_two_keys_reads_nothing_of_the_keys_between_them, all_open, all_close)
{
    struct history_span parts[] = {{"app0/a/3", "app0/a/3", 8, 9}, {"app2/a/5", "app2/a/5", 8, 9}};
    job_run(COMMAND_WRITE, 5 * BATCH);
    const uint64_t since = period_end(&keeper.period);
    job_run(COMMAND_WRITE, 5 * BATCH);
    assert_int_equal(volume_series_finish(journal), 0);
    page_prepare(since);
    answer.parts = parts;
    answer.n_parts = 2;
    read_bytes = 0;
    page_find();
    assert_true(answer.n == 2 && !answer.is_cut);
    assert_memory_equal(answer.changes[1].key, parts[1].from, 8);
    assert_in_range(read_bytes, 1, BATCH * VALUE_BYTES);
}

static void assert_same(const void *a, size_t a_bytes, const void *b, size_t b_bytes)
{
    assert_int_equal(a_bytes, b_bytes);
    assert_true(a_bytes == 0 || memcmp(a, b, a_bytes) == 0);
}

static void assert_same_change(const struct volume_entry_change *a,
                               const struct volume_entry_change *b)
{
    assert_true(a->op.type == b->op.type && a->op.options == b->op.options &&
                a->op.flags == b->op.flags && a->op.expires_ms == b->op.expires_ms &&
                a->op.lease == b->op.lease);
    assert_true(a->number == b->number && a->is_new == b->is_new && a->time_ms == b->time_ms);
    assert_same(a->op.key, a->op.key_len, b->op.key, b->op.key_len);
    assert_same(a->op.value, a->op.value_len, b->op.value, b->op.value_len);
    assert_same(a->author, a->author_len, b->author, b->author_len);
    assert_same(a->note, a->note_len, b->note, b->note_len);
    assert_memory_equal(&a->put, &b->put, sizeof(a->put));
}

TEST_WITH(pieces_tell_what_the_whole_entry_does_and_join_to_the_same_bytes, all_open, all_close)
{
    struct volume_entry_reader whole = {.decompressor = command_decompressor_new()};
    struct command_decompressor *decompressor = command_decompressor_new();
    size_t n_from_pieces = 0;
    story.batch_every = 1;
    for (size_t i = 0; i < 60; i++) {
        story_go_on(&story);
    }
    entries_take(journal);
    keeper_reopen(&keeper);
    for (size_t i = 0; i < journal->writer.rows.n; i++) {
        const struct volume *volume = &journal->writer.volume;
        struct volume_entry_change wanted, change;
        struct tree_row row;
        const void *plain;
        size_t bytes;
        rows_get(&journal->writer.rows, i, &row);
        assert_int_equal(volume_entry_load(&whole, volume, row.position), 0);
        const struct log_entry *entry = &story.entries[whole.index],
                               *outcome = &story.outcomes[whole.index];
        assert_int_equal(
            command_entry_decompress(decompressor, entry->payload, entry->bytes, &plain, &bytes),
            0);
        assert_same(whole.plain, whole.plain_bytes, plain, bytes);
        assert_same(whole.stored_outcome.payload, whole.stored_outcome.bytes, outcome->payload,
                    outcome->bytes);

        journal->reader.volume = 0;
        assert_int_equal(volume_entry_change(&whole, volume, &row, &wanted), 0);
        assert_int_equal(volume_entry_change(&journal->reader, volume, &row, &change), 0);
        assert_same_change(&change, &wanted);
        n_from_pieces += journal->reader.head_bytes != 0;
    }
    assert_in_range(n_from_pieces, 30 * SPLIT_ENTRY_CHANGES_MIN, journal->writer.rows.n - 1);
    volume_entry_reader_close(&whole);
    command_decompressor_free(decompressor);
}

/* Counts the rows of the volume being written that cannot be read. */
static size_t unreadable_count(void)
{
    size_t n = 0;
    for (size_t i = 0; i < journal->writer.rows.n; i++) {
        struct volume_entry_change change;
        struct tree_row row;
        rows_get(&journal->writer.rows, i, &row);
        journal->reader.volume = 0;
        const int error =
            volume_entry_change(&journal->reader, &journal->writer.volume, &row, &change);
        assert_true(error == 0 || error == -EBADMSG);
        n += error != 0;
    }
    return n;
}

static void flip(uint64_t offset)
{
    unsigned char byte;
    assert_int_equal(file_read(journal->writer.volume.fd, &byte, 1, offset), 1);
    byte ^= 4;
    assert_int_equal(file_write(journal->writer.volume.fd, &byte, 1, offset), 0);
}

TEST_WITH(damage_costs_the_changes_of_its_piece_or_of_its_head, all_open, all_close)
{
    entries_take(journal);
    const uint64_t position = journal->writer.volume.entries_end;
    job_run(COMMAND_WRITE, BATCH);
    assert_int_equal(volume_series_sync(journal), 0);
    assert_int_equal(unreadable_count(), 0);
    flip(position + BATCH * VALUE_BYTES / 2);
    assert_in_range(unreadable_count(), 1, BATCH / 10);
    flip(position + LOG_HEADER_BYTES + 16);
    assert_int_equal(unreadable_count(), BATCH);
}

static bool has_split_entry(const void *bytes, size_t n)
{
    return memmem(bytes, n, "TKVS", 4) != NULL;
}

static bool file_has_split_entry(void)
{
    static char bytes[1 << 20];
    assert_int_equal(volume_series_sync(journal), 0);
    const ssize_t n = file_read(journal->writer.volume.fd, bytes, sizeof(bytes), 0);
    assert_in_range(n, BATCH * 20, sizeof(bytes) - 1);
    return has_split_entry(bytes, (size_t)n);
}

TEST_WITH(files_wait_for_the_clusters_version_and_copies_never_have_the_form, all_open, all_close)
{
    static char keys[BATCH][40], value[VALUE_BYTES];
    static struct command_op ops[BATCH];
    for (unsigned i = 0; i < BATCH; i++) {
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = keys[i],
                                     .key_len = story_key(i, keys[i]),
                                     .value = value,
                                     .value_len = sizeof(value),
                                     .flags = i,
                                     .expires_ms = i};
    }
    for (size_t may_split = 0; may_split < 2; may_split++) {
        keeper.may_split = may_split;
        story_tell(&story, COMMAND_WRITE, ops, 1, BATCH);
        entries_take(journal);
        assert_int_equal(file_has_split_entry(), may_split);
    }
    size_t bytes = 0;
    for (struct history_copy copy = {.upto = period_end(&keeper.period)}; !copy.is_last;) {
        assert_int_equal(history_export(&keeper.period, 1, &copy), 0);
        assert_false(copy.n > 0 && has_split_entry(copy.bytes, copy.n));
        bytes += copy.n;
        free(copy.bytes);
    }
    assert_in_range(bytes, story.entries[story.last].bytes * 2, BATCH * VALUE_BYTES);
}
