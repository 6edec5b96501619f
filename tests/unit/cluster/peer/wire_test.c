/* Two wires on loopback, and peers that break the rules: they vanish, read slowly, or send half a
 * message. */
#include "lib/test.h"

#include "cluster/peer/checksums.h"
#include "cluster/peer/messages.h"
#include "cluster/peer/wire.h"
#include "lib/port.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SELF            1
#define PEER            2
#define STRANGER        3
#define LARGE_BYTES     (8u << 20)
#define DESCRIPTORS_MAX 1024

struct end {
    struct wire *wire; /* NULL: not open */
    char address[32];
    unsigned n_received;
    struct raft_message last; /* Without what it pointed to */
    raft_term term;           /* Of the last vote */
    unsigned n_out_of_order;
    size_t payload_bytes;
    unsigned char first_byte, last_byte;
    uint64_t expects;  /* The incarnation that it names in its calls */
    uint64_t expected; /* The one that its last caller named */
    unsigned n_calls;
};

struct fixture {
    uv_loop_t loop;
    struct end self, peer;
    unsigned n_done; /* Messages that are written or given up */
    unsigned char *large;
};

/* ---- The ends ---- */

static bool admit(void *context, const struct preamble *preamble)
{
    struct end *end = context;

    end->expected = preamble->incarnation;
    end->n_calls++;
    return preamble->source != STRANGER;
}

static void introduce(void *context, raft_id destination, struct preamble *preamble)
{
    assert_int_equal(preamble->destination, destination);
    preamble->cluster_id = 7;
    preamble->incarnation = ((struct end *)context)->expects;
}

static void received(void *context, struct raft_message *message)
{
    struct end *end = context;

    end->n_received++;
    end->last = *message;
    if (message->type == RAFT_REQUEST_VOTE) {
        end->n_out_of_order += message->request_vote.term < end->term;
        end->term = message->request_vote.term;
    }
    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        const struct raft_append_entries *append = &message->append_entries;
        const struct raft_buffer *last = &append->entries[append->n_entries - 1].buf;
        end->payload_bytes = 0;
        for (unsigned i = 0; i < append->n_entries; i++) {
            assert_ptr_equal(append->entries[i].batch, append->entries[0].batch);
            end->payload_bytes += append->entries[i].buf.len;
        }
        end->first_byte = *(unsigned char *)append->entries[0].buf.base;
        end->last_byte = ((unsigned char *)last->base)[last->len - 1];
    }
    message_free(message);
}

static const struct wire_callbacks callbacks = {
    .admit = admit, .introduce = introduce, .received = received};

static void end_open(struct fixture *fixture, struct end *end, raft_id id)
{
    char error_text[256] = "";

    if (wire_open(&fixture->loop, end->address, NULL, &callbacks, end, &end->wire, error_text,
                  sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_int_equal(wire_start(end->wire, id, end->address), 0);
}

static void end_close(struct end *end)
{
    if (end->wire != NULL) {
        wire_close(end->wire);
    }
    end->wire = NULL;
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));

    assert_non_null(fixture);
    fixture->large = calloc(1, LARGE_BYTES);
    assert_non_null(fixture->large);
    assert_int_equal(uv_loop_init(&fixture->loop), 0);
    snprintf(fixture->self.address, sizeof(fixture->self.address), "127.0.0.1:%d", port_free());
    snprintf(fixture->peer.address, sizeof(fixture->peer.address), "127.0.0.1:%d", port_free());
    end_open(fixture, &fixture->self, SELF);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    end_close(&fixture->self);
    end_close(&fixture->peer);
    uv_run(&fixture->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&fixture->loop), 0);
    free(fixture->large);
    free(fixture);
    return 0;
}

static void on_done(void *owner)
{
    ((struct fixture *)owner)->n_done++;
}

/* Sends a vote in that term. */
static void send_term(struct fixture *fixture, raft_term term)
{
    const struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                         .server_id = PEER,
                                         .server_address = fixture->peer.address,
                                         .request_vote = {.version = 2, .term = term}};

    assert_int_equal(wire_send(fixture->self.wire, &message, on_done, fixture), 0);
}

