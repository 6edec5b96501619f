/* Messages as bytes. libraft's own backend tells what is right: it encodes and decodes the same
 * messages over a pair of sockets. */
#include "lib/test.h"

#include "cluster/peer/messages.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "unit/cluster/peer/forged_checksums.h"

#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define TYPES       6 /* RAFT_APPEND_ENTRIES to RAFT_TIMEOUT_NOW */
#define ROUNDS      50
#define ENTRIES_MAX 20
#define TICK_MS     1000000u

/* ---- Messages ---- */

struct made {
    struct raft_message message;
    struct raft_entry entries[ENTRIES_MAX];
    unsigned char payload[ENTRIES_MAX * 256];
};

static void make_configuration(struct random *random, struct raft_configuration *conf)
{
    size_t n = 1 + random_below(random, 5);

    raft_configuration_init(conf);
    for (size_t i = 0; i < n; i++) {
        char address[64];
        snprintf(address, sizeof(address), "host%zu.test:%u", i, (unsigned)random_next(random));
        assert_int_equal(raft_configuration_add(conf, 1 + i, address, (int)random_below(random, 3)),
                         0);
    }
}

static void make_entries(struct random *random, struct made *made)
{
    struct raft_append_entries *append = &made->message.append_entries;
    unsigned char *next = made->payload;

    append->entries = made->entries;
    append->n_entries = (unsigned)random_below(random, ENTRIES_MAX + 1);
    for (unsigned i = 0; i < append->n_entries; i++) {
        size_t length = 8 * (1 + random_below(random, 32));
        made->entries[i] = (struct raft_entry){
            .term = random_next(random),
            .type = (enum raft_entry_type)(RAFT_COMMAND + random_below(random, 3)),
            .buf = {.base = next, .len = length}};
        next += length;
    }
}

/* The versions are those of libraft's core. */
static void make(struct random *random, enum raft_message_type type, struct made *made)
{
    struct raft_message *message = &made->message;
    uint64_t a = random_next(random), b = random_next(random), c = random_next(random),
             d = random_next(random);
    bool yes = d % 2 == 0, too = d % 3 == 0;

    *message = (struct raft_message){.type = type, .server_id = 2, .server_address = "peer:1"};
    random_fill(random, made->payload, sizeof(made->payload));
    switch (type) {
    case RAFT_REQUEST_VOTE:
        message->request_vote = (struct raft_request_vote){2, a, b, c, d, yes, too};
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        message->request_vote_result =
            (struct raft_request_vote_result){2, a, yes, too, (unsigned short)b, (unsigned short)c};
        break;
    case RAFT_APPEND_ENTRIES:
        message->append_entries = (struct raft_append_entries){0, a, b, c, d, NULL, 0};
        make_entries(random, made);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        message->append_entries_result = (struct raft_append_entries_result){
            2, a, b, c, (unsigned short)d, (unsigned short)(d >> 16)};
        break;
    case RAFT_INSTALL_SNAPSHOT:
        message->install_snapshot = (struct raft_install_snapshot){
            .term = a,
            .last_index = b,
            .last_term = c,
            .conf_index = d,
            .data = {.base = made->payload, .len = random_below(random, 100)}};
        make_configuration(random, &message->install_snapshot.conf);
        break;
    case RAFT_TIMEOUT_NOW:
        message->timeout_now = (struct raft_timeout_now){0, a, b, c};
        break;
    }
}

static void made_free(struct made *made)
{
    if (made->message.type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&made->message.install_snapshot.conf);
    }
}

/* All bytes of a message. The caller frees them. */
static unsigned char *bytes_of(const struct raft_message *message, size_t *ret_bytes)
{
    size_t bytes = message_head_bytes(message), at = bytes;

    for (size_t i = 0; i < message_payloads(message); i++) {
        bytes += message_payload(message, i).len;
    }
    unsigned char *all = malloc(bytes);
    assert_non_null(all);
    message_head_write(message, all);
    for (size_t i = 0; i < message_payloads(message); i++) {
        struct raft_buffer payload = message_payload(message, i);
        if (payload.len > 0) {
            memcpy(all + at, payload.base, payload.len);
        }
        at += payload.len;
    }
    *ret_bytes = bytes;
    return all;
}

