/* Erasures beside a model: what the history answers meanwhile, and what its files hold afterwards. */
#include "lib/test.h"

#include "base/file.h"
#include "base/key.h"
#include "history/copy/copy_format.h"
#include "history/upkeep/repair.h"
#include "unit/history/keeper.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Shorter random values may occur by chance. */
#define VALUE_BYTES_MIN 40

static struct story story;
static struct keeper keeper;
static uint64_t serial;

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    story.batch_every = 12;
    story.dictionary_every = 40;
    serial = 0;
    return result;
}

static int all_close(void **state)
{
    file_faults_set(NULL);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void go_on(unsigned n_entries)
{
    for (unsigned i = 0; i < n_entries; i++) {
        story_go_on(&story);
        keeper_follow(&keeper);
    }
}

/* An empty `to`: there is no end. */
static void erase(const char *from, const char *to)
{
    const struct history_span keys = {from, to, strlen(from), strlen(to)};
    erasures_add(&keeper.erasing.waiting, ++serial, period_end(&keeper.period), story.last, &keys);
    for (unsigned key = 0; key < STORY_KEYS; key++) {
        char text[40];
        story_key(key, text);
        if (strcmp(text, from) >= 0 && (*to == '\0' || strcmp(text, to) < 0)) {
            keeper.erased[key] = period_end(&keeper.period);
        }
    }
}

/* An entry at a time. Writes go on during the first steps. */
static void finish(unsigned n_busy)
{
    for (unsigned n = 0; erasing_is_due(&keeper.erasing, &keeper.period); n++) {
        assert_true(n < 100000);
        assert_int_equal(erasing_step(&keeper.erasing, &keeper.period, 0), 0);
        go_on(n % 8 == 0 && n / 8 < n_busy);
    }
    assert_int_equal(keeper.erasing.done, serial);
}

/* ---- Searching the files ---- */

/* Decompressed, whether or not a directory names the entry. */
static size_t volume_count(struct volume_series *series, size_t i)
{
    const struct volume *volume = volume_series_at(series, i);
    struct volume_entry_reader *reader = &series->reader;
    static const struct tiers_record *erased[STORY_CHANGES_MAX];
    size_t n_erased = 0, n = 0;
    for (size_t k = 0; k < story.n_changes; k++) {
        if (story.changes[k].record->value_len >= VALUE_BYTES_MIN &&
            keeper_has_erased(&keeper, k)) {
            erased[n_erased++] = story.changes[k].record;
        }
    }
    assert_int_equal(volume_series_file_open(series, i), 0);
    for (uint64_t position = VOLUME_FIRST; position < volume->entries_end; position = reader->end) {
        assert_int_equal(volume_entry_load(reader, volume, position), 0);
        assert_int_equal(volume_entry_unpack(reader), 0);
        struct command_entry_view entry = reader->entry;
        for (size_t c = 0; c < reader->entry.count; c++) {
            struct command_view command;
            command_entry_view_next(&entry, &command);
            for (size_t o = 0; o < command.n_ops; o++) {
                struct command_op op;
                command_view_next(&command, &op);
                for (size_t k = 0; k < n_erased && op.value_len >= VALUE_BYTES_MIN; k++) {
                    n += op.value_len == erased[k]->value_len &&
                         key_compare(op.value, op.value_len, tiers_record_value(erased[k]),
                                     op.value_len) == 0;
                }
            }
        }
    }
    return n;
}

static size_t erased_count(void)
{
    size_t n = 0;
    for (struct period *period = &keeper.period; period != NULL; period = period->older) {
        for (enum history_part part = 0; part < HISTORY_PARTS; part++) {
            struct volume_series *series = period_part(period, part);
            for (size_t i = 0; series != NULL && i <= series->n_volumes; i++) {
                n += volume_count(series, i);
            }
        }
    }
    return n;
}

static bool newest_has(const char *text)
{
    static char bytes[1 << 20];
    assert_int_equal(volume_series_sync(&keeper.period.journal), 0);
    const ssize_t n = file_read(keeper.period.journal.writer.volume.fd, bytes, sizeof(bytes), 0);
    assert_in_range(n, VOLUME_FIRST, sizeof(bytes) - 1);
    return memmem(bytes, (size_t)n, text, strlen(text)) != NULL;
}

/* ---- The tests ---- */

TEST_WITH(erased_versions_are_hidden_at_once_and_leave_all_files, all_open, all_close)
{
    keeper_open(&keeper, &story, "history", 512 << 10);
    go_on(200);
    assert_true(version_store_bytes(&keeper.period.replaced) > 0 &&
                quiet_bytes(&keeper.period.quiet) > 0);
    erase("app0/", "app1/b");
    keeper_check(&keeper);
    assert_true(erased_count() > 0);
    finish(30);
    keeper_reopen(&keeper);
    assert_int_equal(keeper.erasing.done, 1);
    assert_int_equal(erased_count(), 0);
    keeper_check(&keeper);
}

TEST_WITH(an_erasure_reaches_the_closed_periods_and_begins_again_after_a_start, all_open, all_close)
{
    keeper_open(&keeper, &story, "history", 64 << 20);
    go_on(30);
    story_go_on(&story);
    keeper_skip(&keeper);
    go_on(3);
    erase("app1/", "");
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(erasing_step(&keeper.erasing, &keeper.period, 0), 0);
    }
    keeper_reopen(&keeper);
    go_on(2);
    erase("", "app0/b");
    finish(5);
    assert_int_equal(erased_count(), 0);
    go_on(20);
    keeper_check(&keeper);
}

