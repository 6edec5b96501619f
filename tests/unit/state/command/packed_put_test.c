/* Packing an entry's puts and unpacking them gives the same bytes, or an error. */
#include "lib/test.h"

#include "lib/random.h"
#include "lib/shared_dictionary.h"
#include "state/command/packed_put.h"
#include "state/command/signature.h"

#define ROOM_BYTES (64 << 10)

static char text[TIERS_FRAME_VALUE_BYTES_MAX + 2];
static unsigned char command[ROOM_BYTES], plain[ROOM_BYTES], packed[ROOM_BYTES], again[ROOM_BYTES];
static size_t plain_bytes, packed_bytes;
static struct tiers_shared *shared;

static struct command_op put_of(const void *value, size_t value_len)
{
    return (struct command_op){
        .type = COMMAND_OP_PUT, .key = "key", .key_len = 3, .value = value, .value_len = value_len};
}

static size_t entry_write(void *entry, size_t bytes, const struct command_frames *frames)
{
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, bytes);
    if (frames != NULL) {
        command_entry_add_packed(&writer, command, bytes, frames);
    } else {
        command_entry_add(&writer, command, bytes);
    }
    command_entry_end(&writer);
    return (size_t)(writer.next - writer.base);
}

/* Makes both entries from a signed transaction. Its puts 0, 2 and 5 are worth packing. */
static int set_up(void **state)
{
    static const unsigned char address[COMMAND_ADDRESS_BYTES];
    unsigned char noise[500];
    random_text(1, text, sizeof(text));
    random_mix_fill(1, noise, sizeof(noise));
    shared = shared_dictionary_new(text, sizeof(text));
    struct command_op ops[] = {put_of(text, TIERS_FRAME_VALUE_BYTES_MIN),
                               put_of(text, TIERS_FRAME_VALUE_BYTES_MIN - 1),
                               put_of(text, TIERS_FRAME_VALUE_BYTES_MAX),
                               put_of(text, TIERS_FRAME_VALUE_BYTES_MAX + 1),
                               put_of(noise, sizeof(noise)),
                               put_of(text + 7, 333),
                               {.type = COMMAND_OP_DELETE, .key = "gone", .key_len = 4}};
    ops[2].options = COMMAND_KEEP_FLAGS;
    ops[5].lease = 9;
    ops[5].flags = 3;
    command_encode(COMMAND_TXN, ops, 7, 1, command);
    const size_t bytes = command_sign(command, command_size(COMMAND_TXN, ops, 7),
                                      &(struct command_signature){address, "somebody", 8});
    struct command_frames *frames = command_frames_make(shared, command, bytes);
    assert_non_null(frames);
    plain_bytes = entry_write(plain, bytes, NULL);
    packed_bytes = entry_write(packed, bytes, frames);
    free(frames);
    return 0;
}

static int tear_down(void **state)
{
    tiers_shared_release(shared);
    return 0;
}

TEST_WITH(an_entry_survives_packing, set_up, tear_down)
{
    struct command_entry_view entry;
    assert_int_equal(command_entry_decode(packed, packed_bytes, &entry), 0);
    assert_int_equal(command_entry_unpacked_bytes(entry), plain_bytes);
    assert_int_equal(command_entry_unpack(entry, tiers_shared_dictionary(shared), again), 0);
    assert_memory_equal(again, plain, plain_bytes);

    struct command_view view;
    command_entry_view_next(&entry, &view);
    command_entry_view_next(&entry, &view);
    for (size_t i = 0; i < view.n_ops; i++) {
        struct command_op op;
        command_view_next(&view, &op);
        assert_int_equal(op.packed != NULL, i == 0 || i == 2 || i == 5);
    }
}

TEST_WITH(no_other_dictionary_unpacks_it, set_up, tear_down)
{
    struct tiers_shared *other = shared_dictionary_new(text + 1, 1000);
    struct command_entry_view entry;
    assert_int_equal(command_entry_decode(packed, packed_bytes, &entry), 0);
    assert_int_equal(command_entry_unpack(entry, NULL, again), TIERS_CORRUPT);
    assert_int_equal(command_entry_unpack(entry, tiers_shared_dictionary(other), again),
                     TIERS_CORRUPT);
    tiers_shared_release(other);
}

TEST_WITH(a_damaged_put_gives_no_wrong_value, set_up, tear_down)
{
    struct command_entry_view entry;
    struct command_view view;
    struct command_op put;
    size_t n_refused = 0;
    assert_int_equal(command_entry_decode(packed, packed_bytes, &entry), 0);
    command_entry_view_next(&entry, &view);
    command_entry_view_next(&entry, &view);
    command_view_next(&view, &put);
    for (size_t bit = 0; bit < 8 * (size_t)put.packed_len; bit++) {
        unsigned char *byte = packed + (put.packed - packed) + bit / 8;
        *byte ^= (unsigned char)(1u << bit % 8);
        if (command_entry_decode(packed, packed_bytes, &entry) != 0 ||
            command_entry_unpack(entry, tiers_shared_dictionary(shared), again) != 0) {
            n_refused++;
        } else {
            assert_memory_equal(again, plain, plain_bytes);
        }
        *byte ^= (unsigned char)(1u << bit % 8);
    }
    assert_true(n_refused >= 8 * (size_t)COMMAND_PACKED_HEAD_BYTES);
}