static void expect_bytes(const struct raft_message *message, const unsigned char *expected,
                         size_t expected_bytes)
{
    size_t n;
    unsigned char *bytes = bytes_of(message, &n);

    assert_int_equal(n, expected_bytes);
    assert_memory_equal(bytes, expected, n);
    free(bytes);
}

/* ---- libraft's backend ---- */

struct backend {
    uv_loop_t loop;
    struct raft_io io;
    struct raft_uv_transport transport;
    raft_uv_accept_cb accept;
    char folder[TEMP_FOLDER_PATH_BYTES];
    int out_fd, in_fd; /* Our ends of the connections that it sends to and receives from */
    bool sent, closed;
    struct raft_message received; /* type 0: none */
};

static uv_stream_t *stream_to(struct backend *backend, int *ret_fd)
{
    uv_pipe_t *stream = raft_malloc(sizeof(*stream));
    int fds[2];

    assert_non_null(stream);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    assert_int_equal(uv_pipe_init(&backend->loop, stream, 0), 0);
    assert_int_equal(uv_pipe_open(stream, fds[0]), 0);
    *ret_fd = fds[1];
    return (uv_stream_t *)stream;
}

static int backend_init(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    return 0;
}

static int backend_listen(struct raft_uv_transport *transport, raft_uv_accept_cb accept)
{
    struct backend *backend = transport->impl;

    backend->accept = accept;
    return 0;
}

static int backend_connect(struct raft_uv_transport *transport, struct raft_uv_connect *request,
                           raft_id id, const char *address, raft_uv_connect_cb done)
{
    struct backend *backend = transport->impl;

    done(request, stream_to(backend, &backend->out_fd), 0);
    return 0;
}

static void backend_close(struct raft_uv_transport *transport, raft_uv_transport_close_cb closed)
{
    closed(transport);
}

/* io->data is libraft's. */
static struct backend *backend_of(struct raft_io *io)
{
    return (struct backend *)((char *)io - offsetof(struct backend, io));
}

static void on_received(struct raft_io *io, struct raft_message *message)
{
    backend_of(io)->received = *message;
}

static void on_tick(struct raft_io *io)
{
}

static int setup(void **state)
{
    static struct backend backend;
    struct raft_snapshot *snapshot = NULL;
    struct raft_entry *entries = NULL;
    raft_term term;
    raft_id vote;
    raft_index first;
    size_t n;

    backend = (struct backend){.out_fd = -1, .in_fd = -1};
    temp_folder_make(backend.folder);
    backend.transport = (struct raft_uv_transport){.version = 1,
                                                   .impl = &backend,
                                                   .init = backend_init,
                                                   .listen = backend_listen,
                                                   .connect = backend_connect,
                                                   .close = backend_close};
    assert_int_equal(uv_loop_init(&backend.loop), 0);
    assert_int_equal(raft_uv_init(&backend.io, &backend.loop, backend.folder, &backend.transport),
                     0);
    raft_uv_set_tracer(&backend.io, NULL);
    assert_int_equal(backend.io.init(&backend.io, 1, "self:1"), 0);
    assert_int_equal(backend.io.load(&backend.io, &term, &vote, &snapshot, &first, &entries, &n),
                     0);
    assert_int_equal(backend.io.start(&backend.io, TICK_MS, on_tick, on_received), 0);
    backend.accept(&backend.transport, 2, "peer:1", stream_to(&backend, &backend.in_fd));
    *state = &backend;
    return 0;
}

static void on_closed(struct raft_io *io)
{
    backend_of(io)->closed = true;
}

