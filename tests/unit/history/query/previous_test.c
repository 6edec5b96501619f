/* The versions that changes have replaced, and what finding them costs. */
#include "lib/test.h"

#include "history/history.h"
#include "unit/history/keeper.h"

#include <stdio.h>
#include <string.h>

#define KEYS   500
#define ROUNDS 4

static struct story story;
static struct keeper keeper;
static struct history_changes answer;
static size_t n_blocks_read;

typeof(block_read) block_read_real __asm__("__real_block_read");
typeof(block_read) block_read_counted __asm__("__wrap_block_read");

int block_read_counted(int fd, uint64_t volume, uint64_t number, void *ret_block)
{
    n_blocks_read++;
    return block_read_real(fd, volume, number, ret_block);
}

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    keeper_open(&keeper, &story, "history", 64u << 20);
    story_go_on(&story); /* Raises the cluster's version */
    return result;
}

static int all_close(void **state)
{
    history_changes_free(&answer);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

/* Writes each key in a revision of its own, and not in key order. The value is the round. */
static void all_put(unsigned round)
{
    static char texts[KEYS][40];
    static struct command_op ops[KEYS];
    const char value = (char)round;
    for (unsigned i = 0; i < KEYS; i++) {
        const int n = snprintf(texts[i], 40, "many/%05u/0", (i * 7 + round * 31) % KEYS);
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = texts[i],
                                     .key_len = (size_t)n,
                                     .value = &value,
                                     .value_len = 1};
    }
    story_tell(&story, COMMAND_WRITE, ops, KEYS, 1);
    keeper_follow(&keeper);
}

/* The previous versions lie in an older volume, in the change's own, and in the one being written. */
TEST_WITH(an_index_is_passed_once_for_many_changes, all_open, all_close)
{
    uint64_t after = 0;
    for (unsigned round = 0; round <= ROUNDS; round++) {
        all_put(round);
        after = round == 0 ? period_end(&keeper.period) : after;
        if (round == 0 || round == 2) {
            assert_int_equal(volume_series_finish(&keeper.period.journal), 0);
        }
    }
    answer = (struct history_changes){.after = after, .bytes_max = 4u << 20, .with_previous = true};
    n_blocks_read = 0;
    assert_int_equal(history_changes_find(&keeper.period, &answer, period_end(&keeper.period)), 0);
    assert_int_equal(answer.n, ROUNDS * KEYS);
    for (size_t i = 0; i < answer.n; i++) {
        const struct history_change *change = &answer.changes[i], *previous = change->previous;
        assert_non_null(previous);
        assert_memory_equal(previous->key, change->key, change->key_len);
        assert_int_equal(*(const char *)previous->value, i / KEYS);
    }
    assert_in_range(n_blocks_read, 1, KEYS / 4);
}
