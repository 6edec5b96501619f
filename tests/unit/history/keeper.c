/* See keeper.h. */
#include "unit/history/keeper.h"

#include "lib/test.h"

#include "history/history.h"
#include "history/versions/replaced.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void files_open(struct keeper *keeper)
{
    assert_int_equal(period_list_open(&keeper->period, &keeper->options), 0);
    assert_int_equal(erasing_open(&keeper->erasing, &keeper->period), 0);
}

void keeper_open(struct keeper *keeper, const struct story *story, const char *name,
                 uint64_t bytes_max)
{
    *keeper = (struct keeper){.story = story,
                              .may_split = true,
                              .options = {.directory = keeper->directory,
                                          .bytes_max = bytes_max,
                                          .age_ms_max = STORY_TIME_MS,
                                          .command_type = STORY_COMMAND_TYPE,
                                          .may_split = &keeper->may_split,
                                          .erasures = &keeper->erasing.waiting,
                                          .n_rearrangements = &keeper->n_rearrangements}};
    snprintf(keeper->directory, sizeof(keeper->directory), "%s/%s", temp_folder, name);
    files_open(keeper);
}

void keeper_close(struct keeper *keeper)
{
    erasing_close(&keeper->erasing);
    erasures_drop(&keeper->erasing.waiting, UINT64_MAX);
    period_list_close(&keeper->period);
}

void keeper_reopen(struct keeper *keeper)
{
    assert_int_equal(volume_series_sync(&keeper->period.journal), 0);
    erasing_close(&keeper->erasing);
    period_list_close(&keeper->period);
    files_open(keeper);
}

/* The next or the last change of the same key. SIZE_MAX: there is none. */
static size_t neighbour(const struct story *story, size_t i, int step)
{
    for (size_t k = i + (size_t)step; k < story->n_changes; k += (size_t)step) {
        if (story->changes[k].key == story->changes[i].key) {
            return k;
        }
    }
    return SIZE_MAX;
}

/* What the engine reports while that entry is applied. */
static void replaced_keep(struct keeper *keeper, uint64_t index)
{
    const struct story *story = keeper->story;
    struct replaced_list list = {0};
    for (size_t i = 0; i < story->n_changes; i++) {
        const size_t k = story->changes[i].time_ms == STORY_TIME_MS + 1000 * index
                             ? neighbour(story, i, -1)
                             : SIZE_MAX;
        if (k == SIZE_MAX || story->changes[k].record->tombstone) {
            continue;
        }
        const struct tiers_record *record = story->changes[k].record;
        if (keeper->saves_lists) {
            assert_true(replaced_add(&list, NULL, index, story->changes[i].record,
                                     story->changes[k].revision, story->changes[k].applied, false));
            continue;
        }
        if (story->changes[k].revision > period_journal_after(&keeper->period)) {
            continue;
        }
        const struct volume_series_change version = {
            .key = tiers_record_key(record),
            .key_len = record->key_len,
            .revision = story->changes[k].revision,
            .until = story->changes[i].revision,
            .entry.op = {.type = COMMAND_OP_PUT,
                         .value = tiers_record_value(record),
                         .value_len = record->value_len}};
        assert_int_equal(period_keep_replaced(&keeper->period, &version), 0);
    }
    if (!replaced_is_empty(&list)) {
        _Atomic uint64_t n_read = 0;
        assert_int_equal(replaced_save(&list, &keeper->period, STORY_TIME_MS, &n_read), 0);
        replaced_clear(&list);
    }
}

void keeper_take(struct keeper *keeper)
{
    struct volume_series *series = &keeper->period.journal;
    const uint64_t index = series->writer.place.index + 1;
    const struct log_entry *outcome = &keeper->story->outcomes[index];
    replaced_keep(keeper, index);
    struct log_entry entry = keeper->story->entries[index];
    void *copy;
    assert_int_equal(journal_dictionaries_prepare(keeper->story->dictionaries, &series->writer,
                                                  NULL, &entry, &copy),
                     0);
    assert_int_equal(volume_series_add(series, index, &entry,
                                       outcome->bytes > 0 ? outcome->payload : NULL,
                                       outcome->bytes),
                     0);
    free(copy);
}

void keeper_follow(struct keeper *keeper)
{
    while (keeper->period.journal.writer.place.index < keeper->story->last) {
        keeper_take(keeper);
    }
    assert_int_equal(period_sync(&keeper->period), 0);
    assert_int_equal(keeper_trim(&keeper->period, STORY_TIME_MS), 0);
}

int keeper_trim(struct period *period, uint64_t now_ms)
{
    uint64_t wanted;
    int result;
    do {
        result = period_list_trim(period, now_ms, UINT64_MAX, STEP_UNLIMITED, &wanted);
    } while (result == STEP_PAUSED);
    return result;
}

