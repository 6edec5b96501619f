/* Damaged values are listed by whoever finds them, and good copies replace them. The model is the other member. */
#include "unit/tiers/cold/story.h"

#include "base/read_failures.h"
#include "lib/whole_file.h"
#include "tiers/cold/header.h"
#include "tiers/cold_disk.h"
#include "tiers/purge.h"
#include "tiers/repair.h"
#include "tiers/uring/uring.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 1024

static atomic_uint n_found;

static void found_count(void *context)
{
    atomic_fetch_add(&n_found, 1);
}

/* ---- Damage ---- */

static struct warm_item item_of(struct fixture *f, size_t number)
{
    char key[32];
    const size_t key_len = model_key_text(number, key);
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, key_len, &item), 0);
    warm_read_close(read);
    return item;
}

static size_t key_in(struct story *story, bool cold)
{
    size_t number = 0;
    while (item_of(story->f, number).cold != cold) {
        number++;
    }
    return number;
}

static void segment_path(const struct fixture *f, uint64_t segment, char ret_path[PATH_BYTES])
{
    snprintf(ret_path, PATH_BYTES, "%s/%s", f->cold_dir, cold_name_of(segment).text);
}

static const void *value_of(struct model *model, size_t number)
{
    model_value_fill(number, model->keys[number].meta.mod_revision, model->value,
                     model->keys[number].value_len);
    return model->value;
}

/* Flips a bit at this distance from each copy of the value in the file that the index names. */
static void flip_near(struct story *story, size_t number, int distance)
{
    const struct warm_item item = item_of(story->f, number);
    char path[PATH_BYTES];
    struct stat status;
    snprintf(path, sizeof(path), "%s/data.mdb", story->f->warm_dir);
    if (item.cold) {
        segment_path(story->f, item.location.segment, path);
    }
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(fstat(fd, &status), 0);
    const size_t size = (size_t)status.st_size;
    const unsigned char *file = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0), *at = file;
    const void *value = value_of(story->model, number);
    unsigned n = 0;
    for (; (at = memmem(at, size - (size_t)(at - file), value, 32)) != NULL; at++, n++) {
        const unsigned char byte = at[distance] ^ 4;
        assert_int_equal(pwrite(fd, &byte, 1, at - file + distance), 1);
    }
    assert_true(n > 0);
    munmap((void *)(uintptr_t)file, size);
    close(fd);
}

static size_t value_damage(struct story *story, bool cold)
{
    const size_t number = key_in(story, cold);
    flip_near(story, number, 40);
    return number;
}

static void segment_zero(const struct fixture *f, uint64_t segment, off_t from, off_t to)
{
    static const unsigned char zeros[COLD_BLOCK_BYTES];
    char path[PATH_BYTES];
    struct stat status;
    segment_path(f, segment, path);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(fstat(fd, &status), 0);
    for (off_t at = from; at < to && at < status.st_size; at += COLD_BLOCK_BYTES) {
        assert_int_equal(pwrite(fd, zeros, sizeof(zeros), at), sizeof(zeros));
    }
    close(fd);
}

/* ---- The story ---- */

static void attend(struct story *story)
{
    n_found = 0;
    tiers_repair_attend(story->f->tiers, found_count, NULL);
}

/* The hot tier is empty afterwards. */
static void story_begin(struct story *story)
{
    fixture_open(story->f, false);
    fill(story);
    fixture_settle(story->f);
    fixture_reopen(story->f, false);
    attend(story);
}

static void time_pass(struct story *story, uint64_t ms)
{
    story->f->clock_ms += ms;
    fixture_settle(story->f);
}

static size_t number_of(const struct tiers_damaged *damaged)
{
    char key[32] = "";
    memcpy(key, damaged->key, damaged->key_len);
    return strtoul(key + strlen("key/"), NULL, 10);
}

/* Makes all attempts that are due, and returns their number. */
static size_t attempts_make(struct story *story, bool succeed)
{
    struct tiers_damaged damaged;
    size_t n = 0;
    for (; tiers_repair_take(story->f->tiers, &damaged) == 0; n++) {
        const size_t number = number_of(&damaged);
        if (succeed) {
            assert_int_equal(damaged.revision, story->model->keys[number].meta.mod_revision);
            assert_int_equal(tiers_repair_put(story->f->tiers, &damaged,
                                              value_of(story->model, number), damaged.value_len),
                             0);
        } else {
            tiers_repair_fail(story->f->tiers, &damaged);
        }
    }
    return n;
}