static void send_large(struct fixture *fixture)
{
    struct raft_entry entries[] = {
        {.type = RAFT_COMMAND, .buf = {.base = fixture->large, .len = 8}},
        {.type = RAFT_COMMAND, .buf = {.base = fixture->large + 8, .len = LARGE_BYTES - 16}},
        {.type = RAFT_COMMAND, .buf = {.base = fixture->large, .len = 8}}};
    const struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                         .server_id = PEER,
                                         .server_address = fixture->peer.address,
                                         .append_entries = {.entries = entries, .n_entries = 3}};

    assert_int_equal(wire_send(fixture->self.wire, &message, on_done, fixture), 0);
}

static void wait_done(struct fixture *fixture, unsigned n)
{
    while (fixture->n_done < n) {
        uv_run(&fixture->loop, UV_RUN_ONCE);
    }
    assert_int_equal(fixture->n_done, n);
}

static void wait_received(struct fixture *fixture, struct end *end, unsigned n)
{
    while (end->n_received < n) {
        uv_run(&fixture->loop, UV_RUN_ONCE);
    }
}

/* Lets both ends notice what the other has closed. */
static void wait_for_silence(struct fixture *fixture)
{
    for (int i = 0; i < 50; i++) {
        uv_run(&fixture->loop, UV_RUN_NOWAIT);
        usleep(1000);
    }
}

/* ---- A peer made of plain sockets ---- */

static struct sockaddr_in socket_address(const char *address)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    name.sin_port = htons((uint16_t)strtol(strchr(address, ':') + 1, NULL, 10));
    return name;
}

static int plain_listen(const struct fixture *fixture)
{
    const struct sockaddr_in name = socket_address(fixture->peer.address);
    const int yes = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

static int plain_accept(struct fixture *fixture, int listener)
{
    int fd;

    while ((fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) < 0) {
        uv_run(&fixture->loop, UV_RUN_ONCE);
    }
    return fd;
}

static int plain_connect(const struct fixture *fixture, raft_id source)
{
    const struct sockaddr_in name = socket_address(fixture->self.address);
    const struct preamble preamble = {
        .kind = PREAMBLE_RAFT, .source = source, .destination = SELF, .address = "peer:1"};
    unsigned char bytes[PREAMBLE_BYTES];
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    preamble_encode(&preamble, bytes);
    assert_int_equal(send(fd, bytes, sizeof(bytes), 0), sizeof(bytes));
    return fd;
}

static void wait_for_end(struct fixture *fixture, int fd)
{
    char receipts[64];

    for (ssize_t n; (n = recv(fd, receipts, sizeof(receipts), MSG_DONTWAIT)) != 0;) {
        if (n < 0) {
            uv_run(&fixture->loop, UV_RUN_ONCE);
        }
    }
    close(fd);
}

/* ---- Tests ---- */

TEST_WITH(messages_arrive_in_order_with_their_sender, setup, teardown)
{
    struct fixture *fixture = *test_state;

    end_open(fixture, &fixture->peer, PEER);
    for (raft_term term = 1; term <= 100; term++) {
        send_term(fixture, term);
        if (term == 50) {
            wait_received(fixture, &fixture->peer, 50);
        }
    }
    wait_received(fixture, &fixture->peer, 100);
    wait_done(fixture, 100);
    assert_int_equal(fixture->peer.last.request_vote.term, 100);
    assert_int_equal(fixture->peer.last.server_id, SELF);
}

/* More than fit into one write, and a large one, which the others overtake. */
TEST_WITH(corked_messages_wait_and_arrive_in_order, setup, teardown)
{
    struct fixture *fixture = *test_state;

    end_open(fixture, &fixture->peer, PEER);
    send_term(fixture, 1);
    wait_received(fixture, &fixture->peer, 1);
    wait_for_silence(fixture); /* The first receipt is read */
    wire_cork(fixture->self.wire, true);
    for (raft_term term = 2; term <= 40; term++) {
        send_term(fixture, term);
        if (term == 20) {
            send_large(fixture);
        }
    }
    wait_for_silence(fixture);
    assert_int_equal(fixture->peer.n_received, 1);
    wire_cork(fixture->self.wire, false);
    send_term(fixture, 41);
    wait_received(fixture, &fixture->peer, 42);
    wait_done(fixture, 42);
    assert_int_equal(fixture->peer.term, 41);
    assert_int_equal(fixture->peer.n_out_of_order, 0);
    assert_int_equal(fixture->peer.last.type, RAFT_APPEND_ENTRIES);
}

/* With Nagle's algorithm a message would wait up to 40 ms for the acknowledgement of the one
 * before. */
TEST_WITH(no_message_waits_for_nagle, setup, teardown)
{
    struct fixture *fixture = *test_state;
    unsigned n = 0;

    end_open(fixture, &fixture->peer, PEER);
    send_term(fixture, 1);
    wait_received(fixture, &fixture->peer, 1);
    for (int fd = 0; fd < DESCRIPTORS_MAX; fd++) {
        struct sockaddr_in name;
        socklen_t name_bytes = sizeof(name);
        int no_delay = 0;
        socklen_t bytes = sizeof(no_delay);
        if (getpeername(fd, (struct sockaddr *)&name, &name_bytes) == 0 &&
            getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &no_delay, &bytes) == 0) {
            assert_int_not_equal(no_delay, 0);
            n++;
        }
    }
    assert_int_equal(n, 2); /* Both ends */
}

