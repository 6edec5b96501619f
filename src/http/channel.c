/* See channel.h. OpenSSL reads from the room's input and writes to the room's output. Both are empty again
 * before any callback runs. OpenSSL keeps the start of an incomplete record itself. */
#include "http/channel.h"

#include "http/text.h"

#include <errno.h>
#include <openssl/err.h>
#include <sys/socket.h>

#define RECORD_BYTES 16384
#define INPUT_BYTES  (128u << 10)
/* Plain bytes for one call of the kernel, and calls in one turn, so that other connections get theirs. */
#define BATCH_BYTES (64u << 10)
#define BATCHES_MAX 16
/* From the client. An ordinary handshake has 2 KiB. */
#define HANDSHAKE_BYTES_MAX (64u << 10)
/* What OpenSSL may write while it reads, between two writes of the server. */
#define UNASKED_BYTES_MAX 1024

struct channel_room {
    BIO_METHOD *method;
    struct text output;
    size_t input_at, input_n;
    char input[INPUT_BYTES];
    char record[RECORD_BYTES]; /* Small pieces are gathered here */
};

struct channel {
    struct channel_room *room;
    h2o_socket_t *socket;
    SSL *ssl;
    int fd;
    bool is_broken;
    bool owes_byte;          /* channel_send() has taken one byte more than it has said */
    const char *input_error; /* Why no more input comes; or NULL */
    size_t handshake_bytes, unasked_bytes;
    h2o_socket_cb on_read, on_written;
    struct text unsent;
    size_t unsent_at;
    struct {
        h2o_iovec_t *own; /* A copy of the list if the write has to wait; or NULL */
        const h2o_iovec_t *next;
        size_t n, at; /* Pieces left, and bytes of the next one that are done */
    } pieces;
};

/* ---- Between OpenSSL and the kernel ---- */