static int teardown(void **state)
{
    struct backend *backend = *state;

    backend->io.close(&backend->io, on_closed);
    while (!backend->closed) {
        uv_run(&backend->loop, UV_RUN_ONCE);
    }
    raft_uv_close(&backend->io);
    uv_run(&backend->loop, UV_RUN_DEFAULT);
    close(backend->in_fd);
    if (backend->out_fd >= 0) {
        close(backend->out_fd);
    }
    temp_folder_remove(backend->folder);
    return uv_loop_close(&backend->loop);
}

static void on_sent(struct raft_io_send *request, int status)
{
    struct backend *backend = request->data;

    assert_int_equal(status, 0);
    backend->sent = true;
}

TEST_WITH(each_message_has_the_bytes_that_libraft_sends, setup, teardown)
{
    struct backend *backend = *test_state;
    static struct made made;
    struct random random = random_new();

    for (int round = 0; round < ROUNDS * TYPES; round++) {
        struct raft_io_send request = {.data = backend};
        size_t n;
        make(&random, (enum raft_message_type)(1 + round % TYPES), &made);
        unsigned char *ours = bytes_of(&made.message, &n);
        unsigned char *theirs = malloc(n + 1);
        assert_non_null(theirs);
        backend->sent = false;
        assert_int_equal(backend->io.send(&backend->io, &request, &made.message, on_sent), 0);
        while (!backend->sent) {
            uv_run(&backend->loop, UV_RUN_ONCE);
        }
        assert_int_equal(recv(backend->out_fd, theirs, n + 1, MSG_DONTWAIT), n);
        assert_memory_equal(theirs, ours, n);
        free(theirs);
        free(ours);
        made_free(&made);
    }
}

TEST_WITH(libraft_reads_each_message_from_our_bytes, setup, teardown)
{
    struct backend *backend = *test_state;
    static struct made made;
    struct random random = random_new();

    for (int round = 0; round < ROUNDS * TYPES; round++) {
        size_t n;
        make(&random, (enum raft_message_type)(1 + round % TYPES), &made);
        unsigned char *ours = bytes_of(&made.message, &n);
        backend->received.type = 0;
        assert_int_equal(send(backend->in_fd, ours, n, 0), n);
        while (backend->received.type == 0) {
            uv_run(&backend->loop, UV_RUN_ONCE);
        }
        assert_int_equal(backend->received.type, made.message.type);
        expect_bytes(&backend->received, ours, n);
        message_free(&backend->received);
        free(ours);
        made_free(&made);
    }
}

/* ---- The decoder ---- */

/* Feeds pieces of random sizes. Returns the number of bytes that it took, and the first message. */
static size_t decode(struct random *random, const unsigned char *bytes, size_t n,
                     struct raft_message *ret_message, int *ret_error)
{
    struct message_decoder decoder = {0};
    bool complete = false;
    size_t at = 0;

    *ret_error = 0;
    while (at < n && !complete && *ret_error == 0) {
        size_t room_bytes;
        unsigned char *room = message_decoder_buffer(&decoder, &room_bytes);
        size_t piece = 1 + random_below(random, room_bytes);
        piece = piece < n - at ? piece : n - at;
        memcpy(room, bytes + at, piece);
        at += piece;
        checksums_forge(&decoder, piece);
        *ret_error = message_decoder_filled(&decoder, piece, &complete, ret_message);
    }
    message_decoder_close(&decoder);
    if (!complete) {
        ret_message->type = 0;
    }
    return at;
}

