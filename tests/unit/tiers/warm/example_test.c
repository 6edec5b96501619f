/* Follows the example at the head of tiers/warm/warm.h, from its first flush on. */
#include "lib/test.h"

#include "unit/tiers/warm/fixture.h"
#include "warm/find.h"
#include "warm/merge.h"
#include "warm/private.h"
#include "warm/source.h"

/* Compares the entries of all runs with a row of the example. */
static void assert_runs(struct fixture *f, const char *expected)
{
    struct warm_read *read = NULL;
    assert_int_equal(warm_snapshot_open(f->warm, &read), 0);
    struct warm_view *view = warm_read_view(read);
    const MDB_val start = warm_val(&(unsigned char){TIERS_SPACE_USER}, 1);
    char shown[100] = "", *end = shown;
    for (size_t i = 0; i < view->runs->n; i++) {
        struct warm_source source;
        warm_source_begin(&source, view->runs->runs[i].id);
        assert_int_equal(warm_source_enter(&source, view, &start, true), 0);
        *end++ = '[';
        while (!source.is_done) {
            struct warm_item item;
            *end++ = ((const char *)source.entry.key.mv_data)[1];
            if (warm_find_item(view, &source.entry, &item) == TIERS_NOT_FOUND) {
                *end++ = '-';
            } else if (item.cold) {
                *end++ = '>';
            } else {
                end = mempcpy(stpcpy(end, "="), item.value, item.value_len);
            }
            assert_int_equal(warm_source_next(&source, view), 0);
            end = stpcpy(end, source.is_done ? "" : " ");
        }
        *end++ = ']';
    }
    warm_read_close(read);
    assert_string_equal(shown, expected);
}

static void major_merge(struct fixture *f)
{
    bool is_last = false;
    assert_int_equal(warm_major_step(f->warm, WARM_MERGE_BYTES, &is_last), 0);
    assert_true(is_last);
}

TEST_WITH(the_runs_are_those_of_the_example, set_up, tear_down)
{
    struct fixture *f = *test_state;
    assert_runs(f, "[]");

    struct warm_write *write = begin(f);
    put(write, "a", "1");
    put(write, "b", "2");
    put(write, "c", "3");
    assert_int_equal(warm_write_commit(write), 0);
    assert_runs(f, "[][a=1 b=2 c=3]");

    write = begin(f);
    put(write, "a", "4");
    assert_int_equal(warm_delete(write, TIERS_SPACE_USER, "b", 1), 0);
    assert_int_equal(warm_write_commit(write), 0);
    assert_runs(f, "[][a=1 b=2 c=3][a=4 b-]");

    major_merge(f);
    assert_runs(f, "[a=4 c=3]");

    write = begin(f);
    put_cold(write, "c", 1, 64);
    assert_int_equal(warm_write_commit(write), 0);
    assert_runs(f, "[a=4 c=3][c>]");
    assert_int_equal(live_bytes(f, 1), 64);

    major_merge(f);
    assert_runs(f, "[a=4 c>]");
}