/* Also after a restart, and to the scrubber. */
static void expect_whole(struct story *story)
{
    struct fixture *f = story->f;
    time_pass(story, 1000);
    assert_int_equal(fixture_stats(f).damaged_values, 0);
    assert_int_equal(fixture_stats(f).damaged_segments, 0);
    f->options.scrub_interval_ms = 3600000;
    f->options.repairs = true;
    fixture_reopen(f, false);
    time_pass(story, 1000);
    model_expect_all(story->model, f->tiers);
    const struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(stats.warm_scrubs, 1);
    assert_int_equal(stats.checksum_errors + stats.scrub_damages + stats.damages_found, 0);
}

/* ---- A client ---- */

struct client {
    struct story *story;
    struct tiers_reader *reader;
    struct tiers_read read;
    struct tiers_range range;
    size_t number; /* Of the first key */
    int status;
};

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct client *client = read->owner;
    struct model *model = client->story->model;
    client->status = status;
    if (status == 0) {
        assert_int_equal(tiers_record_meta(record)->mod_revision,
                         model->keys[client->number].meta.mod_revision);
        assert_true(model_value_check(client->number, record, model->value));
        tiers_record_release(record);
    }
}

static void range_done(struct tiers_range *range, int status)
{
    struct client *client = range->owner;
    client->status = status;
    assert_int_equal(range->n, status == 0 ? KEYS : 0);
    for (size_t i = 0; i < range->n; i++) {
        assert_memory_equal(range->rows[i].value, value_of(client->story->model, i), VALUE_BYTES);
    }
}

static void client_open(struct client *client, struct story *story)
{
    *client = (struct client){.story = story, .read = {.done = read_done, .owner = client}};
    assert_int_equal(tiers_reader_open(story->f->tiers, &client->reader), 0);
    tiers_reader_await_repairs(client->reader);
}

static void client_get(struct client *client, size_t number)
{
    char key[32];
    const struct tiers_record *record = NULL;
    client->number = number;
    const int status = tiers_reader_get(client->reader, TIERS_SPACE_USER, key,
                                        model_key_text(number, key), &client->read, &record);
    read_done(&client->read, status, record);
}

static void client_list(struct client *client)
{
    client->range = (struct tiers_range){.keys_max = KEYS,
                                         .bytes_max = SIZE_MAX,
                                         .values = true,
                                         .done = range_done,
                                         .owner = client};
    assert_int_equal(tiers_reader_range(client->reader, &client->range), 0);
    client->status = TIERS_PENDING;
}

/* Until it has its answer, or that many values were found. It looks only when its descriptor says so. */
static int client_await(struct client *client, unsigned n)
{
    struct pollfd readable = {.fd = tiers_reader_fd(client->reader), .events = POLLIN};
    for (int turns = 0; client->status == TIERS_PENDING; turns++) {
        assert_true(turns < FIXTURE_TURNS_MAX);
        if (poll(&readable, 1, FIXTURE_TURN_MS) > 0) {
            tiers_reader_complete(client->reader);
        } else if (n_found >= n) {
            break;
        }
    }
    return client->status;
}

#define ANSWER UINT_MAX

/* ---- Reads ---- */

static void read_is_repaired(struct story *story, bool cold)
{
    struct tiers_damaged damaged;
    struct client client;
    story_begin(story);
    const size_t number = value_damage(story, cold);
    client_open(&client, story);
    client_get(&client, number);
    assert_int_equal(client_await(&client, 1), TIERS_PENDING);
    assert_int_equal(tiers_repair_take(story->f->tiers, &damaged), 0);
    assert_int_equal(number_of(&damaged), number);
    assert_int_equal(tiers_repair_put(story->f->tiers, &damaged, value_of(story->model, number + 1),
                                      VALUE_BYTES),
                     TIERS_CORRUPT);
    assert_int_equal(
        tiers_repair_put(story->f->tiers, &damaged, value_of(story->model, number), VALUE_BYTES),
        0);
    assert_int_equal(client_await(&client, ANSWER), 0);
    tiers_reader_close(client.reader);
    fixture_settle(story->f);
    assert_int_equal(fixture_stats(story->f).repaired_values, 1);
    expect_whole(story);
}

