/* The sender of a checkpoint lets no damaged value out, has it repaired, and gives way to writes. */
#include "unit/tiers/checkpoint/rot.h"

#include "lib/whole_file.h"
#include "tiers/cold/header.h"
#include "tiers/repair/damage.h"
#include "tiers/repair/damaged_segments.h"
#include "tiers/room.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)

static uint64_t disk_free_bytes = UINT64_C(1) << 40;

int fstatvfs(int fildes, struct statvfs *buf)
{
    (void)fildes;
    *buf = (struct statvfs){.f_bsize = 1,
                            .f_frsize = 1,
                            .f_blocks = UINT64_C(1) << 40,
                            .f_bfree = disk_free_bytes,
                            .f_bavail = disk_free_bytes};
    return 0;
}

/* Flips a bit behind the mark of a value, by which it is still found. Returns its key. */
static size_t value_damage(struct rot *rot, size_t from, bool cold, bool seals)
{
    char path[sizeof(rot->from->cold_dir) + 32];
    struct cold_name name = {"data.mdb"};
    struct warm_item item;
    size_t n, number = rot_key(rot, from, cold, &item);
    if (cold) {
        name = cold_name_of(item.location.segment);
    }
    snprintf(path, sizeof(path), "%s/%s", cold ? rot->from->cold_dir : rot->from->warm_dir,
             name.text);
    unsigned char *bytes = (unsigned char *)whole_file_read(path, &n), *value = bytes;
    assert_non_null(rot_find(rot, number, bytes, n));
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    for (; (value = rot_find(rot, number, value, n - (size_t)(value - bytes))) != NULL; value++) {
        const size_t before = seals ? 128 : 0, changed = before + MARK_BYTES + 1;
        value[MARK_BYTES] ^= 4;
        if (seals) {
            rot_record_seal(value, &item);
        }
        assert_int_equal(pwrite(fd, value - before, changed, value - before - bytes), changed);
    }
    close(fd);
    free(bytes);
    return number;
}

static void expect_absent(struct rot *rot, size_t number)
{
    assert_null(rot_find(rot, number, rot->tape.bytes, rot->tape.n));
}

static void mover_run(struct rot *rot)
{
    rot->from->clock_ms += 300;
    fixture_settle(rot->from);
}

static void found_ignore(void *context)
{
    (void)context;
}

static size_t copies_supply(struct rot *rot)
{
    struct tiers_damaged damaged;
    size_t n = 0;
    for (; tiers_repair_take(rot->from->tiers, &damaged) == 0; n++) {
        damaged.key[damaged.key_len] = '\0';
        model_value_fill(strtoul((const char *)damaged.key + 4, NULL, 10), damaged.revision,
                         rot->model->value, damaged.value_len);
        assert_int_equal(
            tiers_repair_put(rot->from->tiers, &damaged, rot->model->value, damaged.value_len), 0);
    }
    return n;
}

static int lost_refuse(void *context, const struct tiers_damaged *damaged)
{
    (void)context;
    (void)damaged;
    return -77;
}

static void expect_lost(struct rot *rot, size_t number)
{
    assert_int_equal(rot_write(rot, false), TIERS_CORRUPT);
    rot_expect_named(rot, number);
    assert_int_equal(rot_write(rot, true), 0);
    rot_expect_named(rot, number);
    assert_int_equal(rot_install(rot, lost_refuse), -77);
    assert_int_equal(rot_install(rot, rot_name), 0);
    rot_expect_named(rot, number);
    rot_expect_copy(rot, number);
}

ROT_TEST(a_lost_warm_value_travels_only_as_a_marker)
{
    const size_t number = value_damage(*test_state, 0, false, false);
    expect_lost(*test_state, number);
    expect_absent(*test_state, number);
}

ROT_TEST(a_lost_cold_value_travels_only_as_a_marker)
{
    struct rot *rot = *test_state;
    const size_t number = value_damage(rot, 0, true, false);
    assert_int_equal(rot_write(rot, true), TIERS_BUSY);
    expect_absent(rot, number);
    assert_int_equal(rot_write(rot, true), TIERS_BUSY);
    mover_run(rot);
    expect_lost(rot, number);
    expect_absent(rot, number);
}

