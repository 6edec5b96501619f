/* Large commands: the work for a change does not grow with them. */
#include "history/step.h"
#include "history/upkeep/retire.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "history/history.h"
#include "history/period.h"
#include "unit/history/story.h"

#include <stdio.h>
#include <string.h>

#define KEYS 1000
/* An operation and a change are each looked at a few times. */
#define STEPS_MAX 16

static struct story story;
static struct period period;
static char keys[KEYS][40];
static struct command_op ops[KEYS];

static void begin(void)
{
    static char directory[TEMP_FOLDER_PATH_BYTES + 16];
    snprintf(directory, sizeof(directory), "%s/history", temp_folder);
    const struct volume_series_options options = {.directory = directory,
                                                  .bytes_max = 64 << 20,
                                                  .age_ms_max = UINT64_MAX,
                                                  .command_type = STORY_COMMAND_TYPE};
    story_open(&story, false, false);
    story_go_on(&story);
    assert_int_equal(period_open(&period, &options), 0);
    for (unsigned key = 0; key < KEYS; key++) {
        story_key(key, keys[key]);
    }
}

static void end(void)
{
    period_close(&period);
    story_close(&story);
}

static struct command_op op_of(enum command_op_type type, size_t key)
{
    return (struct command_op){.type = type,
                               .key = keys[key],
                               .key_len = strlen(keys[key]),
                               .value = keys[key],
                               .value_len = type == COMMAND_OP_PUT ? 1 + key % 5 : 0};
}

/* An entry of n commands with `each` of `ops`. */
static void entry_add(enum command_type type, size_t n, size_t each)
{
    story_tell(&story, type, ops, n, each);
    for (uint64_t i = period.journal.writer.place.index + 1; i <= story.last; i++) {
        assert_int_equal(volume_series_add(&period.journal, i, &story.entries[i],
                                           story.outcomes[i].payload, story.outcomes[i].bytes),
                         0);
    }
}

static void all_change(enum command_type type, enum command_op_type op, size_t n)
{
    for (size_t key = 0; key < KEYS; key++) {
        ops[key] = op_of(op, key);
    }
    entry_add(type, n, KEYS / n);
}

static void transaction_add(void)
{
    for (size_t i = 0; i < KEYS; i++) {
        const size_t key = random_below(&story.random, KEYS);
        ops[i] = op_of(i % 3 == 0 ? COMMAND_OP_DELETE : COMMAND_OP_PUT, key);
        if (i % 50 == 0) { /* Up to a key that is a little later */
            ops[i].type = COMMAND_OP_DELETE_RANGE;
            ops[i].value = keys[key + 18 < KEYS ? key + 18 : key];
            ops[i].value_len = strlen(ops[i].value);
        }
    }
    entry_add(COMMAND_TXN, 1, KEYS);
}

static void changes_of_all_kinds_add(void)
{
    all_change(COMMAND_WRITE, COMMAND_OP_PUT, 1);
    all_change(COMMAND_TXN, COMMAND_OP_PUT, 1);
    all_change(COMMAND_WRITE, COMMAND_OP_DELETE, 1);
    all_change(COMMAND_WRITE, COMMAND_OP_PUT, KEYS);
    all_change(COMMAND_TXN, COMMAND_OP_PUT, KEYS);
    transaction_add();
}

IN_FOLDER(a_watcher_and_a_retirement_go_through_each_entry_a_few_times)
{
    struct history_changes found = {.bytes_max = SIZE_MAX};
    begin();
    changes_of_all_kinds_add();
    assert_int_equal(history_changes_find(&period, &found, UINT64_MAX), 0);
    assert_true(found.n > 5 * KEYS);
    assert_in_range(period.journal.reader.n_steps, 0, STEPS_MAX * found.n);

    period.journal.reader.n_steps = 0;
    assert_int_equal(volume_series_finish(&period.journal), 0);
    assert_int_equal(retire_begin(&period, &(struct retire_plan){.n_volumes = 1}), 0);
    while (period.retirement != NULL) {
        assert_int_equal(retire_step(&period, STEP_UNLIMITED), 0);
    }
    assert_in_range(period.journal.reader.n_steps, 4 * KEYS, STEPS_MAX * found.n);
    history_changes_free(&found);
    end();
}

IN_FOLDER(the_versions_before_a_command_are_read_entry_by_entry)
{
    begin();
    for (size_t half = 0; half < 2; half++) {
        for (size_t i = 0; i < KEYS / 2; i++) {
            ops[i] = op_of(COMMAND_OP_PUT, 2 * i + half);
        }
        entry_add(COMMAND_WRITE, 1, KEYS / 2);
    }
    struct history_changes found = {.after = period.journal.writer.place.revision,
                                    .bytes_max = SIZE_MAX,
                                    .with_previous = true};
    all_change(COMMAND_WRITE, COMMAND_OP_DELETE, 1);
    assert_int_equal(history_changes_find(&period, &found, UINT64_MAX), 0);
    assert_int_equal(found.n, KEYS);
    for (size_t key = 0; key < KEYS; key++) {
        assert_int_equal(found.changes[key].previous->revision, found.after - 1 + key % 2);
    }
    assert_int_equal(period.journal.reader.n_loads, 3);
    history_changes_free(&found);
    end();
}

IN_FOLDER(the_table_of_a_command_tells_what_a_search_of_it_does)
{
    struct volume_entry_reader alone = {.decompressor = command_decompressor_new()};
    const struct writer *writer = &period.journal.writer;
    begin();
    changes_of_all_kinds_add();
    for (size_t i = 0; i < writer->rows.n; i++) {
        struct tree_row row;
        struct volume_entry_change wanted, change;
        rows_get(&writer->rows, i, &row);
        alone.n_asks = 0;
        assert_int_equal(volume_entry_change(&alone, &writer->volume, &row, &wanted), 0);
        assert_int_equal(
            volume_entry_change(&period.journal.reader, &writer->volume, &row, &change), 0);
        assert_int_equal(change.op.type, wanted.op.type);
        assert_int_equal(change.op.value_len, wanted.op.value_len);
        assert_int_equal(change.number, wanted.number);
        assert_int_equal(change.is_new, wanted.is_new);
        assert_int_equal(change.put.created, wanted.put.created);
        assert_int_equal(change.put.version, wanted.put.version);
    }
    assert_true(alone.n_keys == 0 && period.journal.reader.n_keys > 0);
    volume_entry_reader_close(&alone);
    end();
}

IN_FOLDER(only_deletes_and_names_make_a_retirement_read_the_whole_volume)
{
    const enum command_op_type firsts[] = {COMMAND_OP_PUT, COMMAND_OP_DELETE, COMMAND_OP_AUTHOR,
                                           COMMAND_OP_NOTE};
    begin();
    all_change(COMMAND_WRITE, COMMAND_OP_PUT, 1);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(volume_series_finish(&period.journal), 0);
        ops[0] = op_of(firsts[i], 0);
        entry_add(COMMAND_TXN, 1, 2);
        assert_int_equal(period.journal.writer.volume.is_plain, i == 0);
    }
    end();
}