TEST_WITH(a_transaction_that_has_failed_loses_its_value_too, all_open, all_close)
{
    static const char secret[] = "what no version has ever had";
    char key[40];
    const size_t key_len = story_key(1, key);
    const struct command_op ops[] = {{.type = COMMAND_OP_GUARD,
                                      .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_EQUAL),
                                      .key = key,
                                      .key_len = key_len,
                                      .flags = 1000},
                                     {.type = COMMAND_OP_PUT,
                                      .key = key,
                                      .key_len = key_len,
                                      .value = secret,
                                      .value_len = sizeof(secret)}};
    keeper_open(&keeper, &story, "history", 64 << 20);
    go_on(5);
    story_tell(&story, COMMAND_TXN, ops, 1, 2);
    keeper_follow(&keeper);
    assert_true(newest_has(secret));
    erase("", "");
    finish(0);
    assert_false(newest_has(secret));
}

TEST_WITH(erasures_that_were_missed_take_all_keys_and_oldest_says_so, all_open, all_close)
{
    keeper_open(&keeper, &story, "history", 64 << 20);
    go_on(20);
    serial = 5;
    erase("none", "nonf");
    for (unsigned key = 0; key < STORY_KEYS; key++) {
        keeper.erased[key] = period_end(&keeper.period);
    }
    finish(0);
    assert_int_equal(erased_count(), 0);
    assert_int_equal(period_oldest(&keeper.period), period_end(&keeper.period) + 1);
    go_on(10);
    keeper_check(&keeper);
}

