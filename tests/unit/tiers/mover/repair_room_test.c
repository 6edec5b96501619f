/* Repair on a full SSD, where good copies cannot be stored. The model is the other member. */
#include "unit/tiers/cold/story.h"

#include "lib/faults/libc_faults.h"
#include "tiers/repair/damage.h"
#include "tiers/warm/private.h"

#include <errno.h>

static int full_fd = -1;

static bool disk_write(void *context, const struct libc_op *op, ssize_t *result)
{
    *result = -ENOSPC;
    return op->kind == LIBC_WRITE && op->fd == full_fd;
}

static void found_ignore(void *context)
{
}

static void disk_fill(struct story *story, size_t n_keys, size_t value_bytes)
{
    struct fixture *f = story->f;
    model_free(f->model);
    story->model = f->model = model_new(n_keys);
    f->options.warm_bytes = 64u << 20;
    fixture_open(f, false);
    fixture_fill(f, f->model, 0, n_keys, value_bytes);
    fixture_settle(f);
    tiers_repair_attend(f->tiers, found_ignore, NULL);
    assert_int_equal(mdb_env_get_fd(f->tiers->warm->env, &full_fd), 0);
}

/* Lists the value as a reader or as the scrubber does, and makes the attempt. False: none could begin. */
static bool is_supplied(struct story *story, size_t number, bool is_read)
{
    struct tiers *tiers = story->f->tiers;
    struct warm_read *read = NULL;
    struct tiers_damaged damaged;
    struct warm_item item;
    char key[32];
    const size_t key_len = model_key_text(number, key);
    assert_int_equal(warm_read_open(tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, key_len, &item), 0);
    warm_read_close(read);
    if (is_read) {
        (void)damage_meet(tiers, TIERS_SPACE_USER, key, key_len, &item, NULL);
    } else {
        damage_note(tiers, TIERS_SPACE_USER, key, key_len, &item);
    }
    if (tiers_repair_take(tiers, &damaged) != 0) {
        return false;
    }
    model_value_fill(number, damaged.revision, story->model->value, damaged.value_len);
    assert_int_equal(tiers_repair_put(tiers, &damaged, story->model->value, damaged.value_len), 0);
    return true;
}

static void retry_await(struct story *story)
{
    story->f->clock_ms += 2000;
    fixture_settle(story->f);
}

/* The scrubber's copies may be the last ones, from this node's memory, so they wait for room. */
static void readers_get_copies(struct story *story, size_t n_keys, size_t n_scrubbed)
{
    for (size_t i = 0; i < n_keys; i++) {
        assert_true(is_supplied(story, i, i >= n_scrubbed));
        if (i == n_scrubbed) {
            retry_await(story); /* The mover learns that the disk is full, and then rests */
        }
    }
    retry_await(story);
    assert_int_equal(fixture_stats(story->f).repaired_values, 0);
    for (size_t i = 0; i < n_scrubbed; i++) {
        assert_false(is_supplied(story, i, false)); /* It is still listed */
    }
    full_fd = -1;
    retry_await(story);
    assert_int_equal(fixture_stats(story->f).damaged_values, 0);
    assert_true(fixture_stats(story->f).repaired_values >= n_scrubbed);
    model_expect_all(story->model, story->f->tiers);
}

TEST_WITH(readers_get_more_values_than_the_list_holds, set_up, tear_down)
{
    disk_fill(*test_state, TIERS_DAMAGED_MAX + 500, 100);
    readers_get_copies(*test_state, TIERS_DAMAGED_MAX + 500, 10);
}

TEST_WITH(readers_get_more_bytes_than_wait_for_the_mover, set_up, tear_down)
{
    disk_fill(*test_state, 600, MODEL_VALUE_BYTES_MAX);
    readers_get_copies(*test_state, 600, 200);
}

int main(void)
{
    static const struct libc_faults hook = {.before = disk_write};
    libc_faults_set(&hook);
    return test_run();
}
