/* Frames without heads: the head comes back exactly, and any other frame stays whole. */
#include "lib/test.h"

#include "warm/block/frame.h"

#include <stdio.h>
#include <zstd.h>

#define VALUE_BYTES_MAX 100000

static const struct warm_dictionaries no_dictionaries;
static char value[VALUE_BYTES_MAX + 32];
static unsigned char frame[ZSTD_COMPRESSBOUND(VALUE_BYTES_MAX)];

/* Compresses a text that repeats after `period` numbers. */
static struct warm_item item_make(uint32_t value_len, unsigned period)
{
    for (unsigned i = 0, n = 0; n < value_len; i++) {
        n += (unsigned)sprintf(value + n, "\"limit\":%u,", i % period * 7919);
    }
    const size_t n = ZSTD_compress(frame, sizeof(frame), value, value_len, 1);
    assert_false(ZSTD_isError(n));
    return (struct warm_item){.value_len = value_len, .frame = frame, .frame_len = (uint32_t)n};
}

TEST(the_head_comes_back_for_each_size_of_its_length)
{
    static const uint32_t lengths[] = {64, 255, 256, 257, 65791, 65792, VALUE_BYTES_MAX};
    for (size_t i = 0; i < sizeof(lengths) / sizeof(*lengths); i++) {
        struct warm_item item = item_make(lengths[i], 2);
        const size_t frame_len = item.frame_len;
        assert_true(warm_frame_strip(&no_dictionaries, &item));
        assert_in_range(frame_len - item.frame_len, 9, 12);
        assert_false(warm_frame_strip(&no_dictionaries, &item));

        struct warm_frame_buffer room;
        const MDB_val whole = warm_frame_whole(&no_dictionaries, &item, &room);
        assert_int_equal(whole.mv_size, frame_len);
        assert_int_equal(warm_frame_whole_len(&no_dictionaries, &item), frame_len);
        assert_memory_equal(whole.mv_data, frame, frame_len);
    }
}

TEST(a_long_frame_stays_whole)
{
    struct warm_item item = item_make(20000, 100000);
    assert_true(item.frame_len > WARM_FRAME_HEAD_BYTES_MAX + WARM_HEADLESS_BYTES_MAX);
    assert_false(warm_frame_strip(&no_dictionaries, &item));
}

TEST(a_damaged_head_is_not_mended)
{
    const struct warm_item sound = item_make(200, 2);
    for (size_t bit = 0; bit < 8 * 9; bit++) {
        struct warm_item item = sound;
        frame[bit / 8] ^= (unsigned char)(1u << bit % 8);
        assert_false(warm_frame_strip(&no_dictionaries, &item));
        frame[bit / 8] ^= (unsigned char)(1u << bit % 8);
    }
}
