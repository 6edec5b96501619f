/* Messages, above all over TLS: whole, behind no large one, in few writes, and with bounded memory. */
#include "unit/cluster/peer/wires_fixture.h"

#include "lib/random.h"

#include <dlfcn.h>

#define LARGE_BYTES (32u << 20) /* More than sockets hold */

static size_t n_writes, written_bytes;

int uv_write(uv_write_t *req, uv_stream_t *handle, const uv_buf_t bufs[], unsigned nbufs,
             uv_write_cb cb)
{
    typeof(uv_write) *real;
    *(void **)&real = dlsym(RTLD_NEXT, "uv_write");
    n_writes++;
    for (unsigned i = 0; i < nbufs; i++) {
        written_bytes += bufs[i].len;
    }
    return real(req, handle, bufs, nbufs, cb);
}

static void both_connect(void)
{
    end_open(&ann, TLS_REQUIRED);
    end_open(&bob, TLS_REQUIRED);
    expect_delivery(&ann, &bob);
    expect_delivery(&ann, &bob); /* The first receipt has been written */
    ann.n_done = bob.n_received = 0;
    n_writes = written_bytes = 0;
}

static struct raft_entry entry_of(void *bytes, size_t n)
{
    return (struct raft_entry){.type = RAFT_COMMAND, .buf = {.base = bytes, .len = n}};
}

WIRES_TEST(payloads_of_all_sizes_arrive_whole)
{
    static const size_t sizes[] = {8, 16376, 16384, 16392, 65536, 1 << 20, (2 << 20) + 8};
    static char bytes[(4 << 20) + 32];
    random_text(1, bytes, sizeof(bytes));
    both_connect();
    for (unsigned i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        const size_t n = sizes[i];
        struct raft_entry entries[] = {entry_of(bytes + n + 8, n), entry_of(bytes, n)};
        send_entries(&ann, &bob, 1, entries, 2);
        assert_int_equal(ann.n_done, i); /* Never within the call */
        RUN_UNTIL(bob.n_received == i + 1 && ann.n_done == i + 1);
        assert_int_equal(bob.payload_bytes, 2 * n);
        assert_true(memcmp(bob.payload, bytes + n + 8, n) == 0);
        assert_true(memcmp(bob.payload + n, bytes, n) == 0);
    }
}

WIRES_TEST(a_plain_write_goes_on_where_the_socket_was_full)
{
    static char large[LARGE_BYTES];
    struct raft_entry entry = entry_of(large, sizeof(large));
    random_text(1, large, sizeof(large));
    end_open(&ann, TLS_OFF);
    end_open(&bob, TLS_OFF);
    expect_delivery(&ann, &bob);
    ann.n_done = bob.n_received = 0;
    send_entries(&ann, &bob, 1, &entry, 1);
    assert_int_equal(ann.n_done, 0);
    RUN_UNTIL(bob.n_received == 1 && ann.n_done == 1);
    assert_true(memcmp(bob.payload, large, sizeof(large)) == 0);
}

WIRES_TEST(a_message_of_many_entries_is_one_write_of_full_records)
{
    static char bytes[64][64];
    struct raft_entry entries[64];
    for (size_t i = 0; i < 64; i++) {
        entries[i] = entry_of(bytes[i], 32);
    }
    both_connect();
    send_entries(&ann, &bob, 1, entries, 64);
    assert_int_equal(n_writes, 1);
    RUN_UNTIL(bob.n_received == 1);
    const struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                         .append_entries = {.entries = entries, .n_entries = 64}};
    const size_t plain_bytes = message_head_bytes(&message) + bob.payload_bytes;
    assert_int_equal(n_writes, 1);
    assert_int_equal(written_bytes, plain_bytes + (plain_bytes / 16384 + 1) * 22);
}

WIRES_TEST(a_connection_outlives_its_key)
{
    enum { MESSAGES = 17000 };
    both_connect();
    send_term(&ann, &bob, 1);
    const size_t message_bytes = written_bytes;
    for (raft_term term = 2; term <= MESSAGES; term++) {
        send_term(&ann, &bob, term);
    }
    RUN_UNTIL(bob.n_received == MESSAGES && ann.n_done == MESSAGES);
    assert_int_equal(bob.term, MESSAGES);
    assert_int_equal(bob.n_asked, 1);
    assert_int_equal(written_bytes, MESSAGES * message_bytes + 27); /* One KeyUpdate */
}

WIRES_TEST(a_large_message_may_be_the_first_of_a_connection)
{
    static char large[1 << 20];
    struct raft_entry entry = entry_of(large, sizeof(large));
    end_open(&ann, TLS_REQUIRED);
    end_open(&bob, TLS_REQUIRED);
    send_entries(&ann, &bob, 1, &entry, 1);
    RUN_UNTIL(bob.n_received == 1 && ann.n_done == 1);
    assert_int_equal(bob.payload_bytes, sizeof(large));
}

WIRES_TEST(a_heartbeat_overtakes_a_large_message)
{
    static char large[1 << 20];
    struct raft_entry entry = entry_of(large, sizeof(large));
    both_connect();
    send_entries(&ann, &bob, 1, &entry, 1);
    send_term(&ann, &bob, 2);
    RUN_UNTIL(bob.n_received == 2);
    assert_int_equal(bob.term, 1);
}

/* Returns the payload of both messages. */
static unsigned char *send_to_one_that_does_not_read(void)
{
    static unsigned char large[LARGE_BYTES];
    struct raft_entry entry = entry_of(large, sizeof(large));
    large[LARGE_BYTES - 1] = 7;
    both_connect();
    bob.is_paused = true;
    send_entries(&ann, &bob, 1, &entry, 1);
    send_entries(&ann, &bob, 2, &entry, 1);
    for (int i = 0; i < 100; i++) {
        turn();
    }
    assert_int_equal(ann.n_done, 0);
    assert_in_range(written_bytes, 1, LARGE_BYTES - 1);
    return large;
}

WIRES_TEST(messages_for_a_peer_that_does_not_read_are_not_copied)
{
    unsigned char *large = send_to_one_that_does_not_read();
    bob.is_paused = false;
    RUN_UNTIL(bob.n_received == 2 && ann.n_done == 2);
    assert_true(memcmp(bob.payload, large, LARGE_BYTES) == 0);
}

WIRES_TEST(the_end_of_such_a_peer_gives_up_what_waits)
{
    send_to_one_that_does_not_read();
    end_close(&bob);
    bob.is_paused = false;
    RUN_UNTIL(ann.n_done == 2);
    end_open(&bob, TLS_REQUIRED);
    expect_delivery(&ann, &bob);
}

WIRES_TEST(closing_gives_up_everything_at_once)
{
    send_to_one_that_does_not_read();
    end_close(&ann);
    assert_int_equal(ann.n_done, 2);
    end_open(&ann, TLS_REQUIRED);
    n_writes = 0;
    send_term(&ann, &bob, 3);
    RUN_UNTIL(n_writes == 1); /* In the handshake */
    end_close(&ann);
    assert_int_equal(ann.n_done, 3);
}