TEST_WITH(large_entries_arrive_whole, setup, teardown)
{
    struct fixture *fixture = *test_state;

    fixture->large[0] = 3;
    fixture->large[7] = 4;
    end_open(fixture, &fixture->peer, PEER);
    send_large(fixture);
    send_term(fixture, 9);
    wait_received(fixture, &fixture->peer, 2);
    assert_int_equal(fixture->peer.payload_bytes, LARGE_BYTES);
    assert_int_equal(fixture->peer.first_byte, 3);
    assert_int_equal(fixture->peer.last_byte, 4);
    assert_int_equal(fixture->peer.term, 9);
}

TEST_WITH(a_message_waits_for_a_peer_that_is_starting, setup, teardown)
{
    struct fixture *fixture = *test_state;
    const uint64_t begun_ms = uv_now(&fixture->loop);

    send_term(fixture, 5);
    while (uv_now(&fixture->loop) < begun_ms + 300) {
        uv_run(&fixture->loop, UV_RUN_ONCE);
    }
    assert_int_equal(fixture->n_done, 0);
    end_open(fixture, &fixture->peer, PEER);
    wait_received(fixture, &fixture->peer, 1);
}

TEST_WITH(messages_for_an_absent_peer_are_given_up, setup, teardown)
{
    struct fixture *fixture = *test_state;

    send_term(fixture, 5);
    send_large(fixture);
    wait_done(fixture, 2);
}

TEST_WITH(the_first_message_to_a_restarted_peer_arrives, setup, teardown)
{
    struct fixture *fixture = *test_state;

    end_open(fixture, &fixture->peer, PEER);
    for (unsigned i = 1; i <= 3; i++) {
        send_term(fixture, i);
        wait_received(fixture, &fixture->peer, i);
        end_close(&fixture->peer);
        /* Until the other end has noticed. */
        for (int turn = 0; turn < 20; turn++) {
            uv_run(&fixture->loop, UV_RUN_NOWAIT);
        }
        end_open(fixture, &fixture->peer, PEER);
    }
}

TEST_WITH(a_slow_peer_delays_nobody_and_its_end_gives_up_what_waits, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct raft_message other = {.type = RAFT_TIMEOUT_NOW, .server_id = SELF};
    int listener = plain_listen(fixture);

    send_large(fixture);
    send_large(fixture);
    int fd = plain_accept(fixture, listener);
    other.server_address = fixture->self.address;
    assert_int_equal(wire_send(fixture->self.wire, &other, on_done, fixture), 0);
    wait_received(fixture, &fixture->self, 1);
    wait_done(fixture, 1);
    close(fd);
    wait_done(fixture, 3);
    close(listener);
}

TEST_WITH(a_peer_that_answers_on_the_same_connection_is_left, setup, teardown)
{
    struct fixture *fixture = *test_state;
    int listener = plain_listen(fixture);

    send_large(fixture);
    int fd = plain_accept(fixture, listener);
    assert_int_equal(send(fd, "HTTP", 4, 0), 4);
    wait_done(fixture, 1);
    close(fd);
    close(listener);
}

