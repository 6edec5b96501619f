/* Encrypts and decrypts a client connection with OpenSSL; tls_socket.h says why libh2o's TLS is not
 * used.
 *
 * OpenSSL never touches the socket. It uses an input and an output buffer in a struct
 * tls_socket_buffers, which all TLS sockets of a loop share. Both buffers are empty again before
 * any callback runs. OpenSSL itself keeps the start of an incomplete record.
 */
#include "front/loop/tls_socket.h"

#include "base/text.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <sys/socket.h>

#define RECORD_BYTES 16384
#define INPUT_BYTES  (128u << 10)
/* The bytes to encrypt for one send(), and the most such batches per loop iteration, so that other
 * connections are served too. */
#define BATCH_BYTES (64u << 10)
#define BATCHES_MAX 16
/* The most bytes that a client may send during the handshake. An ordinary handshake has 2 KiB. */
#define HANDSHAKE_BYTES_MAX (64u << 10)
/* The most output that OpenSSL may generate by itself while it reads, between two writes of the
 * server. */
#define UNASKED_BYTES_MAX 1024

struct tls_socket_buffers {
    struct tls *certificates;
    BIO_METHOD *method;
    struct text output;
    size_t input_at, input_n;
    char input[INPUT_BYTES];
    char record[RECORD_BYTES]; /* Small buffers are combined here into one TLS record */
};

struct tls_socket {
    struct tls_socket_buffers *buffers;
    h2o_socket_t *socket;
    SSL *ssl;
    int fd;
    bool is_broken;
    bool owes_byte;          /* tls_socket_send() has consumed one byte more than it has reported */
    const char *input_error; /* Why the input has ended, or NULL */
    size_t handshake_bytes, unasked_bytes;
    h2o_socket_cb on_written;
    struct text unsent;
    size_t unsent_at;
    struct {
        h2o_iovec_t *own; /* A copy of the caller's buffer list if the write has to wait, or NULL */
        const h2o_iovec_t *next;
        size_t n, at; /* The number of buffers left, and the offset in the next buffer */
    } pieces;
};

/* ---- Moving encrypted bytes between OpenSSL and the socket ---- */