/* The source never gets to its erasure. A later one waits for the end of the copy, and covers it. */
TEST_WITH(a_copy_beside_erasures_holds_no_erased_value, all_open, all_close)
{
    static struct keeper source;
    const struct history_span first = {"app0/", "app1/", 5, 5};
    struct history_import import = {0};
    keeper_open(&source, &story, "source", 512 << 10);
    for (unsigned i = 0; i < 120; i++) {
        story_go_on(&story);
        keeper_follow(&source);
    }
    keeper_open(&keeper, &story, "history", 64 << 20);
    keeper_skip(&keeper);
    erasures_add(&source.erasing.waiting, 1, period_end(&source.period), story.last, &first);
    erase(first.from, first.to);
    finish(0);
    keeper.erasing.is_held = true;
    struct history_copy copy = {.upto = period_end(&keeper.period), .bytes_max = 20000};
    for (uint64_t n = 0, closed; !copy.is_last; n++) {
        assert_true(n < 10000);
        assert_int_equal(history_export(&source.period, 1, &copy), 0);
        assert_int_equal(history_import_take(&import, &keeper.options,
                                             &keeper.period.journal.writer.place, copy.bytes,
                                             copy.n, &closed),
                         0);
        assert_int_equal(closed != 0 ? period_list_adopt(&keeper.period, closed) : 0, 0);
        free(copy.bytes);
    }
    keeper_close(&source);
    assert_int_equal(erased_count(), 0);
    erase("app1/", "app1/b");
    assert_false(erasing_is_due(&keeper.erasing, &keeper.period));
    keeper.erasing.is_held = false;
    finish(0);
    assert_int_equal(erased_count(), 0);
    keeper_check(&keeper);
}

TEST_WITH(sorted_erasures_cover_the_same_keys, all_open, all_close)
{
    struct erasures plain = {0}, moved = {0};
    keeper_open(&keeper, &story, "history", 64 << 20);
    for (uint64_t i = 1; i <= 60; i++) {
        const unsigned char from = (unsigned char)random_below(&story.random, 240);
        const unsigned char to = (unsigned char)(from + 1 + random_below(&story.random, 15));
        const struct history_span keys = {&from, &to, 1, i != 50};
        erasures_add(&plain, i, i, i, &keys);
        erasures_add(&moved, i, i, i, &keys);
        erasures_move(&moved, &keeper.erasing.waiting);
        for (unsigned char key = 0; key < 255; key++) {
            assert_int_equal(erasures_revision(&keeper.erasing.waiting, &key, 1),
                             erasures_revision(&plain, &key, 1));
        }
    }
    erasures_drop(&plain, UINT64_MAX);
}

static int draft_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_OPEN && strcmp(op->name, VOLUME_REWRITE_DRAFT) == 0 ? ENOSPC : 0;
}

TEST_WITH(a_full_disk_delays_the_erasure_and_costs_no_other_version, all_open, all_close)
{
    static const struct file_faults faults = {.before = draft_refuse};
    keeper_open(&keeper, &story, "history", 512 << 10);
    go_on(60);
    erase("app0/", "app1/");
    const uint64_t oldest = period_oldest(&keeper.period);
    file_faults_set(&faults);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(erasing_step(&keeper.erasing, &keeper.period, UINT64_MAX),
                         ERASING_NO_ROOM);
    }
    keeper_check(&keeper);
    file_faults_set(NULL);
    finish(0);
    assert_int_equal(period_oldest(&keeper.period), oldest);
    assert_int_equal(erased_count(), 0);
    go_on(10);
    keeper_check(&keeper);
}

/* ---- Files that were away ---- */

static const struct history_span missed[] = {{"app0/", "app0/b", 5, 6}, {"app1/", "app1/b", 5, 6}};
static uint64_t missed_revision;
static struct inventory inventory;

static void move(const char *from, const char *to)
{
    assert_int_equal(file_rename(keeper.period.journal.folder, from, to), 0);
}

static int later_refuse(void *n_left, const struct file_op *op)
{
    return (op->kind == FILE_RENAME || op->kind == FILE_UNLINK) && (*(int *)n_left)-- <= 0 ? EIO
                                                                                           : 0;
}

static int files_open(void)
{
    erasing_close(&keeper.erasing);
    erasures_drop(&keeper.erasing.waiting, UINT64_MAX);
    keeper.erasing = (struct erasing){0};
    period_list_close(&keeper.period);
    return history_repair_open(&(struct history_repair){0}, &keeper.period, &keeper.options);
}

