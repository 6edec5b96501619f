/* Damage in a history, beside a model: it is found, repaired from another history, or costs little. */
#include "lib/test.h"

#include "base/file.h"
#include "history/copy/copy_format.h"
#include "history/upkeep/repair.h"
#include "history/upkeep/scrub.h"
#include "unit/history/keeper.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VOLUME_ENTRIES 15

static struct story story;
static struct keeper own, other;
static struct history_repair repair;

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    story.batch_every = 12;
    story.dictionary_every = 40;
    repair = (struct history_repair){0};
    return result;
}

static int all_close(void **state)
{
    file_faults_set(NULL);
    keeper_close(&own);
    keeper_close(&other);
    story_close(&story);
    return temp_folder_tear_down(state);
}

/* The volumes of the two end at different entries. */
static void begin(uint64_t bytes_max, unsigned n_entries)
{
    keeper_open(&own, &story, "own", bytes_max);
    keeper_open(&other, &story, "other", 64 << 20);
    for (unsigned i = 1; i <= n_entries; i++) {
        story_go_on(&story);
        keeper_follow(&own);
        keeper_follow(&other);
        assert_int_equal(i % VOLUME_ENTRIES == 0 ? volume_series_finish(&own.period.journal) : 0,
                         0);
        assert_int_equal(i % 23 == 0 ? volume_series_finish(&other.period.journal) : 0, 0);
    }
}

static void flip(struct volume_series *series, size_t i, uint64_t offset)
{
    char name[32];
    unsigned char byte;
    snprintf(name, sizeof(name), VOLUME_NAME,
             (unsigned long long)volume_series_at(series, i)->number);
    const int fd = file_open(series->folder, name, O_RDWR, 0);
    assert_int_equal(file_read(fd, &byte, 1, offset), 1);
    byte ^= 4;
    assert_int_equal(file_write(fd, &byte, 1, offset), 0);
    close(fd);
    series->reader.volume = 0;
}

/* Damages the entry that has the volume's last change. */
static void last_change_flip(struct volume_series *series, size_t i)
{
    struct row_list found = {0};
    assert_int_equal(volume_series_file_open(series, i), 0);
    assert_int_equal(row_list_collect(&found, &series->volumes[i],
                                      &(struct history_span){.from = ""}, 0, UINT64_MAX, SIZE_MAX),
                     0);
    row_list_sort(&found);
    flip(series, i, found.rows[found.n - 1].row.position + 8);
    row_list_free(&found);
}

/* One pass. Returns the number of damaged volumes. */
static uint64_t scrub_all(void)
{
    struct scrub scrub = {.interval_ms = 1};
    assert_true(scrub_step(&scrub, &own.period, 0));
    for (unsigned n = 0; scrub.pass_bytes != 0; n++) {
        assert_true(n < 10000);
        (void)scrub_step(&scrub, &own.period, 0);
    }
    assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
    return repair.n_volumes;
}

static void patches_fetch(struct keeper *source)
{
    struct patches *patches = &own.erasing.patches;
    for (size_t i = 0; source != NULL && i < patches->holes.n; i++) {
        const struct history_hole *hole = &patches->holes.holes[i];
        struct history_copy copy = {.upto = hole->upto,
                                    .cursor = {HISTORY_CURSOR_PATCHES, hole->after}};
        for (unsigned n = 0; !copy.is_last; n++) {
            assert_true(n < 10000);
            assert_int_equal(history_export(&source->period, 1, &copy), 0);
            assert_int_equal(patches_take(patches, &own.period.journal, copy.bytes, copy.n), 0);
            free(copy.bytes);
        }
    }
    patches_end(patches);
}

/* `source` NULL: no member answers. */
static void mend(struct keeper *source)
{
    for (unsigned n = 0; erasing_is_due(&own.erasing, &own.period); n++) {
        assert_true(n < 100000);
        assert_int_equal(erasing_step(&own.erasing, &own.period, 0), 0);
        if (own.erasing.patches.state == PATCHES_WANTED) {
            patches_fetch(source);
        }
    }
    assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
}