TEST_WITH(a_read_of_a_damaged_warm_value_gets_the_good_copy, set_up, tear_down)
{
    read_is_repaired(*test_state, false);
}

TEST_WITH(a_read_of_a_damaged_cold_value_gets_the_good_copy, set_up, tear_down)
{
    read_is_repaired(*test_state, true);
}

TEST_WITH(a_page_waits_for_all_its_damaged_values, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    value_damage(story, false);
    value_damage(story, true);
    client_open(&client, story);
    client_list(&client);
    assert_int_equal(client_await(&client, 2), TIERS_PENDING);
    assert_int_equal(attempts_make(story, true), 2);
    assert_int_equal(client_await(&client, ANSWER), 0);
    tiers_reader_close(client.reader);
    expect_whole(story);
}

static bool reads_refuse(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    *result = -EIO;
    return op->kind == URING_READ;
}

TEST_WITH(a_sector_that_cannot_be_read_is_damage, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    client_open(&client, story);
    const struct uring_faults hook = {.before = reads_refuse};
    uring_faults_set(&hook);
    client_get(&client, key_in(story, true));
    assert_int_equal(client_await(&client, 1), TIERS_PENDING);
    uring_faults_set(NULL);
    assert_int_equal(attempts_make(story, true), 1);
    assert_int_equal(client_await(&client, ANSWER), 0);
    tiers_reader_close(client.reader);
    expect_whole(story);
}

TEST_WITH(a_read_gets_the_version_that_has_replaced_a_damaged_one, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    const size_t number = value_damage(story, true);
    client_open(&client, story);
    client_get(&client, number);
    assert_int_equal(client_await(&client, 1), TIERS_PENDING);
    model_put_group(story->f->tiers, story->model, number, VALUE_BYTES);
    assert_int_equal(attempts_make(story, false), 1);
    assert_int_equal(fixture_stats(story->f).lost_values, 0);
    assert_int_equal(client_await(&client, ANSWER), 0);
    tiers_reader_close(client.reader);
    assert_int_equal(tiers_flush(story->f->tiers), 0);
    expect_whole(story);
}

TEST_WITH(it_does_so_also_if_that_version_has_left_memory, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    const size_t number = value_damage(story, true);
    client_open(&client, story);
    client_get(&client, number);
    assert_int_equal(client_await(&client, 1), TIERS_PENDING);
    fill(story);
    assert_int_equal(attempts_make(story, false), 1);
    assert_int_equal(client_await(&client, ANSWER), 0);
    tiers_reader_close(client.reader);
    expect_whole(story);
}

TEST_WITH(a_lost_value_fails_alone_until_its_key_is_written_or_deleted, set_up, tear_down)
{
    struct story *story = *test_state;
    struct tiers_damaged lost[3];
    struct client client;
    story_begin(story);
    const size_t warm = value_damage(story, false), cold = value_damage(story, true);
    client_open(&client, story);
    client_list(&client);
    assert_int_equal(client_await(&client, 2), TIERS_PENDING);
    assert_int_equal(attempts_make(story, false), 2);
    assert_int_equal(client_await(&client, ANSWER), TIERS_CORRUPT);
    assert_false(tiers_index_is_damaged(story->f->tiers));
    for (size_t i = 0; i < KEYS; i++) {
        client_get(&client, i);
        assert_int_equal(client_await(&client, ANSWER), i == warm || i == cold ? TIERS_CORRUPT : 0);
    }
    tiers_reader_close(client.reader);
    assert_int_equal(tiers_repair_lost(story->f->tiers, lost, 3), 2);
    assert_int_equal(number_of(&lost[0]) + number_of(&lost[1]), warm + cold);

    /* Further attempts come after one and after two more seconds. */
    for (unsigned second = 1; second <= 6; second++) {
        time_pass(story, 1000);
        assert_int_equal(attempts_make(story, false), second == 1 || second == 3 ? 2 : 0);
    }
    model_put_group(story->f->tiers, story->model, warm, VALUE_BYTES);
    model_delete_group(story->f->tiers, story->model, cold);
    assert_int_equal(tiers_flush(story->f->tiers), 0);
    expect_whole(story);
}

TEST_WITH(reads_that_keep_meeting_damage_make_one_event_a_second, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    tiers_repair_attend(story->f->tiers, NULL, NULL);
    const size_t number = value_damage(story, false);
    client_open(&client, story);
    for (unsigned i = 0; i < 25; i++) {
        client_get(&client, number);
        assert_int_equal(client_await(&client, ANSWER), TIERS_CORRUPT);
        time_pass(story, 100);
    }
    tiers_reader_close(client.reader);
    assert_int_equal(story->met, 3);
}

