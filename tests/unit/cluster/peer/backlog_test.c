/* What a connection carries, over links that are only arithmetic: a speed, a round trip, an endless queue. */
#include "lib/test.h"

#include "cluster/peer/backlog.h"

#define MBIT         125 /* Bytes in a millisecond */
#define RECEIPTS_MAX 128

static char payload[4 << 20];
static struct backlog backlog;
static unsigned n_done;

static struct {
    double bytes_per_ms, round_trip_ms;
    double free_ms; /* When it has carried all that it was given */
    double wait_ms_max;
    double receipts_ms[RECEIPTS_MAX];
    size_t n_slices, n_receipts;
    uint64_t now_ms;
} line;

static void on_done(void *owner)
{
    n_done++;
}

static void line_open(double bytes_per_ms, double round_trip_ms)
{
    backlog_clear(&backlog);
    line = (typeof(line)){
        .bytes_per_ms = bytes_per_ms, .round_trip_ms = round_trip_ms, .now_ms = 1000};
    n_done = 0;
    assert_true(backlog_receive(&backlog, SLICE_RECEIPT, SLICE_RECEIPT_BYTES, line.now_ms));
}

static void carry(struct send_item *sending)
{
    const double now_ms = (double)line.now_ms;
    line.free_ms = (line.free_ms > now_ms ? line.free_ms : now_ms) +
                   (double)sending->bytes / line.bytes_per_ms;
    if (line.free_ms - now_ms > line.wait_ms_max) {
        line.wait_ms_max = line.free_ms - now_ms;
    }
    if ((unsigned char)sending->buffers[0].base[0] == MESSAGE_SLICE) {
        line.receipts_ms[line.n_slices++ % RECEIPTS_MAX] = line.free_ms + line.round_trip_ms;
    }
    send_item_end(sending);
}

static void carry_all(void)
{
    for (struct send_item *next; (next = backlog_next(&backlog, line.now_ms)) != NULL;) {
        carry(next);
    }
}

/* Whether it passes at once. */
static bool offer(raft_term term, size_t bytes)
{
    struct raft_entry entry = {.type = RAFT_COMMAND, .buf = {.base = payload, .len = bytes}};
    const struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .append_entries = {.term = term, .entries = &entry, .n_entries = bytes > 0}};
    struct send_item *sending = send_item_of_message(&message);
    assert_non_null(sending);
    sending->done = on_done;
    const bool waits = backlog_add(&backlog, &message, sending, line.now_ms);
    if (!waits) {
        carry(sending);
    }
    carry_all();
    return !waits;
}

static void turn(void)
{
    while (line.n_receipts < line.n_slices &&
           line.receipts_ms[line.n_receipts % RECEIPTS_MAX] <= (double)line.now_ms) {
        line.n_receipts++;
        assert_true(backlog_receive(&backlog, SLICE_RECEIPT, SLICE_RECEIPT_BYTES, line.now_ms));
    }
    carry_all();
    line.now_ms++;
}

TEST(links_are_kept_busy_and_their_queues_short)
{
    static const struct {
        double mbit, round_trip_ms;
    } links[] = {{1, 0}, {1, 100}, {10, 1}, {10, 300}, {100, 50}, {1000, 0}};
    static const size_t sizes[] = {1000, 50000, sizeof(payload)};
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]) * 3; i++) {
        const double round_trip_ms = links[i / 3].round_trip_ms;
        const size_t bytes = sizes[i % 3], n = 2 * sizeof(payload) / bytes;
        line_open(links[i / 3].mbit * MBIT, round_trip_ms);
        const double until_ms = (double)line.now_ms + 15 * (round_trip_ms + 1) +
                                1.1 * (double)(n * (bytes + 80)) / line.bytes_per_ms;
        for (size_t k = 0; k < n; k++) {
            offer(1, bytes);
        }
        while (n_done < n) {
            assert_true((double)line.now_ms < until_ms);
            turn();
        }
        assert_true(line.wait_ms_max < 550 + round_trip_ms);
    }
}

TEST(a_link_may_have_become_narrow_during_a_pause)
{
    line_open(1000 * MBIT, 0);
    offer(1, sizeof(payload));
    for (int i = 0; i < 200; i++) {
        turn();
    }
    assert_int_equal(n_done, 1);
    line.bytes_per_ms = MBIT;
    offer(1, sizeof(payload));
    for (int i = 0; i < 5000; i++) {
        turn();
    }
    assert_true(line.wait_ms_max < 550);
}

TEST(heartbeats_and_some_small_batches_overtake_but_entries_do_not)
{
    line_open(MBIT, 0);
    assert_true(offer(1, 8));
    assert_false(offer(1, sizeof(payload)));
    turn();
    assert_false(offer(1, 8));
    assert_true(offer(0, 3000));
    assert_false(offer(0, 3000));
    assert_true(offer(1, 0));
    backlog_clear(&backlog);
    assert_int_equal(n_done, 6);
}

TEST(a_wrong_or_needless_receipt_is_refused)
{
    line_open(MBIT, 0);
    assert_false(backlog_receive(&backlog, SLICE_RECEIPT, SLICE_RECEIPT_BYTES, line.now_ms));
    assert_false(backlog_receive(&backlog, "TJ", 2, line.now_ms));
}