/* Returns how many changes cannot be read. The others are right. */
static size_t unreadable_count(struct keeper *keeper)
{
    size_t n = 0;
    for (size_t i = 0; i < story.n_changes; i++) {
        const struct story_change *change = &story.changes[i];
        struct history_query query = {.key = tiers_record_key(change->record),
                                      .key_len = change->record->key_len,
                                      .before = change->revision + 1,
                                      .n_max = 1,
                                      .bytes_max = 1};
        const int error = history_versions_find(&keeper->period, &query);
        n += query.versions.n == 0;
        if (query.versions.n > 0) {
            assert_int_equal(query.versions.versions->revision, change->revision);
        } else {
            assert_true(error == -EBADMSG || query.versions.oldest > change->revision);
        }
        history_versions_free(&query.versions);
    }
    return n;
}

TEST_WITH(damage_anywhere_is_found_and_repaired_from_a_member, all_open, all_close)
{
    struct volume_series *series = &own.period.journal;
    begin(64 << 20, 4 * VOLUME_ENTRIES);
    assert_int_equal(scrub_all(), 0);
    for (unsigned round = 0; round < 4; round++) {
        for (size_t i = 0; i < series->n_volumes; i++) {
            for (unsigned k = 0; k < 3; k++) {
                flip(series, i, 64 + random_below(&story.random, series->volumes[i].bytes - 64));
            }
            flip(series, i, series->volumes[i].bytes - 1 - round);
        }
        assert_int_equal(scrub_all(), series->n_volumes);
        mend(&other);
        assert_int_equal(scrub_all(), 0);
    }
    assert_int_equal(repair.damages_total, 4 * series->n_volumes);
    keeper_reopen(&own);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

/* Damages the next entry of the first volume that holds a dictionary, from `position` on. Returns its end. */
static uint64_t carrier_flip(uint64_t position)
{
    struct volume_series *series = &own.period.journal;
    struct packed_entry_dictionary_places needed[PACKED_ENTRY_DICTIONARIES_MAX];
    assert_int_equal(volume_series_file_open(series, 0), 0);
    for (;; position = series->reader.end) {
        assert_int_equal(volume_entry_load(&series->reader, series->volumes, position), 0);
        if (packed_entry_needs(&series->reader.stored, needed) > 0) {
            assert_int_equal(needed->positions[0], position);
            flip(series, 0, position + 8);
            return series->reader.end;
        }
    }
}

TEST_WITH(a_dictionary_outlasts_one_damaged_carrier_and_a_member_replaces_both, all_open, all_close)
{
    begin(64 << 20, VOLUME_ENTRIES);
    const uint64_t next = carrier_flip(VOLUME_FIRST);
    keeper_reopen(&own);
    const size_t n_lost = unreadable_count(&own);
    assert_in_range(n_lost, 1, story.n_changes / 2);
    carrier_flip(next);
    keeper_reopen(&own);
    assert_true(unreadable_count(&own) > n_lost);
    assert_int_equal(scrub_all(), 1);
    mend(&other);
    assert_int_equal(scrub_all(), 0);
    keeper_reopen(&own);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

TEST_WITH(a_member_with_a_damaged_directory_still_gives_patches, all_open, all_close)
{
    begin(64 << 20, 2 * VOLUME_ENTRIES);
    last_change_flip(&own.period.journal, 0);
    flip(&other.period.journal, 0, other.period.journal.volumes[0].tree.root * BLOCK_BYTES);
    assert_int_equal(scrub_all(), 1);
    mend(&other);
    assert_int_equal(scrub_all(), 0);
    keeper_check(&own);
}

TEST_WITH(a_damaged_last_block_costs_nothing_without_a_member, all_open, all_close)
{
    begin(64 << 20, 3 * VOLUME_ENTRIES);
    flip(&own.period.journal, 1, own.period.journal.volumes[1].bytes - 1);
    keeper_reopen(&own);
    mend(NULL);
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

TEST_WITH(a_reader_has_its_damage_looked_at_without_a_pass, all_open, all_close)
{
    struct scrub scrub = {0};
    begin(64 << 20, 2 * VOLUME_ENTRIES);
    last_change_flip(&own.period.journal, 1);
    assert_true(unreadable_count(&own) > 0);
    assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
    for (unsigned n = 0; repair.has_doubt; n++) {
        assert_true(n < 100);
        (void)scrub_step(&scrub, &own.period, 0);
        assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
    }
    assert_int_equal(repair.n_volumes, 1);
}

static void copy_to_other(void)
{
    struct history_import import = {0};
    struct history_copy copy = {.upto = period_end(&own.period), .bytes_max = 5000};
    keeper_close(&other);
    keeper_open(&other, &story, "new", 64 << 20);
    keeper_skip(&other);
    for (uint64_t n = 0, closed; !copy.is_last; n++) {
        assert_true(n < 10000);
        assert_int_equal(history_export(&own.period, 1, &copy), 0);
        assert_int_equal(history_import_take(&import, &other.options,
                                             &other.period.journal.writer.place, copy.bytes, copy.n,
                                             &closed),
                         0);
        assert_int_equal(closed != 0 ? period_list_adopt(&other.period, closed) : 0, 0);
        free(copy.bytes);
    }
}

TEST_WITH(a_lost_entry_costs_no_other_and_holds_up_no_erasure, all_open, all_close)
{
    const struct history_span keys = {"none", "nonf", 4, 4};
    begin(64 << 20, 3 * VOLUME_ENTRIES);
    last_change_flip(&own.period.journal, 1);
    const size_t n_lost = unreadable_count(&own);
    assert_in_range(n_lost, 1, story.n_changes / 2);
    erasures_add(&own.erasing.waiting, 1, period_end(&own.period), story.last, &keys);
    mend(NULL);
    assert_int_equal(own.erasing.done, 1);
    assert_int_equal(repair.n_volumes, 1);
    assert_int_equal(period_oldest(&own.period), own.period.journal.volumes[1].last_revision + 1);
    assert_int_equal(unreadable_count(&own), n_lost);

    assert_int_equal(history_repair_survey(&repair, &own.period, repair.retry_at_ms), 0);
    mend(&other);
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

TEST_WITH(a_copy_goes_around_a_lost_entry, all_open, all_close)
{
    begin(64 << 20, 3 * VOLUME_ENTRIES);
    last_change_flip(&own.period.journal, 1);
    assert_int_equal(scrub_all(), 1);
    mend(NULL);
    copy_to_other();
    assert_non_null(other.period.older->older);
    assert_true(period_oldest(&other.period) >= period_oldest(&own.period));
    assert_in_range(unreadable_count(&other), 1, unreadable_count(&own));
}

TEST_WITH(a_version_store_goes_without_its_damage_and_wants_a_copy, all_open, all_close)
{
    begin(512 << 10, 200);
    assert_true(own.period.replaced.series.n_volumes > 0);
    flip(&own.period.replaced.series, 0, VOLUME_FIRST + 8);
    assert_int_equal(scrub_all(), 1);
    mend(NULL);
    assert_true(repair.wants_copy && repair.n_losses == 1 && repair.damages_total == 1);
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(period_oldest(&own.period), period_end(&own.period) + 1);
    keeper_check(&own);
}

static void reopen_and_survey(void)
{
    erasing_close(&own.erasing);
    period_list_close(&own.period);
    assert_int_equal(period_list_open(&own.period, &own.options), 0);
    assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
}

TEST_WITH(a_start_tells_damage_in_the_newest_volume, all_open, all_close)
{
    begin(64 << 20, VOLUME_ENTRIES - 1);
    keeper_reopen(&own);
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(repair.damages_total, 0);
    flip(&own.period.journal, 0, VOLUME_FIRST + 8);
    reopen_and_survey();
    assert_true(repair.has_cut && repair.damages_total == 1);
}

TEST_WITH(the_log_names_the_check_that_has_found_each_damage, all_open, all_close)
{
    char text[4096] = "";
    begin(64 << 20, 2 * VOLUME_ENTRIES);
    flip(&own.period.journal, 0, own.period.journal.volumes[0].bytes - 100);
    keeper_reopen(&own);
    flip(&own.period.journal, 1, VOLUME_FIRST + 8);

    FILE *lines = tmpfile();
    const int real_stderr = dup(STDERR_FILENO);
    assert_non_null(lines);
    assert_int_equal(dup2(fileno(lines), STDERR_FILENO), STDERR_FILENO);
    const uint64_t n_damaged = scrub_all();
    assert_int_equal(dup2(real_stderr, STDERR_FILENO), STDERR_FILENO);
    close(real_stderr);
    assert_true(file_read(fileno(lines), text, sizeof(text) - 1, 0) > 0);
    fclose(lines);

    assert_int_equal(n_damaged, 2);
    assert_non_null(strstr(text, " found_at=journal/block.c:"));
    assert_non_null(strstr(text, " found_at=upkeep/scrub.c:"));
}

TEST_WITH(a_replaced_value_that_was_lost_costs_that_version_only, all_open, all_close)
{
    struct volume_series_change version = {
        .key = "k",
        .key_len = 1,
        .revision = 1,
        .is_lost = true,
        .entry.op = {.type = COMMAND_OP_PUT, .expires_ms = COMMAND_ERASED}};
    begin(64 << 20, VOLUME_ENTRIES);
    version.until = period_end(&own.period);
    assert_int_equal(period_keep_replaced(&own.period, &version), 0);
    assert_int_equal(period_sync(&own.period), 0);
    struct history_query query = {.key = "k", .key_len = 1, .before = version.until, .n_max = 1};
    assert_int_equal(history_versions_find(&own.period, &query), 0);
    assert_true(query.versions.n == 0 && query.versions.oldest > query.before);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

static int reads_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_READ ? EIO : 0;
}

/* Whether the rewrites pause because of read errors. No member answers. */
static bool rewrites_pause(void)
{
    int result = 0;
    while (result == 0 && erasing_is_due(&own.erasing, &own.period)) {
        result = erasing_step(&own.erasing, &own.period, 0);
        if (own.erasing.patches.state == PATCHES_WANTED) {
            patches_fetch(NULL);
        }
    }
    assert_true(result == 0 || result == ERASING_UNREAD);
    return result == ERASING_UNREAD;
}

TEST_WITH(read_errors_that_pass_cost_nothing, all_open, all_close)
{
    static const struct file_faults faults = {.before = reads_refuse};
    const struct history_span keys = {"none", "nonf", 4, 4};
    begin(512 << 10, 200);
    const uint64_t oldest = period_oldest(&own.period);
    assert_true(own.period.delete_summary_bytes > 0);
    for (unsigned erases = 0; erases <= 1; erases++) {
        if (erases) {
            erasures_add(&own.erasing.waiting, 1, period_end(&own.period), story.last, &keys);
        }
        file_faults_set(&faults);
        assert_true(scrub_all() > 0);
        assert_int_equal(history_repair_files_check(&repair, &own.period), 0);
        assert_true(rewrites_pause());
        file_faults_set(NULL);
        mend(NULL);
        assert_int_equal(history_repair_survey(&repair, &own.period, repair.retry_at_ms), 0);
        mend(NULL);
        assert_int_equal(scrub_all(), 0);
        assert_int_equal(own.erasing.done, erases);
        assert_false(repair.wants_copy);
        assert_int_equal(period_oldest(&own.period), oldest);
    }
    keeper_check(&own);
}

static int first_entry_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_READ && op->offset == VOLUME_FIRST ? EIO : 0;
}

TEST_WITH(a_version_store_goes_without_a_sector_that_stays_bad, all_open, all_close)
{
    static const struct file_faults faults = {.before = first_entry_refuse};
    begin(512 << 10, 200);
    struct volume *volume = &own.period.replaced.series.volumes[0];
    volume->rewrite = VOLUME_QUEUED;
    file_faults_set(&faults);
    for (unsigned i = 0; i < READ_FAILURES_LASTING_TRIES; i++) {
        assert_true(rewrites_pause());
    }
    volume->failures.first_ms -= READ_FAILURES_LASTING_MS;
    assert_false(rewrites_pause());
    file_faults_set(NULL);
    assert_int_equal(scrub_all(), 0);
    assert_true(repair.wants_copy);
}
