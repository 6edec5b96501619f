/* tiers_range_revision_deleted: never too low, and not raised by deletions far from the range. */
#include "unit/tiers/engine_fixture.h"

#include <string.h>

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    fixture_open(f, false);
    *state = f;
    return 0;
}

enum change { PUT, DELETE, REPLACE, BACKDATE, SKIP };

/* Returns the revision. */
static uint64_t change_apply(struct tiers *tiers, enum change change, const char *key)
{
    struct tiers_position position;
    const size_t n = strlen(key);
    bool existed;
    tiers_position_applied(tiers, &position);
    tiers_apply_begin(tiers, position.index + 1);
    const uint64_t revision = tiers_revision_next(tiers);
    const struct tiers_meta meta = {.create_revision = change == BACKDATE ? 1 : revision,
                                    .mod_revision = revision,
                                    .version = 1};
    if (change == PUT) {
        assert_int_equal(tiers_put(tiers, TIERS_SPACE_USER, key, n, "v", 1, 0, 0, revision), 0);
    } else if (change == DELETE) {
        assert_int_equal(tiers_delete(tiers, TIERS_SPACE_USER, key, n, revision, &existed), 0);
    } else if (change == REPLACE || change == BACKDATE) {
        assert_int_equal(tiers_put_meta(tiers, TIERS_SPACE_USER, key, n, "v", 1, &meta, NULL), 0);
    } else {
        tiers_revision_skip(tiers, revision + 100);
    }
    tiers_apply_end(tiers);
    return tiers_revision_applied(tiers);
}

static uint64_t deleted(const struct fixture *f, const char *from, const char *to)
{
    return tiers_range_revision_deleted(f->tiers, from, strlen(from), to, strlen(to));
}

TEST_WITH(a_deletion_counts_for_the_ranges_around_its_key, set_up, fixture_tear_down)
{
#define LONG "a/0123456789/0123456789/0123456789/"
    const struct fixture *f = *test_state;
    (void)change_apply(f->tiers, PUT, LONG "x");
    (void)change_apply(f->tiers, PUT, "b");
    assert_int_equal(deleted(f, "", ""), 0);
    const uint64_t first = change_apply(f->tiers, DELETE, LONG "x");
    const uint64_t second = change_apply(f->tiers, DELETE, "b");
    assert_int_equal(deleted(f, LONG "w", LONG "y"), first);
    assert_int_equal(deleted(f, "a/", "a0"), first);
    assert_int_equal(deleted(f, "a/1", "a/1z"), 0);
    assert_int_equal(deleted(f, "b", "b/"), second);
    assert_int_equal(deleted(f, "a/", "c"), second);
    assert_int_equal(deleted(f, "a/", ""), second);
}

TEST_WITH(deletions_that_the_engine_has_not_seen_are_assumed, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    (void)change_apply(f->tiers, PUT, "a/x");
    uint64_t revision = change_apply(f->tiers, REPLACE, "a/x");
    assert_int_equal(deleted(f, "a/", "a0"), revision);
    revision = change_apply(f->tiers, BACKDATE, "a/y");
    assert_int_equal(deleted(f, "a/", "a0"), revision);
    revision = change_apply(f->tiers, SKIP, "");
    assert_int_equal(deleted(f, "a/", "a0"), revision);
    revision = change_apply(f->tiers, DELETE, "a/x");
    fixture_reopen(f, false);
    assert_int_equal(deleted(f, "a/", "a0"), revision);
}