TEST_WITH(a_peer_at_a_new_address_gets_its_messages_there, setup, teardown)
{
    struct fixture *fixture = *test_state;
    int listener = plain_listen(fixture);

    send_large(fixture);
    int fd = plain_accept(fixture, listener);
    snprintf(fixture->peer.address, sizeof(fixture->peer.address), "127.0.0.1:%d", port_free());
    end_open(fixture, &fixture->peer, PEER);
    send_term(fixture, 5);
    assert_int_equal(fixture->n_done, 1);
    wait_received(fixture, &fixture->peer, 1);
    close(fd);
    close(listener);
}

/* The peer may have lost its disk. It would vote, and confirm entries, for the member that it was. */
TEST_WITH(a_connection_that_named_no_incarnation_ends_when_one_is_expected, setup, teardown)
{
    struct fixture *fixture = *test_state;

    end_open(fixture, &fixture->peer, PEER);
    for (unsigned n = 1; n <= 4; n++) {
        fixture->self.expects = n <= 2 ? 0 : 42;
        send_term(fixture, n);
        wait_received(fixture, &fixture->peer, n);
        assert_int_equal(fixture->peer.expected, fixture->self.expects);
    }
    assert_int_equal(fixture->peer.n_calls, 2);
}

TEST_WITH(half_a_message_does_no_harm, setup, teardown)
{
    struct fixture *fixture = *test_state;
    const struct raft_message message = {.type = RAFT_TIMEOUT_NOW, .timeout_now = {.term = 4}};
    unsigned char bytes[64];
    size_t n = message_head_bytes(&message);
    int first = plain_connect(fixture, PEER), second = plain_connect(fixture, PEER);

    message_head_write(&message, bytes);
    checksums_put_message(&message, bytes);
    assert_int_equal(send(first, bytes, n / 2, 0), n / 2);
    assert_int_equal(send(second, bytes, n, 0), n);
    wait_received(fixture, &fixture->self, 1);
    assert_int_equal(fixture->self.last.server_id, PEER);
    assert_int_equal(fixture->self.last.timeout_now.term, 4);
    close(first);
    close(second);
    uv_run(&fixture->loop, UV_RUN_NOWAIT);
    assert_int_equal(fixture->self.n_received, 1);
}

TEST_WITH(bytes_that_are_no_message_end_the_connection, setup, teardown)
{
    struct fixture *fixture = *test_state;
    int fd = plain_connect(fixture, PEER);

    assert_int_equal(send(fd, "GET / HTTP/1.1\r\n", 16, 0), 16);
    wait_for_end(fixture, fd);
    wait_for_end(fixture, plain_connect(fixture, STRANGER));
    assert_int_equal(fixture->self.n_received, 0);
}

/* The caller of the wire works long, so that its next turn and the end of the pause are due together. */
static void send_and_work(uv_timer_t *timer)
{
    struct fixture *fixture = timer->data;
    send_term(fixture, 5);
    usleep(10000);
    if (fixture->n_done > 0 || fixture->peer.wire != NULL) {
        return;
    }
    end_open(fixture, &fixture->peer, PEER); /* The first attempt has failed by now */
}

/* A second connection would stay open for ever: teardown finds it. */
TEST_WITH(a_message_sent_as_the_pause_ends_opens_no_second_connection, setup, teardown)
{
    struct fixture *fixture = *test_state;
    uv_timer_t timer;
    send_term(fixture, 5);
    uv_timer_init(&fixture->loop, &timer);
    timer.data = fixture;
    uv_timer_start(&timer, send_and_work, 20, 1);
    wait_received(fixture, &fixture->peer, 30); /* Longer than one pause */
    uv_close((uv_handle_t *)&timer, NULL);
    end_close(&fixture->peer);
    wait_for_silence(fixture);
}

TEST_WITH(closing_gives_up_everything_at_once, setup, teardown)
{
    struct fixture *fixture = *test_state;
    int listener = plain_listen(fixture);

    send_large(fixture);
    int fd = plain_accept(fixture, listener);
    send_term(fixture, 5);
    end_close(&fixture->self);
    assert_int_equal(fixture->n_done, 2);
    end_open(fixture, &fixture->self, SELF);
    send_term(fixture, 5); /* Its name is being resolved */
    end_close(&fixture->self);
    assert_int_equal(fixture->n_done, 3);
    close(fd);
    close(listener);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* As in the server */
    return test_run();
}