TEST_WITH(reads_fail_when_nobody_attends_any_more, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    client_open(&client, story);
    client_get(&client, value_damage(story, false));
    assert_int_equal(client_await(&client, 1), TIERS_PENDING);
    tiers_repair_attend(story->f->tiers, NULL, NULL);
    assert_int_equal(client_await(&client, ANSWER), TIERS_CORRUPT);
    tiers_reader_close(client.reader);
    time_pass(story, 1000);
    assert_int_equal(story->lost, 0); /* Nobody was asked for a copy */
}

TEST_WITH(damage_in_an_item_is_damage_of_the_index, set_up, tear_down)
{
    struct story *story = *test_state;
    struct client client;
    story_begin(story);
    const size_t number = key_in(story, false);
    flip_near(story, number, -1);
    client_open(&client, story);
    client_get(&client, number);
    assert_int_equal(client_await(&client, ANSWER), TIERS_CORRUPT);
    tiers_reader_close(client.reader);
    assert_true(tiers_index_is_damaged(story->f->tiers));
    assert_int_equal(fixture_stats(story->f).damaged_values, 0);
}

/* ---- Others who find damage ---- */

static int row_pass(void *context, const struct tiers_row *row)
{
    return 0;
}

TEST_WITH(a_scan_of_the_applier_gives_no_damaged_value, set_up, tear_down)
{
    struct story *story = *test_state;
    story_begin(story);
    value_damage(story, false);
    assert_int_equal(tiers_scan(story->f->tiers, TIERS_SPACE_USER, "", 0, "", 0, row_pass, NULL),
                     TIERS_CORRUPT);
    assert_int_equal(attempts_make(story, true), 1);
    expect_whole(story);
}

TEST_WITH(demotion_gives_a_damaged_value_no_valid_checksum, set_up, tear_down)
{
    struct story *story = *test_state;
    story->f->options.warm_bytes = 64u << 20;
    story_begin(story);
    const size_t number = value_damage(story, false);
    story->f->options.warm_bytes = 1u << 20;
    fixture_reopen(story->f, false);
    attend(story);
    time_pass(story, 1000);
    assert_true(item_of(story->f, number + 1).cold);
    assert_false(item_of(story->f, number).cold);
    assert_int_equal(attempts_make(story, true), 1);
    expect_whole(story);
}

TEST_WITH(the_scrubber_finds_damage_in_the_warm_tier_and_in_the_active_segment, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    f->options.scrub_interval_ms = 10000;
    f->options.cold_segment_bytes = 64u << 20;
    fixture_open(f, false);
    attend(story);
    fill(story);
    fixture_settle(f);
    value_damage(story, false);
    const uint64_t segment = item_of(f, value_damage(story, true)).location.segment;
    assert_true(cold_segment_active(f->tiers->cold, segment));
    time_pass(story, 10000);
    time_pass(story, 1000);
    assert_int_equal(attempts_make(story, true), 2);
    expect_whole(story);
}

/* Until a merge, the damaged item stays in its run. */
TEST_WITH(the_scrubber_does_not_find_a_repaired_value_again, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    f->options.scrub_interval_ms = 10000;
    fixture_open(f, false);
    attend(story);
    fixture_fill(f, story->model, 0, 50, 1000);
    time_pass(story, 1000);
    value_damage(story, false);
    for (unsigned pass = 1; pass <= 3; pass++) {
        time_pass(story, 10000);
        assert_int_equal(attempts_make(story, true), pass == 1);
        fixture_settle(f);
    }
    assert_int_equal(fixture_stats(f).warm_scrubs, 3);
    assert_int_equal(fixture_stats(f).checksum_errors, 1);
}

TEST_WITH(a_segment_with_a_damaged_header_is_opened_on_request_and_replaced, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    story_begin(story);
    const uint64_t segment = item_of(f, key_in(story, true)).location.segment;
    fixture_close(f);
    segment_zero(f, segment, 0, 1);
    assert_int_equal(engine_open(&f->options, false, &f->tiers, NULL, 0), TIERS_CORRUPT);
    f->options.repairs = true;
    f->options.scrub_interval_ms = 10000;
    fixture_open(f, false);
    time_pass(story, 1000);
    expect_whole(story);
}