ROT_TEST(a_right_checksum_does_not_hide_a_wrong_digest)
{
    struct rot *rot = *test_state;
    const size_t number = value_damage(rot, 0, true, true);
    assert_int_equal(rot_write(rot, true), TIERS_BUSY);
    expect_absent(rot, number);
    mover_run(rot);
    expect_lost(rot, number);
}

ROT_TEST(one_retry_is_enough_for_several_damaged_segments)
{
    struct rot *rot = *test_state;
    tiers_repair_attend(rot->from->tiers, found_ignore, NULL);
    value_damage(rot, value_damage(rot, 0, true, false) + 100, true, false);
    assert_int_equal(rot_write(rot, false), TIERS_BUSY);
    assert_int_equal(fixture_stats(rot->from).damaged_segments, 2);
    mover_run(rot);
    assert_int_equal(copies_supply(rot), 2);
    assert_int_equal(rot_write(rot, false), 0);
    assert_int_equal(rot_install(rot, lost_refuse), 0);
    rot_expect_copy(rot, KEYS);
}

/* Compaction leaves such a segment on a full disk. */
ROT_TEST(sound_values_of_a_damaged_segment_need_no_repair)
{
    struct rot *rot = *test_state;
    struct warm_item item;
    rot_key(rot, 0, true, &item);
    damaged_segment_note(rot->from->tiers->mover, item.location.segment, DAMAGED_SEGMENT_UNREAD);
    assert_int_equal(rot_write(rot, false), 0);
    assert_int_equal(fixture_stats(rot->from).damages_found, 0);
    assert_int_equal(rot_install(rot, lost_refuse), 0);
    rot_expect_copy(rot, KEYS);
}

ROT_TEST(a_writing_never_differs_from_an_earlier_one)
{
    struct rot *rot = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape again = {0};
    const size_t number = value_damage(rot, 0, false, false);
    assert_int_equal(tiers_checkpoint_open(rot->from->tiers, &checkpoint), 0);
    tiers_checkpoint_allow_lost(checkpoint);
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, &rot->tape), 0);
    /* The marker stays although there is a good copy now. */
    tiers_repair_attend(rot->from->tiers, found_ignore, NULL);
    rot->from->clock_ms += 5000;
    assert_int_equal(copies_supply(rot), 1);
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, &again), 0);
    assert_int_equal(again.n, rot->tape.n);
    assert_memory_equal(again.bytes, rot->tape.bytes, again.n);
    /* No marker takes the place of a value that has left. */
    tiers_repair_attend(rot->from->tiers, NULL, NULL);
    value_damage(rot, number + 1, false, false);
    again.n = 0;
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, &again), TIERS_BUSY);
    assert_memory_equal(again.bytes, rot->tape.bytes, again.n);
    tiers_checkpoint_close(checkpoint);
    free(again.bytes);
}

/* The receiver may have the last copy of that value. */
ROT_TEST(a_resumed_installation_reports_earlier_markers_again)
{
    struct rot *rot = *test_state;
    struct tiers_checkpoint_place from = {.ticket = 1};
    struct tiers_position position;
    const size_t number = value_damage(rot, 0, false, false);
    assert_int_equal(rot_write(rot, true), 0);
    rot_expect_named(rot, number);
    rot->tape.n--;
    for (int is_whole = 0; is_whole < 2; is_whole++, rot->tape.n++) {
        rot->tape.at = from.offset;
        assert_int_equal(from.offset != 0, is_whole);
        const struct tiers_checkpoint_choices choices = {.from = from, .lost = rot_name};
        assert_int_equal(tiers_checkpoint_install(rot->to->warm_dir, rot->to->cold_dir, rot_read,
                                                  rot, &choices, &position, NULL, 0) == 0,
                         is_whole);
        rot_expect_named(rot, number);
        tiers_checkpoint_installed(rot->to->warm_dir, &from);
    }
    rot_expect_copy(rot, number);
}

static atomic_bool supplies;

static void *supplier_run(void *rot)
{
    while (supplies) {
        copies_supply(rot);
        usleep(500);
    }
    return NULL;
}