/* As a new process, to which the state tells its erasures. */
static void start(void)
{
    assert_int_equal(files_open(), 0);
    assert_int_equal(erasing_open(&keeper.erasing, &keeper.period), 0);
    assert_int_equal(inventory_store(&inventory, &keeper.period), 0);
    for (uint64_t i = 0; i < serial; i++) {
        erasures_add(&keeper.erasing.waiting, i + 1, missed_revision, 0, &missed[i]);
    }
    erasures_drop(&keeper.erasing.waiting, keeper.erasing.done);
}

static void all_put(void)
{
    char keys[STORY_KEYS][40], values[STORY_KEYS][VALUE_BYTES_MIN] = {0};
    struct command_op ops[STORY_KEYS];
    for (unsigned i = 0; i < STORY_KEYS; i++) {
        snprintf(values[i], sizeof(values[i]), "%zu", story.n_changes + i);
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = keys[i],
                                     .key_len = story_key(i, keys[i]),
                                     .value = values[i],
                                     .value_len = sizeof(values[i])};
    }
    story_tell(&story, COMMAND_WRITE, ops, STORY_KEYS, 1);
    keeper_follow(&keeper);
}

/* A closed period, and the volumes 2 to 5. */
static void volumes_fill(void)
{
    keeper_open(&keeper, &story, "history", 64 << 20);
    all_put();
    keeper_skip(&keeper);
    for (unsigned i = 0; i < 3; i++) {
        all_put();
        assert_int_equal(volume_series_finish(&keeper.period.journal), 0);
    }
    missed_revision = period_end(&keeper.period);
    keeper.options.inventory = &inventory;
    start();
}

static void erase_without(const char *name, const char *away)
{
    move(name, away);
    start();
    erase(missed[serial].from, missed[serial].to);
    finish(0);
}

/* Each put of the other keys is there, and none that is erased. */
static void puts_check(void)
{
    for (size_t i = 0; i < story.n_changes; i++) {
        const struct story_change *change = &story.changes[i];
        struct history_query query = {.key = tiers_record_key(change->record),
                                      .key_len = change->record->key_len,
                                      .before = change->revision + 1,
                                      .n_max = 1,
                                      .bytes_max = 1};
        if (keeper.erased[change->key] == 0) {
            assert_int_equal(history_versions_find(&keeper.period, &query), 0);
            assert_int_equal(query.versions.n, 1);
            assert_int_equal(query.versions.versions->revision, change->revision);
            history_versions_free(&query.versions);
        }
    }
    keeper_check(&keeper);
}

TEST_WITH(files_that_return_lose_only_what_was_erased_meanwhile, all_open, all_close)
{
    static int n_left;
    static const struct file_faults faults = {.before = later_refuse, .context = &n_left};
    volumes_fill();
    erase_without("0000000000000001.era", "era");
    erase_without("0000000000000003.history", "volume");
    move("era", "0000000000000001.era");
    move("volume", "0000000000000003.history");
    file_faults_set(&faults); /* Each start gets further than the last one */
    n_left = 0;
    for (int n = 1; files_open() != 0; n_left = n++) {
        assert_true(n < 100);
    }
    file_faults_set(NULL);
    start();
    puts_check();
    assert_true(erased_count() > 0);
    finish(0);
    assert_int_equal(erased_count(), 0);
    start();
    assert_false(erasing_is_due(&keeper.erasing, &keeper.period));
    puts_check();
}

TEST_WITH(a_running_history_takes_back_no_value_whose_erasure_it_has_forgotten, all_open, all_close)
{
    volumes_fill();
    erase_without("0000000000000001.era", "era");
    move("era", "0000000000000001.era");
    keeper_reopen(&keeper);
    assert_int_equal(keeper.erasing.done, serial);
    assert_int_equal(erased_count(), 0);
    erase_without("0000000000000003.history", "volume");
    move("volume", "0000000000000003.history");
    keeper_skip(&keeper);
    assert_int_equal(erased_count(), 0);
}