TEST_WITH(segments_that_are_missing_or_short_cost_only_their_values, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    char path[PATH_BYTES];
    story_begin(story);
    const uint64_t first = cold_segment_after(f->tiers->cold, 0);
    fixture_close(f);
    segment_path(f, first, path);
    assert_int_equal(unlink(path), 0);
    segment_path(f, first + 1, path);
    assert_int_equal(truncate(path, 10000), 0);
    assert_int_equal(engine_open(&f->options, false, &f->tiers, NULL, 0), TIERS_CORRUPT);
    f->options.repairs = true;
    f->options.scrub_interval_ms = 3600000;
    fixture_open(f, false);
    attend(story);
    time_pass(story, 1000);
    assert_true(attempts_make(story, true) > 100);
    time_pass(story, 1000);

    /* The check of the disk finds one that goes later, long before the scrubber. */
    segment_path(f, cold_segment_after(f->tiers->cold, 0), path);
    fixture_reopen(f, false);
    attend(story);
    time_pass(story, 1000);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(tiers_cold_check(f->tiers, false, NULL, 0), 0);
    assert_int_equal(fixture_stats(f).damaged_segments, 1);
    time_pass(story, 1000);
    attempts_make(story, true);
    expect_whole(story);
}

TEST_WITH(a_directory_without_any_of_its_segments_is_refused, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    char path[PATH_BYTES];
    story_begin(story);
    for (uint64_t id = 0; (id = cold_segment_after(f->tiers->cold, id)) != 0;) {
        segment_path(f, id, path);
        assert_int_equal(unlink(path), 0);
    }
    fixture_close(f);
    f->options.repairs = true;
    assert_int_equal(engine_open(&f->options, false, &f->tiers, NULL, 0), TIERS_CORRUPT);
}

/* The first attempts fail, as if the other members were down. */
TEST_WITH(more_damaged_values_than_the_list_holds_are_all_repaired, set_up, tear_down)
{
    enum { MANY = 4 * TIERS_DAMAGED_MAX };
    struct story *story = *test_state;
    struct fixture *f = story->f;
    model_free(f->model);
    story->model = f->model = model_new(MANY);
    fixture_open(f, false);
    model_put_range(f->tiers, story->model, 0, MANY, 100);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_settle(f);
    f->options.scrub_interval_ms = 3600000;
    f->options.warm_bytes = 64u << 20;
    fixture_reopen(f, false);
    attend(story);
    const uint64_t n_cold = fixture_stats(f).cold_keys;
    assert_true(n_cold > 2 * TIERS_DAMAGED_MAX);
    for (uint64_t id = 0; (id = cold_segment_after(f->tiers->cold, id)) != 0;) {
        segment_zero(f, id, COLD_BLOCK_BYTES, INT32_MAX);
    }
    do {
        fixture_settle(f);
    } while (attempts_make(story, false) > 0);
    assert_int_equal(fixture_stats(f).lost_values, TIERS_DAMAGED_MAX);
    f->clock_ms += 1000;
    while (attempts_make(story, true) > 0) {
        fixture_settle(f);
    }
    assert_int_equal(fixture_stats(f).repaired_values, n_cold);
    expect_whole(story);
}

TEST_WITH(a_purge_removes_a_damaged_segment_and_its_value_is_repaired_later, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    char path[PATH_BYTES];
    story_begin(story);
    const uint64_t segment = item_of(f, key_in(story, true)).location.segment;
    segment_zero(f, segment, 4 * COLD_BLOCK_BYTES, 4 * COLD_BLOCK_BYTES + 1);
    assert_int_equal(tiers_purge(f->tiers, 1, "other", 5, "others", 6), 0);
    for (unsigned seconds = 0; tiers_purged(f->tiers) < 1; seconds++) {
        assert_true(seconds < 10);
        time_pass(story, 1000);
        attempts_make(story, false);
    }
    segment_path(f, segment, path);
    assert_int_equal(access(path, F_OK), -1);
    const size_t n_lost = fixture_stats(f).lost_values;
    assert_in_range(n_lost, 1, 3);

    f->options.scrub_interval_ms = 3600000;
    f->options.repairs = true;
    fixture_reopen(f, false);
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).lost_values, 0); /* Nobody has looked for a copy yet */
    attend(story);
    assert_int_equal(attempts_make(story, true), n_lost);
    expect_whole(story);
}