TEST(messages_arrive_whole_from_any_pieces)
{
    static struct made made;
    struct random random = random_new();

    for (int round = 0; round < ROUNDS * TYPES; round++) {
        struct raft_message message;
        int error;
        size_t n;
        make(&random, (enum raft_message_type)(1 + round % TYPES), &made);
        unsigned char *bytes = bytes_of(&made.message, &n);
        unsigned char *sealed = bytes_of(&made.message, &n);
        checksums_put_message(&made.message, sealed);
        assert_int_equal(decode(&random, sealed, n, &message, &error), n);
        free(sealed);
        assert_int_equal(message.type, made.message.type);
        expect_bytes(&message, bytes, n);
        message_free(&message);
        /* A part of a message is none, and leaks nothing. */
        decode(&random, bytes, random_below(&random, n), &message, &error);
        assert_int_equal(error, 0);
        assert_int_equal(message.type, 0);
        free(bytes);
        made_free(&made);
    }
}

TEST(damaged_messages_do_no_harm)
{
    static struct made made;
    struct random random = random_new();

    for (int round = 0; round < ROUNDS * ROUNDS; round++) {
        struct raft_message message;
        int error;
        size_t n;
        make(&random, (enum raft_message_type)(1 + round % TYPES), &made);
        unsigned char *bytes = bytes_of(&made.message, &n);
        for (uint64_t i = random_below(&random, 4); i < 4; i++) {
            bytes[random_below(&random, n)] = (unsigned char)random_next(&random);
        }
        decode(&random, bytes, n, &message, &error);
        message_free(&message);
        free(bytes);
        made_free(&made);
    }
}

/* The head of a message with these numbers, each of 8 bytes. */
static int head_decode(unsigned char type, unsigned char version, const uint64_t *numbers, size_t n,
                       struct raft_message *ret_message)
{
    struct random random;
    unsigned char bytes[256] = {[0] = type, [2] = version, [8] = (unsigned char)(n * 8)};
    int error;

    random_init(&random, 1);
    memcpy(bytes + MESSAGE_PREFIX_BYTES, numbers, n * 8);
    decode(&random, bytes, MESSAGE_PREFIX_BYTES + n * 8, ret_message, &error);
    return error;
}

TEST(what_no_node_sends_is_refused)
{
    const uint64_t command = RAFT_COMMAND, length = UINT64_C(1) << 32;
    const uint64_t numbers[] = {1, 1, 1, 1, 1};
    const struct {
        uint64_t n, kind;
    } appends[] = {
        {2, command | 8 * length},             /* More entries than there are */
        {0, command | 8 * length},             /* Fewer */
        {UINT64_C(1) << 60, command | length}, /* Their size overflows */
        {1, command | 12 * length},            /* Not a multiple of 8 bytes */
        {1, command},                          /* Empty */
        {1, 4 | 8 * length},                   /* No type of libraft */
        {1, command | 0xfffffff8 * length},    /* Larger than any message */
    };
    const uint64_t no_address[] = {1, 1, 1, 1, 16, 0x101, 0, 0, 0};
    const uint64_t too_much_data[] = {1, 1, 1, 1, 16, 0x001, 0, UINT64_C(1) << 40, 0};
    struct raft_message message;

    assert_int_equal(head_decode(0, 0, numbers, 3, &message), RAFT_MALFORMED);
    assert_int_equal(head_decode(RAFT_TIMEOUT_NOW + 1, 0, numbers, 3, &message), RAFT_MALFORMED);
    for (unsigned char type = 1; type <= TYPES; type++) {
        assert_int_equal(head_decode(type, 0, numbers, 1, &message), RAFT_MALFORMED);
    }
    for (size_t i = 0; i < sizeof(appends) / sizeof(appends[0]); i++) {
        const uint64_t head[] = {1, 1, 1, 1, appends[i].n, 1, appends[i].kind, 0};
        assert_int_equal(head_decode(RAFT_APPEND_ENTRIES, 0, head, 8, &message), RAFT_MALFORMED);
    }
    assert_int_equal(head_decode(RAFT_INSTALL_SNAPSHOT, 0, no_address, 9, &message),
                     RAFT_MALFORMED);
    assert_int_equal(head_decode(RAFT_INSTALL_SNAPSHOT, 0, too_much_data, 9, &message),
                     RAFT_MALFORMED);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    return test_run();
}
