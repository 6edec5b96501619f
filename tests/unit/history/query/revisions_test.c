/* The revisions of ranges, page by page, beside what a random log has changed. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "base/key.h"
#include "history/history.h"
#include "history/period.h"
#include "unit/history/story.h"

#include <stdio.h>
#include <stdlib.h>

#define VOLUMES 140

static struct story story;
static struct period period;

static int set_up(void **state)
{
    static char directory[TEMP_FOLDER_PATH_BYTES + 16];
    temp_folder_set_up(state);
    story_open(&story, false, false);
    snprintf(directory, sizeof(directory), "%s/history", temp_folder);
    const struct volume_series_options options = {.directory = directory,
                                                  .bytes_max = 1u << 30,
                                                  .age_ms_max = UINT64_MAX,
                                                  .command_type = STORY_COMMAND_TYPE};
    assert_int_equal(period_open(&period, &options), 0);
    for (uint64_t index = 1; index <= 3 * VOLUMES + 30; index++) {
        story_go_on(&story);
        const struct log_entry *outcome = &story.outcomes[index];
        assert_int_equal(volume_series_add(&period.journal, index, &story.entries[index],
                                           outcome->bytes > 0 ? outcome->payload : NULL,
                                           outcome->bytes),
                         0);
        if (index % 3 == 0 && period.journal.n_volumes < VOLUMES) {
            assert_int_equal(volume_series_finish(&period.journal), 0);
        }
    }
    return 0;
}

static int tear_down(void **state)
{
    period_close(&period);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static struct history_changes page_of(const struct history_span *spans, size_t n_spans,
                                      uint64_t before, size_t n_max)
{
    struct history_changes page = {.kind = HISTORY_REVISIONS,
                                   .bytes_max = 1u << 30,
                                   .back = malloc(sizeof(*page.back) + n_spans * sizeof(*spans))};
    assert_non_null(page.back);
    *page.back = (struct history_revisions){
        .before = before, .n_max = n_max, .with_values = true, .n_spans = n_spans};
    memcpy(page.back->spans, spans, n_spans * sizeof(*spans));
    assert_int_equal(history_revisions_find(&period, &page, period.journal.writer.place.revision),
                     0);
    assert_in_range(page.back->n, 0, n_max);
    assert_true(page.back->next < before);
    return page;
}

/* The last change of the key before that revision, or NULL. */
static const struct story_change *change_before(unsigned key, uint64_t revision)
{
    for (size_t i = story.n_changes; i > 0; i--) {
        if (story.changes[i - 1].key == key && story.changes[i - 1].revision < revision) {
            return &story.changes[i - 1];
        }
    }
    return NULL;
}

static void expect_change(const struct history_change *change, const struct story_change *made)
{
    assert_non_null(made);
    assert_int_equal(change->revision, made->revision);
    assert_int_equal(change->deleted, made->record->tombstone);
    assert_int_equal(change->value_len, made->record->value_len);
    assert_memory_equal(change->value, tiers_record_value(made->record), change->value_len);
}

TEST_GROUP(set_up, tear_down)

TEST(pages_have_each_change_of_two_ranges_once_and_no_other)
{
    for (unsigned first = 0; first < STORY_KEYS; first += 6) {
        char names[2][40] = {{0}};
        struct history_span spans[2];
        uint64_t seen[2] = {UINT64_MAX, UINT64_MAX}, last = UINT64_MAX;
        const size_t n[2] = {story_key(first, names[0]), story_key(first + 1, names[1])};
        const bool swaps = key_compare(names[0], n[0], names[1], n[1]) > 0;
        for (unsigned k = 0; k < 2; k++) {
            spans[k ^ swaps] = (struct history_span){names[k], names[k], n[k], n[k] + 1};
        }
        for (uint64_t before = UINT64_MAX; before != 0;) {
            struct history_changes page = page_of(spans, 2, before, 1 + first);
            for (size_t i = 0; i < page.back->n; i++) {
                assert_true(page.back->revisions[i].revision < last);
                last = page.back->revisions[i].revision;
            }
            for (size_t i = 0; i < page.n; i++) {
                const struct history_change *change = &page.changes[i];
                const unsigned k = key_compare(change->key, change->key_len, names[0], n[0]) != 0;
                expect_change(change, change_before(first + k, seen[k]));
                seen[k] = change->revision;
            }
            before = page.back->next;
            history_changes_free(&page);
        }
        assert_null(change_before(first, seen[0]));
        assert_null(change_before(first + 1, seen[1]));
    }
}

TEST(a_page_of_a_quiet_range_searches_64_volumes_and_reads_no_entry)
{
    period.journal.reader.volume = 0;
    struct history_changes page =
        page_of(&(struct history_span){"~a", "~b", 2, 2}, 1, UINT64_MAX, 100);
    size_t searched = 0;
    for (size_t i = 0; i < VOLUMES; i++) {
        const struct volume *volume = &period.journal.volumes[i];
        searched += volume->last_revision >= page.back->next &&
                    volume->last_revision > volume->tree.revision;
    }
    assert_int_equal(page.back->n, 0);
    assert_int_equal(searched, 64);
    assert_int_equal(period.journal.reader.volume, 0);
    history_changes_free(&page);
}