int keeper_trim_one(struct period *period, uint64_t now_ms)
{
    uint64_t wanted;
    int result;
    do {
        result = period_trim(period, now_ms, UINT64_MAX, STEP_UNLIMITED, &wanted);
    } while (result == STEP_PAUSED);
    return result;
}

void keeper_skip(struct keeper *keeper)
{
    struct tiers_position position;
    tiers_position_applied(keeper->story->tiers, &position);
    const struct history_place place = {.index = position.index, .revision = position.revision};
    assert_int_equal(period_list_skip(&keeper->period, &place), 0);
}

/* ---- Checks ---- */

bool keeper_has_erased(const struct keeper *keeper, size_t change)
{
    const struct story_change *changes = keeper->story->changes;
    const size_t next = neighbour(keeper->story, change, 1);
    return !changes[change].record->tombstone && next != SIZE_MAX &&
           changes[next].revision <= keeper->erased[changes[change].key];
}

static void assert_value(const struct tiers_record *record, bool deleted, const void *value,
                         size_t value_len)
{
    assert_int_equal(deleted, record->tombstone);
    assert_int_equal(value_len, deleted ? 0 : record->value_len);
    assert_memory_equal(value, tiers_record_value(record), value_len);
}

/* The put that this change has replaced. */
static void former_check(struct keeper *keeper, size_t change, uint64_t oldest)
{
    const struct story *story = keeper->story;
    const size_t former = neighbour(story, change, -1);
    const uint64_t revision = story->changes[change].revision;
    if (former == SIZE_MAX || story->changes[former].revision == revision ||
        story->changes[former].record->tombstone) {
        return;
    }
    const struct tiers_record *record = story->changes[former].record;
    struct history_query query = {.key = tiers_record_key(record),
                                  .key_len = record->key_len,
                                  .before = revision,
                                  .n_max = 1,
                                  .bytes_max = 1};
    assert_int_equal(history_versions_find(&keeper->period, &query), 0);
    const struct history_version *found = query.versions.versions;
    if (keeper_has_erased(keeper, former)) {
        assert_int_equal(query.versions.n, 0);
        assert_true(query.versions.oldest > 1); /* Or the key would count as absent */
    } else if (revision >= oldest || query.versions.n > 0) {
        assert_int_equal(query.versions.n, 1);
        assert_int_equal(found->revision, story->changes[former].revision);
        assert_value(record, found->deleted, found->value, found->value_len);
    }
    history_versions_free(&query.versions);
}

/* The first change after that revision that its command has left. */
static size_t change_after(const struct story *story, unsigned key, uint64_t revision)
{
    size_t found = SIZE_MAX;
    for (size_t i = story->n_changes; i > 0 && story->changes[i - 1].revision > revision; i--) {
        const struct story_change *change = &story->changes[i - 1];
        if (change->key == key &&
            (found == SIZE_MAX || story->changes[found].revision != change->revision)) {
            found = i - 1;
        }
    }
    return found;
}

void keeper_changes_check(struct keeper *keeper, unsigned key, uint64_t after)
{
    static struct history_changes changes;
    const struct story *story = keeper->story;
    const uint64_t end = period_end(&keeper->period);
    for (size_t next = change_after(story, key, after); next != SIZE_MAX;) {
        changes = (struct history_changes){.after = after, .bytes_max = 2000};
        changes.from_len = story_key(key, (char *)changes.from);
        changes.to_len = story_key(key, (char *)changes.to) + 1;
        assert_int_equal(history_changes_find(&keeper->period, &changes, end), 0);
        if (changes.n == 0) {
            assert_true(keeper_has_erased(keeper, next) && changes.upto == after);
            assert_true(changes.oldest > story->changes[next].revision);
            after = story->changes[next].revision;
            next = change_after(story, key, after);
        }
        for (const struct history_change *c = changes.changes; c < changes.changes + changes.n;
             c++) {
            assert_true(next != SIZE_MAX && !keeper_has_erased(keeper, next));
            assert_int_equal(c->revision, story->changes[next].revision);
            assert_value(story->changes[next].record, c->deleted, c->value, c->value_len);
            after = c->revision;
            next = change_after(story, key, after);
        }
        history_changes_free(&changes);
    }
}

void keeper_check(struct keeper *keeper)
{
    const uint64_t oldest = period_oldest(&keeper->period);
    for (size_t i = 0; i < keeper->story->n_changes; i++) {
        former_check(keeper, i, oldest);
    }
    for (unsigned key = 0; key < STORY_KEYS; key += 3) {
        keeper_changes_check(keeper, key, oldest - 1);
    }
}