static int on_bio_read(BIO *bio, char *to, size_t n, size_t *ret_n)
{
    struct tls_socket_buffers *buffers = BIO_get_data(bio);
    const size_t left = buffers->input_n - buffers->input_at;
    BIO_clear_retry_flags(bio);
    if (left == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    *ret_n = n < left ? n : left;
    memcpy(to, buffers->input + buffers->input_at, *ret_n);
    buffers->input_at += *ret_n;
    return 1;
}

static int on_bio_write(BIO *bio, const char *bytes, size_t n, size_t *ret_n)
{
    struct tls_socket_buffers *buffers = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    text_add(&buffers->output, bytes, n);
    *ret_n = n;
    return !buffers->output.failed;
}

static long on_bio_control(BIO *, int command, long, void *)
{
    return command == BIO_CTRL_FLUSH;
}

/* Receives the available bytes into the shared input buffer. Returns false at the end of the input,
 * or on an error. */
static bool input_receive(const struct tls_socket *tls, size_t bytes_max)
{
    struct tls_socket_buffers *buffers = tls->buffers;
    const ssize_t n = recv(tls->fd, buffers->input, bytes_max, MSG_DONTWAIT);
    buffers->input_at = 0;
    buffers->input_n = n > 0 ? (size_t)n : 0;
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static size_t bytes_send(struct tls_socket *tls, const char *bytes, size_t n)
{
    const ssize_t sent = send(tls->fd, bytes, n, MSG_DONTWAIT | MSG_NOSIGNAL);
    tls->is_broken |= sent < 0 && errno != EAGAIN && errno != EINTR;
    return sent > 0 ? (size_t)sent : 0;
}

size_t tls_socket_unsent_bytes(const struct tls_socket *tls)
{
    return tls->unsent.n - tls->unsent_at;
}

/* Moves the shared output buffer, from offset `at` on, to this socket's `unsent` buffer. */
static void output_keep(struct tls_socket *tls, size_t at)
{
    struct text *output = &tls->buffers->output;
    if (at < output->n) {
        text_add(&tls->unsent, output->bytes + at, output->n - at);
    }
    tls->is_broken |= output->failed || tls->unsent.failed;
    output->n = 0;
    output->failed = false;
}

/* Sends tls->unsent, and then the shared output buffer. Returns whether the kernel has accepted all
 * bytes; the rest stays in tls->unsent. */
static bool output_flush(struct tls_socket *tls)
{
    const struct text *output = &tls->buffers->output;
    if (tls->unsent.n > 0 && !tls->is_broken) {
        tls->unsent_at +=
            bytes_send(tls, tls->unsent.bytes + tls->unsent_at, tls_socket_unsent_bytes(tls));
        if (tls_socket_unsent_bytes(tls) == 0) {
            free(tls->unsent.bytes);
            tls->unsent = (struct text){0};
            tls->unsent_at = tls->unasked_bytes = 0;
        }
    }
    size_t sent = 0;
    if (output->n > 0 && tls->unsent.n == 0 && !tls->is_broken) {
        sent = bytes_send(tls, output->bytes, output->n);
    }
    output_keep(tls, sent);
    return tls->unsent.n == 0 && !tls->is_broken;
}

/* ---- Decrypting input ---- */

bool tls_socket_is_trusted(const struct tls_socket *tls)
{
    return tls_still_trusts(tls->buffers->certificates, tls->ssl);
}

/* Decrypts the shared input buffer into libh2o's input buffer. Returns NULL, or the error that ends
 * the input. */
static const char *input_decrypt(struct tls_socket *tls)
{
    const struct tls_socket_buffers *buffers = tls->buffers;
    h2o_buffer_t **plain = &tls->socket->input;
    if (!tls_socket_is_trusted(tls)) {
        return h2o_socket_error_closed;
    }
    ERR_clear_error();
    while (buffers->input_at < buffers->input_n || SSL_pending(tls->ssl) > 0) {
        const h2o_iovec_t space = h2o_buffer_reserve(plain, 4096);
        size_t n;
        if (space.base == NULL) {
            return h2o_socket_error_out_of_memory;
        }
        if (SSL_read_ex(tls->ssl, space.base, space.len, &n) != 1) {
            const int error = SSL_get_error(tls->ssl, 0);
            ERR_clear_error();
            return error == SSL_ERROR_WANT_READ     ? NULL
                   : error == SSL_ERROR_ZERO_RETURN ? h2o_socket_error_closed
                                                    : h2o_socket_error_ssl_decode;
        }
        (*plain)->size += n;
    }
    return NULL;
}

static void input_take(struct tls_socket *tls)
{
    struct tls_socket_buffers *buffers = tls->buffers;
    tls->input_error = input_decrypt(tls);
    buffers->input_at = buffers->input_n = 0;
    /* Limit the output that OpenSSL generates while reading. In TLS 1.2 such output is the refusal
     * of a renegotiation. The client would keep waiting for that refusal, which is only buffered
     * here, so end the connection. */
    tls->unasked_bytes += buffers->output.n;
    if (buffers->output.n > 0 &&
        (SSL_version(tls->ssl) < TLS1_3_VERSION || tls->unasked_bytes > UNASKED_BYTES_MAX)) {
        tls->input_error = h2o_socket_error_ssl_decode;
    }
    output_keep(tls, 0);
    if (tls->input_error != NULL) {
        /* After SHUT_RD the socket always polls as readable, so the read callback sees the error
         * after the last bytes. */
        shutdown(tls->fd, SHUT_RD);
    }
}

const char *tls_socket_input_error(const struct tls_socket *tls)
{
    return tls->input_error;
}

void tls_socket_read(struct tls_socket *tls, size_t bytes_max)
{
    if (input_receive(tls, bytes_max < INPUT_BYTES ? bytes_max : INPUT_BYTES)) {
        input_take(tls);
    } else {
        tls->input_error = h2o_socket_error_closed;
    }
}

/* ---- Encrypting and sending output ---- */

static void bytes_encrypt(struct tls_socket *tls, const void *bytes, size_t n)
{
    size_t written;
    tls->is_broken = tls->is_broken || !tls_socket_is_trusted(tls);
    if (n > 0 && !tls->is_broken && SSL_write_ex(tls->ssl, bytes, n, &written) != 1) {
        ERR_clear_error();
        tls->is_broken = true;
    }
}

/* Consumes and returns up to `bytes_max` bytes of the next buffer to write. */
static h2o_iovec_t piece_take(struct tls_socket *tls, size_t bytes_max)
{
    const h2o_iovec_t *piece = tls->pieces.next;
    const size_t at = tls->pieces.at, n = piece->len - at < bytes_max ? piece->len - at : bytes_max;
    tls->pieces.at += n;
    if (tls->pieces.at == piece->len) {
        tls->pieces.next++;
        tls->pieces.n--;
        tls->pieces.at = 0;
    }
    return h2o_iovec_init(n > 0 ? piece->base + at : "", n);
}

/* Encrypts one TLS record. Each record has a fixed cost, so small buffers are combined, such as a
 * response's headers and its body. */
static void record_encrypt(struct tls_socket *tls)
{
    h2o_iovec_t record = piece_take(tls, RECORD_BYTES);
    if (record.len < RECORD_BYTES && tls->pieces.n > 0) {
        record.base = memcpy(tls->buffers->record, record.base, record.len);
        while (record.len < RECORD_BYTES && tls->pieces.n > 0) {
            const h2o_iovec_t more = piece_take(tls, RECORD_BYTES - record.len);
            memcpy(record.base + record.len, more.base, more.len);
            record.len += more.len;
        }
    }
    bytes_encrypt(tls, record.base, record.len);
}

/* Encrypts and sends pending buffers while the kernel accepts them, up to BATCHES_MAX batches.
 * Returns true if the write has completed or failed. */
static bool pieces_send(struct tls_socket *tls)
{
    bool has_room = output_flush(tls);
    for (int i = 0; has_room && tls->pieces.n > 0 && i < BATCHES_MAX; i++) {
        while (tls->pieces.n > 0 && tls->buffers->output.n < BATCH_BYTES && !tls->is_broken) {
            record_encrypt(tls);
        }
        has_room = output_flush(tls);
    }
    return tls->is_broken || (has_room && tls->pieces.n == 0);
}

static void on_write_over(h2o_socket_t *socket, const char *error)
{
    struct tls_socket *tls = tls_socket_of(socket);
    free(tls->pieces.own);
    tls->pieces.own = NULL;
    tls->on_written(socket, tls->is_broken ? h2o_socket_error_io : error);
}

static void on_writable(h2o_socket_t *socket, const char *error)
{
    if (pieces_send(tls_socket_of(socket))) {
        on_write_over(socket, error);
    } else {
        h2o_socket_notify_write(socket, on_writable);
    }
}

h2o_socket_cb tls_socket_write(struct tls_socket *tls, const h2o_iovec_t *pieces, size_t n_pieces,
                               h2o_socket_cb on_written)
{
    for (size_t i = 0; i < n_pieces; i++) {
        tls->socket->bytes_written += pieces[i].len;
    }
    tls->on_written = on_written;
    tls->pieces.next = pieces;
    tls->pieces.n = n_pieces;
    tls->pieces.at = 0;
    if (pieces_send(tls)) {
        return on_write_over;
    }
    if (tls->pieces.n > 0) {
        const size_t bytes = tls->pieces.n * sizeof(*pieces);
        tls->pieces.own = malloc(bytes);
        if (tls->pieces.own == NULL) {
            tls->is_broken = true;
            return on_write_over;
        }
        tls->pieces.next = memcpy(tls->pieces.own, tls->pieces.next, bytes);
    }
    h2o_socket_notify_write(tls->socket, on_writable);
    return NULL;
}

/* Encrypts and sends the bytes. While encrypted output is still unsent, the last plaintext byte is
 * reported as not accepted, so that the caller calls again. */
ssize_t tls_socket_send(struct tls_socket *tls, const void *bytes, size_t n)
{
    if (!output_flush(tls) || n == 0) {
        return tls->is_broken ? -1 : 0;
    }
    bytes_encrypt(tls, (const char *)bytes + tls->owes_byte, n - tls->owes_byte);
    tls->owes_byte = !output_flush(tls);
    return tls->is_broken ? -1 : (ssize_t)(n - tls->owes_byte);
}

/* ---- Performing the TLS handshake ---- */

static const char *failure_cause(const SSL *ssl)
{
    const long result = SSL_get_verify_result(ssl);
    const char *cause = result != X509_V_OK ? X509_verify_cert_error_string(result)
                                            : ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return cause != NULL ? cause : "the client has ended it";
}

enum tls_socket_step tls_socket_shake(struct tls_socket *tls, const char **ret_cause)
{
    struct tls_socket_buffers *buffers = tls->buffers;
    if (!SSL_is_init_finished(tls->ssl) && output_flush(tls)) {
        if (!input_receive(tls, HANDSHAKE_BYTES_MAX - tls->handshake_bytes)) {
            return TLS_SOCKET_ABANDONED;
        }
        const int result = SSL_do_handshake(tls->ssl);
        tls->handshake_bytes += buffers->input_n;
        if (result == 1) {
            output_flush(tls);
            input_take(tls);
        } else if (SSL_get_error(tls->ssl, result) != SSL_ERROR_WANT_READ ||
                   tls->handshake_bytes == HANDSHAKE_BYTES_MAX) {
            if (tls->handshake_bytes == HANDSHAKE_BYTES_MAX) {
                *ret_cause = "it is too large";
            } else {
                *ret_cause = failure_cause(tls->ssl);
            }
            buffers->input_at = buffers->input_n = 0;
            output_flush(tls); /* Send the TLS alert */
            return TLS_SOCKET_FAILED;
        }
    }
    if (!output_flush(tls) && !tls->is_broken) {
        return TLS_SOCKET_WANTS_WRITE;
    }
    return SSL_is_init_finished(tls->ssl) || tls->input_error != NULL ? TLS_SOCKET_DONE
           : tls->is_broken                                           ? TLS_SOCKET_ABANDONED
                                                                      : TLS_SOCKET_WANTS_READ;
}

/* ---- Creating and freeing ---- */

struct tls_socket_buffers *tls_socket_buffers_new(struct tls *certificates)
{
    struct tls_socket_buffers *buffers = calloc(1, sizeof(*buffers));
    if (buffers == NULL ||
        (buffers->method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "tls_socket")) == NULL) {
        free(buffers);
        return NULL;
    }
    buffers->certificates = certificates;
    BIO_meth_set_read_ex(buffers->method, on_bio_read);
    BIO_meth_set_write_ex(buffers->method, on_bio_write);
    BIO_meth_set_ctrl(buffers->method, on_bio_control);
    return buffers;
}

void tls_socket_buffers_free(struct tls_socket_buffers *buffers)
{
    if (buffers != NULL) {
        BIO_meth_free(buffers->method);
        free(buffers->output.bytes);
        free(buffers);
    }
}

struct tls_socket *tls_socket_new(struct tls_socket_buffers *buffers, h2o_socket_t *socket,
                                  SSL_CTX *context)
{
    struct tls_socket *tls = malloc(sizeof(*tls));
    SSL *ssl = SSL_new(context);
    BIO *bio = BIO_new(buffers->method);
    if (tls == NULL || ssl == NULL || bio == NULL) {
        BIO_free(bio);
        SSL_free(ssl);
        free(tls);
        return NULL;
    }
    BIO_set_data(bio, buffers);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    SSL_set_accept_state(ssl);
    *tls = (struct tls_socket){
        .buffers = buffers, .socket = socket, .ssl = ssl, .fd = h2o_socket_get_fd(socket)};
    return tls;
}

SSL *tls_socket_ssl(const struct tls_socket *tls)
{
    return tls->ssl;
}

void tls_socket_free(struct tls_socket *tls)
{
    /* Send close_notify only if all output was sent. Its absence tells the client that the response
     * was truncated. */
    if (output_flush(tls) && tls->pieces.n == 0 && SSL_is_init_finished(tls->ssl)) {
        if (SSL_shutdown(tls->ssl) < 0) {
            ERR_clear_error();
        }
        output_flush(tls);
    }
    SSL_free(tls->ssl);
    free(tls->pieces.own);
    free(tls->unsent.bytes);
    free(tls);
}
