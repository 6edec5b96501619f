/* A copy and an erasure, ended at each change of a file by a kill or a power cut. A copy is there whole or not at all. An
 * erasure costs no other version, and what it has called done is done. */
#include "lib/test.h"

#include "history/copy/copy_format.h"
#include "history/period_list.h"
#include "history/upkeep/erasing.h"
#include "lib/faults/crash_points.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* By revision. The first volume has three of them. The copy ends before the last two. */
static const char keys[] = " sksksks";
#define LAST   (sizeof(keys) - 2)
#define COPIED (LAST - 2)
#define SECRET 's'
/* Every third entry has this many further puts, so that it is split. */
#define OTHERS SPLIT_ENTRY_CHANGES_MIN

static struct period period, source;
static struct erasing erasing;

static int files_open(struct period *files, const char *name)
{
    static const atomic_bool may_split = true;
    static char paths[2][PATH_MAX];
    char *path = paths[files == &source];
    snprintf(path, PATH_MAX, "%s", crash_story_path(name));
    return period_list_open(files, &(struct volume_series_options){.directory = path,
                                                                   .bytes_max = 1 << 20,
                                                                   .age_ms_max = UINT64_MAX,
                                                                   .command_type = 1,
                                                                   .may_split = &may_split,
                                                                   .erasures = &erasing.waiting});
}

static void entry_add(struct period *files, uint64_t revision)
{
    static const char value[SPLIT_ENTRY_BYTES_MIN / OTHERS];
    static unsigned char command[2 * SPLIT_ENTRY_BYTES_MIN], bytes[2 * SPLIT_ENTRY_BYTES_MIN];
    struct command_op puts[1 + OTHERS] = {{.type = COMMAND_OP_PUT,
                                           .key = &keys[revision],
                                           .key_len = 1,
                                           .value = &revision,
                                           .value_len = 8}};
    const size_t n = revision % 3 == 0 ? 1 + OTHERS : 1;
    unsigned char others[1 + OTHERS];
    struct outcome outcome = {0};
    outcome_begin(&outcome);
    for (size_t i = 0; i < n; i++) {
        others[i] = (unsigned char)i;
        if (i > 0) {
            puts[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                          .key = &others[i],
                                          .key_len = 1,
                                          .value = value,
                                          .value_len = sizeof(value)};
        }
        outcome_add_put(&outcome, &(struct tiers_meta){0}, NULL);
    }
    assert_true(outcome_end(&outcome, revision));
    struct command_entry_writer writer;
    command_encode(COMMAND_WRITE, puts, n, 1, command);
    command_entry_begin(&writer, bytes);
    command_entry_add(&writer, command, command_size(COMMAND_WRITE, puts, n));
    const struct log_entry entry = {
        .type = 1, .payload = bytes, .bytes = (size_t)(writer.next - bytes)};
    command_entry_end(&writer);
    struct volume_series *journal = &files->journal;
    const uint64_t position = journal->writer.volume.entries_end;
    assert_int_equal(volume_series_add_outlined(journal, revision, &entry, NULL,
                                                n > 1 ? outcome.bytes : NULL,
                                                n > 1 ? outcome.n : 0),
                     0);
    assert_int_equal(volume_entry_load(&journal->reader, &journal->writer.volume, position), 0);
    assert_int_equal(journal->reader.is_split, n > 1);
    free(outcome.bytes);
}

static void entries_add(struct period *files, uint64_t upto)
{
    for (uint64_t revision = period_end(files) + 1; revision <= upto; revision++) {
        entry_add(files, revision);
        assert_int_equal(revision == 3 ? volume_series_finish(&files->journal) : 0, 0);
    }
    assert_int_equal(volume_series_sync(&files->journal), 0);
}

static void reset(void *context)
{
    assert_int_equal(files_open(&source, "source"), 0);
    entries_add(&source, LAST);
    period_list_close(&source);
    assert_int_equal(files_open(&period, "history"), 0);
    assert_int_equal(period_list_skip(&period, &(struct history_place){COPIED, COPIED, 0, 0}), 0);
    entries_add(&period, LAST);
    period_list_close(&period);
}

static bool copy_make(void)
{
    struct history_copy copy = {.upto = COPIED};
    struct history_import import = {0};
    MUST(files_open(&source, "source") == 0);
    while (!copy.is_last) {
        uint64_t closed;
        MUST(history_export(&source, 1, &copy) == 0);
        const int error =
            history_import_take(&import, &period.journal.options, &period.journal.writer.place,
                                copy.bytes, copy.n, &closed);
        free(copy.bytes);
        MUST(error == 0 && (closed == 0 || period_list_adopt(&period, closed) == 0));
    }
    period_list_close(&source);
    return true;
}

static bool erase(void)
{
    erasures_add(&erasing.waiting, 1, LAST, 0, &(struct history_span){"s", "t", 1, 1});
    for (unsigned n = 0; erasing_is_due(&erasing, &period); n++) {
        MUST(n < 100 && erasing_step(&erasing, &period, 0) == 0);
    }
    return true;
}

static bool run(void *context)
{
    MUST(files_open(&period, "history") == 0 && copy_make() && erase());
    period_list_close(&period);
    return true;
}

/* Notes the revisions whose values the files have. */
static int value_note(void *context, const struct volume_series_change *change)
{
    const struct command_op *op = &change->entry.op;
    const bool is_there = op->value_len == 8 && memcmp(op->value, &change->revision, 8) == 0;
    *(uint64_t *)context |= (uint64_t)is_there << change->revision;
    return 0;
}

static bool values_are_right(void)
{
    uint64_t found = 0;
    for (struct period *each = &period; each != NULL; each = each->older) {
        MUST(volume_series_changes(&each->journal, "", 0, NULL, 0, 0, value_note, &found) == 0);
    }
    for (uint64_t revision = period_oldest(&period); revision <= LAST; revision++) {
        const bool is_there = (found >> revision & 1) != 0;
        MUST(keys[revision] != SECRET || revision == LAST ? is_there
                                                          : !is_there || erasing.done == 0);
    }
    return true;
}

static bool proves(void *context, bool complete)
{
    MUST(files_open(&period, "history") == 0 && erasing_open(&erasing, &period) == 0);
    MUST(period_end(&period) == LAST &&
         period_oldest(&period) == (period.older != NULL ? 1 : COPIED + 1));
    MUST(!complete || (period.older != NULL && erasing.done == 1));
    MUST(values_are_right() && erase() && erasing.done == 1 && values_are_right());
    period_list_close(&period);
    return true;
}

TEST(no_crash_leaves_half_a_copy_or_an_erased_value)
{
    crash_story_assert((struct crash_story){.reset = reset, .run = run, .proves = proves}, 40);
}