/* ---- A purge needs proof ---- */

/* Whether it is done after so many steps. No member has a copy. */
static bool purge_ends(struct story *story, unsigned steps, uint64_t step_ms)
{
    assert_int_equal(tiers_purge(story->f->tiers, 1, "key/", 4, "key0", 4), 0);
    for (; steps > 0 && tiers_purged(story->f->tiers) == 0; steps--) {
        time_pass(story, step_ms);
        attempts_make(story, false);
    }
    return tiers_purged(story->f->tiers) == 1;
}

enum absence { MISSING, SHORT, ZEROED };

/* The segment has a dead record to purge. It comes back as a new file, long before compaction would try it again. */
static void segment_comes_back(struct story *story, enum absence absence)
{
    struct fixture *f = story->f;
    char path[PATH_BYTES];
    size_t size;
    story_begin(story);
    const size_t number = key_in(story, true);
    const uint64_t segment = item_of(f, number).location.segment;
    model_delete_group(f->tiers, story->model, number);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_close(f);
    segment_path(f, segment, path);
    char *bytes = whole_file_read(path, &size);
    if (absence == ZEROED) {
        segment_zero(f, segment, 0, INT32_MAX);
    } else {
        assert_int_equal(absence == SHORT ? truncate(path, 10000) : unlink(path), 0);
    }
    f->options.repairs = true;
    f->options.scrub_interval_ms = 3600000;
    fixture_open(f, false);
    attend(story);
    time_pass(story, 1000);
    assert_true(attempts_make(story, false) > 0);
    if (absence != ZEROED) {
        assert_false(purge_ends(story, 6, READ_FAILURES_LASTING_MS));
        assert_true(tiers_purge_is_stuck(f->tiers));
    }
    (void)unlink(path);
    whole_file_write(path, bytes, size);
    free(bytes);
    assert_true(purge_ends(story, 300, 1000));
    assert_int_equal(access(path, F_OK), -1);
    model_expect_all(story->model, f->tiers);
}

TEST_WITH(a_purge_waits_for_a_missing_segment, set_up, tear_down)
{
    segment_comes_back(*test_state, MISSING);
}

TEST_WITH(a_purge_waits_for_the_end_of_a_segment, set_up, tear_down)
{
    segment_comes_back(*test_state, SHORT);
}

TEST_WITH(a_purge_reads_the_copy_that_has_replaced_a_damaged_segment, set_up, tear_down)
{
    segment_comes_back(*test_state, ZEROED);
}

static bool sector_refuse(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    const struct stat *bad = context;
    const uint64_t offset = 4 * COLD_BLOCK_BYTES;
    struct stat file;
    *result = -EIO;
    return op->kind == URING_READ && fstat(op->fd, &file) == 0 && file.st_ino == bad->st_ino &&
           op->offset <= offset && offset < op->offset + op->length;
}

static void sector_fail(struct story *story)
{
    static struct stat bad;
    static const struct uring_faults hook = {.context = &bad, .before = sector_refuse};
    char path[PATH_BYTES];
    segment_path(story->f, item_of(story->f, key_in(story, true)).location.segment, path);
    assert_int_equal(stat(path, &bad), 0);
    uring_faults_set(&hook);
}

TEST_WITH(a_purge_loses_nothing_to_read_errors_that_pass, set_up, tear_down)
{
    static const struct uring_faults all_fail = {.before = reads_refuse};
    struct story *story = *test_state;
    story_begin(story);
    sector_fail(story);
    bool has_ended = purge_ends(story, 20, 1000);
    uring_faults_set(&all_fail); /* However long that lasts */
    has_ended |= purge_ends(story, 6, READ_FAILURES_LASTING_MS);
    uring_faults_set(NULL);
    assert_false(has_ended);
    assert_true(purge_ends(story, 20, READ_FAILURES_LASTING_MS));
    model_expect_all(story->model, story->f->tiers);
}

TEST_WITH(a_purge_gives_up_a_sector_that_stays_bad, set_up, tear_down)
{
    struct story *story = *test_state;
    story_begin(story);
    sector_fail(story);
    const bool has_ended = purge_ends(story, 100, READ_FAILURES_LASTING_MS / 20);
    uring_faults_set(NULL);
    assert_true(has_ended);
    assert_in_range(fixture_stats(story->f).lost_values, 1, 3);
}