/* Its segments have dead records, and damage in values, headers of records, and whole blocks. */
ROT_TEST(a_backup_goes_on_with_repaired_cold_values)
{
    struct rot *rot = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    char path[sizeof(rot->from->cold_dir) + 32];
    pthread_t supplier;
    fixture_fill(rot->from, rot->model, 20, 5, VALUE_BYTES);
    assert_int_equal(tiers_flush(rot->from->tiers), 0);
    for (size_t i = 0; i < 4; i++) {
        static const unsigned char zeros[2 * COLD_BLOCK_BYTES];
        struct warm_item item;
        rot_key(rot, 40 * i, true, &item);
        snprintf(path, sizeof(path), "%s/%s", rot->from->cold_dir,
                 cold_name_of(item.location.segment).text);
        const int fd = open(path, O_WRONLY | O_CLOEXEC);
        const off_t at = (off_t)item.location.offset + (i % 2 ? 1 : 100);
        assert_true(pwrite(fd, zeros, i == 2 ? sizeof(zeros) : 16, at) > 0);
        close(fd);
    }
    tiers_repair_attend(rot->from->tiers, found_ignore, NULL);
    supplies = true;
    assert_int_equal(pthread_create(&supplier, NULL, supplier_run, rot), 0);
    assert_int_equal(tiers_checkpoint_open(rot->from->tiers, &checkpoint), 0);
    const int error = tiers_checkpoint_write_again(checkpoint, 0, tape_write, &rot->tape);
    supplies = false;
    assert_int_equal(pthread_join(supplier, NULL), 0);
    assert_int_equal(error, 0);
    assert_true(fixture_stats(rot->from).damages_found >= 4);
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, &rot->tape),
                     TIERS_BUSY);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(tiers_checkpoint_verify(tape_read, &rot->tape, rot->from->warm_dir,
                                             &(struct tiers_checkpoint_findings){0}, &position,
                                             NULL, 0),
                     0);
    assert_int_equal(rot_install(rot, lost_refuse), 0);
    rot_expect_copy(rot, KEYS);
}

ROT_TEST(a_backup_goes_on_with_compressed_ones_too)
{
    struct rot *rot = *test_state;
    model_text_revision = rot->model->revision;
    for (size_t i = 0; i < KEYS; i += 80) { /* Only the short ones are for a dictionary */
        fixture_fill(rot->from, rot->model, i, i + 40, VALUE_BYTES);
        fixture_fill(rot->from, rot->model, i + 40, i + 80, 16 * VALUE_BYTES);
    }
    rot->from->tiers->budgets.warm_bytes = 64u << 10; /* The short ones leave last */
    fixture_settle(rot->from);
    fixture_reopen(rot->from, false);
    a_backup_goes_on_with_repaired_cold_values(test_state);
    model_text_revision = UINT64_MAX;
}

ROT_TEST(a_value_that_waits_is_a_marker_in_no_backup)
{
    struct rot *rot = *test_state;
    struct tiers *tiers = rot->from->tiers;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_damaged damaged;
    const size_t number = value_damage(rot, 0, false, false);
    struct warm_item item;
    char key[32];
    rot_key(rot, number, false, &item);
    tiers_repair_attend(tiers, found_ignore, NULL);
    damage_note(tiers, TIERS_SPACE_USER, key, model_key_text(number, key), &item);
    assert_int_equal(tiers_repair_take(tiers, &damaged), 0);
    tiers_repair_postpone(tiers, &damaged, "n2");
    assert_int_equal(tiers_checkpoint_open(tiers, &checkpoint), 0);
    tiers_checkpoint_allow_lost(checkpoint);
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, &rot->tape),
                     TIERS_BUSY);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(rot_write(rot, true), 0);
    rot_expect_named(rot, number);
}

ROT_TEST(it_gives_way_only_to_writes_that_need_the_room)
{
    struct rot *rot = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    tiers_room_keep(rot->from->tiers, 100 * MIB);
    disk_free_bytes = 1000 * MIB;
    assert_int_equal(tiers_checkpoint_open(rot->from->tiers, &checkpoint), 0);
    disk_free_bytes = 50 * MIB;
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &rot->tape), 0);
    model_put_group(rot->from->tiers, rot->model, 0, 10);
    disk_free_bytes = 300 * MIB;
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &rot->tape), 0);
    disk_free_bytes = 200 * MIB;
    assert_true(tiers_checkpoint_is_in_the_way(checkpoint));
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &rot->tape), TIERS_NO_SPACE);
    tiers_checkpoint_close(checkpoint);
    disk_free_bytes = UINT64_C(1) << 40;
}
