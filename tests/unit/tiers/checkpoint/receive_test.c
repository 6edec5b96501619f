/* Streams of senders that check nothing, as those of earlier releases: every frame has its right hash. */
#include "unit/tiers/checkpoint/rot.h"

#include "tiers/checkpoint/frame.h"
#include "tiers/warm/copy.h"

#define HEADER_BYTES CHECKPOINT_FRAME_HEADER_BYTES

static size_t frame_bytes(const unsigned char *frame)
{
    return HEADER_BYTES + bytes_little_endian_get(frame + 4, 4);
}

static bool is_dictionaries(const unsigned char *frame)
{
    return frame[0] == CHECKPOINT_FRAME_ROWS && frame[HEADER_BYTES] == WARM_COPY_DICTIONARIES;
}

/* Hashes all frames again, without those of that segment (0: none). The dictionaries go behind the other rows. */
static void tape_forge(struct rot *rot, uint64_t segment)
{
    struct tape forged = {0};
    struct checkpoint_writer writer = {.sink = tape_write, .context = &forged};
    const unsigned char *held = NULL;
    for (size_t at = 0; at < rot->tape.n; at += frame_bytes(rot->tape.bytes + at)) {
        const unsigned char *frame = rot->tape.bytes + at;
        if (held != NULL && frame[0] != CHECKPOINT_FRAME_ROWS) {
            assert_int_equal(checkpoint_frame_write(&writer, CHECKPOINT_FRAME_ROWS,
                                                    held + HEADER_BYTES,
                                                    frame_bytes(held) - HEADER_BYTES),
                             0);
            held = NULL;
        }
        if (is_dictionaries(frame)) {
            held = frame;
        } else if (frame[0] != CHECKPOINT_FRAME_SEGMENT ||
                   bytes_little_endian_get(frame + HEADER_BYTES, 8) != segment) {
            assert_int_equal(checkpoint_frame_write(&writer, frame[0], frame + HEADER_BYTES,
                                                    frame_bytes(frame) - HEADER_BYTES),
                             0);
        }
    }
    free(rot->tape.bytes);
    rot->tape = forged;
}

static int verify(struct rot *rot)
{
    const struct tiers_checkpoint_findings findings = {.damaged = rot_name, .context = rot};
    struct tiers_position position;
    rot->tape.at = 0;
    return tiers_checkpoint_verify(tape_read, &rot->tape, rot->to->folder, &findings, &position,
                                   NULL, 0);
}

static void expect_refused(struct rot *rot, size_t number)
{
    struct tiers_position position;
    tape_forge(rot, 0);
    assert_int_equal(verify(rot), TIERS_CORRUPT);
    rot_expect_named(rot, number);
    assert_int_equal(rot_install(rot, NULL), TIERS_CORRUPT);
    rot_rewind(rot);
    const struct tiers_checkpoint_choices choices = {.takes_damage = true};
    assert_int_equal(tiers_checkpoint_install(rot->to->warm_dir, rot->to->cold_dir, tape_read,
                                              &rot->tape, &choices, &position, NULL, 0),
                     0);
    rot_expect_copy(rot, number);
}

ROT_TEST(a_damaged_value_is_named_and_refused)
{
    struct rot *rot = *test_state;
    for (int way = 0; way < 3; way++) {
        struct warm_item item;
        const size_t number = rot_key(rot, 5, way > 0, &item);
        assert_int_equal(rot_write(rot, false), 0);
        unsigned char *value = rot_find(rot, number, rot->tape.bytes, rot->tape.n);
        value[100] ^= 1;
        if (way == 2) {
            rot_record_seal(value, &item);
        }
        expect_refused(rot, number);
    }
}

ROT_TEST(a_value_whose_dictionary_comes_later_is_checked_too)
{
    struct rot *rot = *test_state;
    struct warm_item item;
    model_text_revision = rot->model->revision;
    for (int i = 0; i < 3; i++) {
        fixture_fill(rot->from, rot->model, 0, KEYS, 2000);
        fixture_settle(rot->from);
    }
    const size_t number = rot_key(rot, 0, false, &item);
    assert_int_not_equal(item.dictionary, 0);
    assert_int_equal(rot_write(rot, false), 0);
    tape_forge(rot, 0);
    assert_int_equal(verify(rot), 0);
    assert_int_equal(rot_install(rot, NULL), 0);
    unsigned char *frame = memmem(rot->tape.bytes, rot->tape.n, item.frame, item.frame_len);
    assert_non_null(frame);
    frame[item.frame_len / 2] ^= 1;
    expect_refused(rot, number);
    model_text_revision = UINT64_MAX;
}

ROT_TEST(a_missing_segment_is_noticed)
{
    struct rot *rot = *test_state;
    struct warm_item item;
    rot_key(rot, 0, true, &item);
    assert_int_equal(rot_write(rot, false), 0);
    tape_forge(rot, item.location.segment);
    assert_int_equal(verify(rot), TIERS_CORRUPT);
    assert_non_null(strstr(rot->named, "key/"));
    assert_int_equal(rot_install(rot, NULL), TIERS_CORRUPT);
}

/* Also in its header, where a wrong length would lead past live records. */
ROT_TEST(damage_anywhere_in_a_dead_record_is_harmless)
{
    struct rot *rot = *test_state;
    struct warm_item item;
    char key[32];
    const size_t number = rot_key(rot, 5, true, &item);
    const size_t key_len = model_key_text(number, key);
    model_delete_group(rot->from->tiers, rot->model, number);
    assert_int_equal(tiers_flush(rot->from->tiers), 0);
    assert_int_equal(rot_write(rot, false), 0);
    tape_forge(rot, 0);
    rot->model->keys[number].meta = item.meta;
    assert_null(rot_find(rot, number, rot->tape.bytes, rot->tape.n)); /* Its value has not left */
    const unsigned char *found = memmem(rot->tape.bytes, rot->tape.n, key, key_len);
    assert_non_null(found);
    const size_t at = (size_t)(found - rot->tape.bytes) - COLD_RECORD_HEADER_BYTES;
    for (size_t i = 0; i < 2; i++) {
        rot->tape.bytes[at + 13] ^= 0x40;
        rot->tape.bytes[at + 17] ^= 0x40;
        memset(rot->tape.bytes + at, 0, i * 512);
        tape_forge(rot, 0);
        assert_int_equal(verify(rot), 0);
        assert_int_equal(rot_install(rot, NULL), 0);
        rot_expect_copy(rot, KEYS);
    }
}

static int install_into(struct rot *rot, uint64_t map_bytes, bool *ret_map_is_full)
{
    struct fixture *to = rot->to;
    struct tiers_position position;
    const struct tiers_checkpoint_choices choices = {.warm_map_bytes = map_bytes,
                                                     .ret_map_is_full = ret_map_is_full};
    rot_rewind(rot);
    return tiers_checkpoint_install(to->warm_dir, to->cold_dir, tape_read, &rot->tape, &choices,
                                    &position, to->text, sizeof(to->text));
}

ROT_TEST(a_state_beyond_the_map_is_refused)
{
    struct rot *rot = *test_state;
    bool map_is_full = false;
    assert_int_equal(rot_write(rot, false), 0);
    assert_int_equal(install_into(rot, 16u << 20, &map_is_full), 0);
    assert_false(map_is_full);
    assert_int_equal(install_into(rot, 256u << 10, &map_is_full), TIERS_NO_SPACE);
    assert_true(map_is_full);
    assert_non_null(strstr(rot->to->text, "warm_map_bytes"));
}