static int on_bio_read(BIO *bio, char *to, size_t n, size_t *ret_n)
{
    struct channel_room *room = BIO_get_data(bio);
    const size_t left = room->input_n - room->input_at;
    BIO_clear_retry_flags(bio);
    if (left == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    *ret_n = n < left ? n : left;
    memcpy(to, room->input + room->input_at, *ret_n);
    room->input_at += *ret_n;
    return 1;
}

static int on_bio_write(BIO *bio, const char *bytes, size_t n, size_t *ret_n)
{
    struct channel_room *room = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    text_add(&room->output, bytes, n);
    *ret_n = n;
    return !room->output.failed;
}

static long on_bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/* Fills the room's input with what has come. Returns false if no more will come. */
static bool input_receive(const struct channel *channel, size_t bytes_max)
{
    struct channel_room *room = channel->room;
    const ssize_t n = recv(channel->fd, room->input, bytes_max, MSG_DONTWAIT);
    room->input_at = 0;
    room->input_n = n > 0 ? (size_t)n : 0;
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static size_t bytes_send(struct channel *channel, const char *bytes, size_t n)
{
    const ssize_t sent = send(channel->fd, bytes, n, MSG_DONTWAIT | MSG_NOSIGNAL);
    channel->is_broken |= sent < 0 && errno != EAGAIN && errno != EINTR;
    return sent > 0 ? (size_t)sent : 0;
}

size_t channel_unsent_bytes(const struct channel *channel)
{
    return channel->unsent.n - channel->unsent_at;
}

/* Moves the room's output to the channel, from `at` on. */
static void output_keep(struct channel *channel, size_t at)
{
    struct text *output = &channel->room->output;
    if (at < output->n) {
        text_add(&channel->unsent, output->bytes + at, output->n - at);
    }
    channel->is_broken |= output->failed || channel->unsent.failed;
    output->n = 0;
    output->failed = false;
}

/* Sends what waits, then the room's output. Returns whether the kernel has taken all. */
static bool output_flush(struct channel *channel)
{
    const struct text *output = &channel->room->output;
    if (channel->unsent.n > 0 && !channel->is_broken) {
        channel->unsent_at += bytes_send(channel, channel->unsent.bytes + channel->unsent_at,
                                         channel_unsent_bytes(channel));
        if (channel_unsent_bytes(channel) == 0) {
            free(channel->unsent.bytes);
            channel->unsent = (struct text){0};
            channel->unsent_at = channel->unasked_bytes = 0;
        }
    }
    const bool is_next = output->n > 0 && channel->unsent.n == 0 && !channel->is_broken;
    output_keep(channel, is_next ? bytes_send(channel, output->bytes, output->n) : 0);
    return channel->unsent.n == 0 && !channel->is_broken;
}

/* ---- Reading ---- */

/* Decrypts the room's input into the socket's. Returns why no more will come, or NULL. */
static const char *input_decrypt(struct channel *channel)
{
    const struct channel_room *room = channel->room;
    h2o_buffer_t **plain = &channel->socket->input;
    ERR_clear_error();
    while (room->input_at < room->input_n || SSL_pending(channel->ssl) > 0) {
        const h2o_iovec_t space = h2o_buffer_reserve(plain, 4096);
        size_t n;
        if (space.base == NULL) {
            return h2o_socket_error_out_of_memory;
        }
        if (SSL_read_ex(channel->ssl, space.base, space.len, &n) != 1) {
            const int error = SSL_get_error(channel->ssl, 0);
            ERR_clear_error();
            return error == SSL_ERROR_WANT_READ     ? NULL
                   : error == SSL_ERROR_ZERO_RETURN ? h2o_socket_error_closed
                                                    : h2o_socket_error_ssl_decode;
        }
        (*plain)->size += n;
    }
    return NULL;
}

static void input_take(struct channel *channel)
{
    struct channel_room *room = channel->room;
    channel->input_error = input_decrypt(channel);
    room->input_at = room->input_n = 0;
    /* In TLS 1.2 this is the refusal to negotiate again, which the client would wait for. */
    channel->unasked_bytes += room->output.n;
    if (room->output.n > 0 && (SSL_version(channel->ssl) < TLS1_3_VERSION ||
                               channel->unasked_bytes > UNASKED_BYTES_MAX)) {
        channel->input_error = h2o_socket_error_ssl_decode;
    }
    output_keep(channel, 0);
    if (channel->input_error != NULL) {
        /* The socket stays readable, so that the reader learns of the end after the last bytes. */
        shutdown(channel->fd, SHUT_RD);
    }
}

static void on_readable(h2o_socket_t *socket, const char *error)
{
    struct channel *channel = channel_of(socket);
    const size_t before = socket->input->size;
    if (error == NULL && channel->input_error == NULL) {
        if (input_receive(channel, INPUT_BYTES)) {
            input_take(channel);
        } else {
            channel->input_error = h2o_socket_error_closed;
        }
    }
    if (socket->input->size > before) {
        channel->on_read(socket, NULL);
    } else if (error != NULL || channel->input_error != NULL) {
        channel->on_read(socket, error != NULL ? error : channel->input_error);
    }
}

h2o_socket_cb channel_reader(struct channel *channel, h2o_socket_cb on_read)
{
    channel->on_read = on_read;
    return on_readable;
}

/* ---- Writing ---- */

static void bytes_encrypt(struct channel *channel, const void *bytes, size_t n)
{
    size_t written;
    if (n > 0 && !channel->is_broken && SSL_write_ex(channel->ssl, bytes, n, &written) != 1) {
        ERR_clear_error();
        channel->is_broken = true;
    }
}

/* Takes bytes of the next piece. */
static h2o_iovec_t piece_take(struct channel *channel, size_t bytes_max)
{
    const h2o_iovec_t *piece = channel->pieces.next;
    const size_t at = channel->pieces.at,
                 n = piece->len - at < bytes_max ? piece->len - at : bytes_max;
    channel->pieces.at += n;
    if (channel->pieces.at == piece->len) {
        channel->pieces.next++;
        channel->pieces.n--;
        channel->pieces.at = 0;
    }
    return h2o_iovec_init(n > 0 ? piece->base + at : "", n);
}

/* A record has a fixed cost. So the head of an answer shares one with the body. */
static void record_encrypt(struct channel *channel)
{
    h2o_iovec_t record = piece_take(channel, RECORD_BYTES);
    if (record.len < RECORD_BYTES && channel->pieces.n > 0) {
        record.base = memcpy(channel->room->record, record.base, record.len);
        while (record.len < RECORD_BYTES && channel->pieces.n > 0) {
            const h2o_iovec_t more = piece_take(channel, RECORD_BYTES - record.len);
            memcpy(record.base + record.len, more.base, more.len);
            record.len += more.len;
        }
    }
    bytes_encrypt(channel, record.base, record.len);
}

/* Returns whether the write is over, well or badly. */
static bool pieces_send(struct channel *channel)
{
    bool has_room = output_flush(channel);
    for (int i = 0; has_room && channel->pieces.n > 0 && i < BATCHES_MAX; i++) {
        while (channel->pieces.n > 0 && channel->room->output.n < BATCH_BYTES &&
               !channel->is_broken) {
            record_encrypt(channel);
        }
        has_room = output_flush(channel);
    }
    return channel->is_broken || (has_room && channel->pieces.n == 0);
}

static void on_write_over(h2o_socket_t *socket, const char *error)
{
    struct channel *channel = channel_of(socket);
    free(channel->pieces.own);
    channel->pieces.own = NULL;
    channel->on_written(socket, channel->is_broken ? h2o_socket_error_io : error);
}

static void on_writable(h2o_socket_t *socket, const char *error)
{
    if (pieces_send(channel_of(socket))) {
        on_write_over(socket, error);
    } else {
        h2o_socket_notify_write(socket, on_writable);
    }
}

h2o_socket_cb channel_write(struct channel *channel, const h2o_iovec_t *pieces, size_t n_pieces,
                            h2o_socket_cb on_written)
{
    for (size_t i = 0; i < n_pieces; i++) {
        channel->socket->bytes_written += pieces[i].len;
    }
    channel->on_written = on_written;
    channel->pieces.next = pieces;
    channel->pieces.n = n_pieces;
    channel->pieces.at = 0;
    if (pieces_send(channel)) {
        return on_write_over;
    }
    if (channel->pieces.n > 0) {
        const size_t bytes = channel->pieces.n * sizeof(*pieces);
        channel->pieces.own = malloc(bytes);
        if (channel->pieces.own == NULL) {
            channel->is_broken = true;
            return on_write_over;
        }
        channel->pieces.next = memcpy(channel->pieces.own, channel->pieces.next, bytes);
    }
    h2o_socket_notify_write(channel->socket, on_writable);
    return NULL;
}

/* While encrypted bytes wait, the last plain byte counts as not taken. So the caller comes back. */
ssize_t channel_send(struct channel *channel, const void *bytes, size_t n)
{
    if (!output_flush(channel) || n == 0) {
        return channel->is_broken ? -1 : 0;
    }
    bytes_encrypt(channel, (const char *)bytes + channel->owes_byte, n - channel->owes_byte);
    channel->owes_byte = !output_flush(channel);
    return channel->is_broken ? -1 : (ssize_t)(n - channel->owes_byte);
}

/* ---- The handshake ---- */

static const char *failure_cause(const SSL *ssl)
{
    const long result = SSL_get_verify_result(ssl);
    const char *cause = result != X509_V_OK ? X509_verify_cert_error_string(result)
                                            : ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return cause != NULL ? cause : "the client has ended it";
}

enum channel_step channel_shake(struct channel *channel, const char **ret_cause)
{
    struct channel_room *room = channel->room;
    if (!SSL_is_init_finished(channel->ssl) && output_flush(channel)) {
        if (!input_receive(channel, HANDSHAKE_BYTES_MAX - channel->handshake_bytes)) {
            return CHANNEL_ABANDONED;
        }
        const int result = SSL_do_handshake(channel->ssl);
        channel->handshake_bytes += room->input_n;
        if (result == 1) {
            output_flush(channel);
            input_take(channel);
        } else if (SSL_get_error(channel->ssl, result) != SSL_ERROR_WANT_READ ||
                   channel->handshake_bytes == HANDSHAKE_BYTES_MAX) {
            *ret_cause =
                SSL_want_read(channel->ssl) ? "it is too large" : failure_cause(channel->ssl);
            room->input_at = room->input_n = 0;
            output_flush(channel); /* The alert */
            return CHANNEL_FAILED;
        }
    }
    if (!output_flush(channel) && !channel->is_broken) {
        return CHANNEL_WANTS_WRITE;
    }
    return SSL_is_init_finished(channel->ssl) || channel->input_error != NULL ? CHANNEL_DONE
           : channel->is_broken                                               ? CHANNEL_ABANDONED
                                                                              : CHANNEL_WANTS_READ;
}

/* ---- Making and freeing ---- */

struct channel_room *channel_room_new(void)
{
    struct channel_room *room = calloc(1, sizeof(*room));
    if (room == NULL || (room->method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "channel")) == NULL) {
        free(room);
        return NULL;
    }
    BIO_meth_set_read_ex(room->method, on_bio_read);
    BIO_meth_set_write_ex(room->method, on_bio_write);
    BIO_meth_set_ctrl(room->method, on_bio_control);
    return room;
}

void channel_room_free(struct channel_room *room)
{
    if (room != NULL) {
        BIO_meth_free(room->method);
        free(room->output.bytes);
        free(room);
    }
}

struct channel *channel_new(struct channel_room *room, h2o_socket_t *socket, SSL_CTX *context)
{
    struct channel *channel = malloc(sizeof(*channel));
    SSL *ssl = SSL_new(context);
    BIO *bio = BIO_new(room->method);
    if (channel == NULL || ssl == NULL || bio == NULL) {
        BIO_free(bio);
        SSL_free(ssl);
        free(channel);
        return NULL;
    }
    BIO_set_data(bio, room);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    SSL_set_accept_state(ssl);
    *channel = (struct channel){
        .room = room, .socket = socket, .ssl = ssl, .fd = h2o_socket_get_fd(socket)};
    return channel;
}

SSL *channel_ssl(const struct channel *channel)
{
    return channel->ssl;
}

void channel_free(struct channel *channel)
{
    /* Without close_notify a client can tell that the answer was cut off. */
    if (output_flush(channel) && channel->pieces.n == 0 && SSL_is_init_finished(channel->ssl)) {
        if (SSL_shutdown(channel->ssl) < 0) {
            ERR_clear_error();
        }
        output_flush(channel);
    }
    SSL_free(channel->ssl);
    free(channel->pieces.own);
    free(channel->unsent.bytes);
    free(channel);
}
