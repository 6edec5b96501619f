/* The room for replaced versions, while keys are overwritten at random and trims come now and then. */
#include "history/period.h"

#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "unit/history/keeper.h"

#define LIMIT       ((uint64_t)2 << 20)
#define NOW_MS      1000
#define KEYS        200 /* One version of each fits into the limit */
#define VALUE_BYTES 8192

static struct period period;
static uint64_t revisions[KEYS];

/* As the history's thread takes it: first the version that the engine reports. */
static void put(struct random *random)
{
    static char value[VALUE_BYTES], command[2 * VALUE_BYTES], payload[2 * VALUE_BYTES];
    const size_t key = random_below(random, KEYS);
    const struct volume_series_change former = {.key = &key,
                                                .key_len = sizeof(key),
                                                .revision = revisions[key],
                                                .until = period_end(&period) + 1,
                                                .entry.op = {.type = COMMAND_OP_PUT,
                                                             .key = &key,
                                                             .key_len = sizeof(key),
                                                             .value = value,
                                                             .value_len = sizeof(value)}};
    random_text(former.until, value, sizeof(value));
    if (former.revision != 0 && former.revision <= volume_series_begin(&period.journal)) {
        assert_int_equal(period_keep_replaced(&period, &former), 0);
    }
    struct command_entry_writer writer;
    const size_t bytes = command_size(COMMAND_WRITE, &former.entry.op, 1);
    command_encode(COMMAND_WRITE, &former.entry.op, 1, NOW_MS, command);
    command_entry_begin(&writer, payload);
    command_entry_add(&writer, command, bytes);
    command_entry_end(&writer);
    const struct log_entry entry = {.type = 1,
                                    .payload = payload,
                                    .bytes = command_entry_begin_size() +
                                             command_entry_item_size(bytes)};
    assert_int_equal(volume_series_add_puts(&period.journal, &entry), 0);
    revisions[key] = former.until;
}

/* A trim copies versions in several steps, and each step makes some copies of the earlier ones needless. */
TEST(needless_versions_leave_the_room_to_new_ones)
{
    char folder[TEMP_FOLDER_PATH_BYTES];
    temp_folder_make(folder);
    const struct volume_series_options options = {
        .directory = folder, .bytes_max = LIMIT, .age_ms_max = NOW_MS, .command_type = 1};
    struct random random;
    random_init(&random, 1);
    assert_int_equal(period_open(&period, &options), 0);
    assert_int_equal(period_restart(&period, &(struct history_place){0}), 0);
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 400; i++) {
            put(&random);
        }
        assert_int_equal(period_sync(&period), 0);
        assert_int_equal(keeper_trim_one(&period, NOW_MS), 0);
        assert_int_equal(period.n_lost, 0);
        assert_int_equal(period_oldest(&period), volume_series_begin(&period.journal) + 1);
        assert_in_range(period_bytes(&period), 0, LIMIT / 2 * 3);
    }
    period_close(&period);
    temp_folder_remove(folder);
}
