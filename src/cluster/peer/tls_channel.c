/* TLS between peers, on buffers instead of a socket. See tls_channel.h.
 *
 * A custom BIO lets OpenSSL read directly from the caller's bytes, and write directly into the
 * output buffer. OpenSSL's memory BIOs would add a copy in each direction.
 */
#include "cluster/peer/tls_channel.h"

#include "base/array.h"
#include "cluster/peer/preamble.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>

#define RECORD_BYTES          16384
#define RECORD_OVERHEAD_BYTES 22 /* A TLS record's header, content type and tag */
/* The sending key is updated after this many TLS records. A connection may last for years, and
 * AES-GCM allows about 2^24 records for one key. */
#define RECORDS_PER_KEY     16384
#define CIPHERS_WITHOUT_AES "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256"

struct tls_channel {
    struct tls *tls;
    SSL *ssl;
    const unsigned char *input; /* Received bytes, borrowed from tls_channel_feed */
    size_t input_bytes;
    unsigned char *output;
    size_t output_bytes, output_capacity;
    unsigned n_records; /* Records written since the last key update */
    char failure[TLS_CHANNEL_FAILURE_BYTES];
    size_t record_bytes;
    unsigned char record[RECORD_BYTES]; /* Collects small writes into one TLS record */
};

/* ---- The BIO ---- */

static int bio_read(BIO *bio, char *ret_bytes, size_t n, size_t *ret_n)
{
    struct tls_channel *channel = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *ret_n = n < channel->input_bytes ? n : channel->input_bytes;
    if (*ret_n == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(ret_bytes, channel->input, *ret_n);
    channel->input += *ret_n;
    channel->input_bytes -= *ret_n;
    return 1;
}

static bool output_grow(struct tls_channel *channel, size_t n)
{
    if (!array_reserve(&channel->output, &channel->output_capacity, channel->output_bytes + n)) {
        snprintf(channel->failure, sizeof(channel->failure), "out of memory");
        return false;
    }
    return true;
}

static int bio_write(BIO *bio, const char *bytes, size_t n, size_t *ret_n)
{
    struct tls_channel *channel = BIO_get_data(bio);
    if (n == 0 || !output_grow(channel, n)) {
        return 0;
    }
    memcpy(channel->output + channel->output_bytes, bytes, n);
    channel->output_bytes += n;
    *ret_n = n;
    return 1;
}

static long bio_control(BIO *, int command, long, void *)
{
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method;

static void bio_method_make(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "peer");
    if (bio_method != NULL) {
        BIO_meth_set_read_ex(bio_method, bio_read);
        BIO_meth_set_write_ex(bio_method, bio_write);
        BIO_meth_set_ctrl(bio_method, bio_control);
    }
}

/* ---- Opening and closing ---- */

static bool has_aes_instructions(void)
{
#if defined(__x86_64__) || defined(__i386__)
    return __builtin_cpu_supports("aes");
#elif defined(__aarch64__)
    return (getauxval(AT_HWCAP) & HWCAP_AES) != 0;
#else
    return false;
#endif
}

static bool ssl_configure(SSL *ssl, enum tls_use use)
{
    if (use == TLS_CALL_PEERS) {
        SSL_set_connect_state(ssl);
    } else {
        SSL_set_accept_state(ssl);
    }
    /* The TLS contexts prefer AES-128-GCM, unless the connecting peer prefers ChaCha20. Prefer
     * ChaCha20 on a processor without AES instructions. */
    return SSL_set_min_proto_version(ssl, TLS1_3_VERSION) == 1 &&
           (has_aes_instructions() || SSL_set_ciphersuites(ssl, CIPHERS_WITHOUT_AES) == 1);
}

struct tls_channel *tls_channel_new(struct tls *tls, enum tls_use use)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, bio_method_make);
    if (bio_method == NULL) {
        return NULL;
    }
    struct tls_channel *channel = calloc(1, sizeof(*channel));
    if (channel == NULL) {
        return NULL;
    }
    SSL_CTX *context = tls_context(tls, use);
    channel->tls = tls;
    channel->ssl = SSL_new(context);
    SSL_CTX_free(context);
    BIO *bio = NULL;
    if (channel->ssl != NULL && ssl_configure(channel->ssl, use)) {
        bio = BIO_new(bio_method);
    }
    if (bio == NULL) {
        ERR_clear_error();
        tls_channel_free(channel);
        return NULL;
    }
    BIO_set_data(bio, channel);
    BIO_set_init(bio, 1);
    SSL_set_bio(channel->ssl, bio, bio);
    return channel;
}

void tls_channel_free(struct tls_channel *channel)
{
    if (channel != NULL) {
        SSL_free(channel->ssl);
        free(channel->output);
        free(channel);
    }
}

/* ---- Failures ---- */

/* Returns the text for a TLS alert by which the peer refuses our certificate, or NULL for any other
 * error. */
static const char *alert_cause(unsigned long error)
{
    switch (ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET : -1) {
    case SSL_AD_CERTIFICATE_EXPIRED:
        return "it has expired";
    case SSL_AD_CERTIFICATE_REVOKED:
        return "it is revoked";
    case SSL_AD_UNKNOWN_CA:
        return "its authority is not known there";
    case SSL_AD_DECRYPT_ERROR:
        return "its signature does not fit the authority there";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
        return "it is not made for both servers and clients";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
        return "it is not valid, or not yet";
    default:
        return NULL;
    }
}

/* Examines the result of an unsuccessful OpenSSL call. Returns 0 if OpenSSL only needs more input.
 * Otherwise it sets channel->failure, and returns -1. */
static int error_translate(struct tls_channel *channel, int result)
{
    if (SSL_get_error(channel->ssl, result) == SSL_ERROR_WANT_READ) {
        return 0;
    }
    const unsigned long error = ERR_peek_error();
    const long verified = SSL_get_verify_result(channel->ssl);
    const char *reason = ERR_reason_error_string(error);
    char *text = channel->failure;
    if (verified != X509_V_OK) {
        snprintf(text, TLS_CHANNEL_FAILURE_BYTES, "its certificate is not valid: %s",
                 X509_verify_cert_error_string(verified));
    } else if (alert_cause(error) != NULL) {
        snprintf(text, TLS_CHANNEL_FAILURE_BYTES, "it refuses this node's certificate: %s",
                 alert_cause(error));
    } else if (ERR_GET_REASON(error) == SSL_R_TLSV1_ALERT_INTERNAL_ERROR) {
        snprintf(text, TLS_CHANNEL_FAILURE_BYTES, "it is busy with other connections, or it stops");
    } else if (*text == '\0') {
        snprintf(text, TLS_CHANNEL_FAILURE_BYTES, "TLS has failed: %s",
                 reason != NULL ? reason : "it has ended the connection");
    }
    ERR_clear_error();
    return -1;
}

const char *tls_channel_failure(const struct tls_channel *channel)
{
    return channel->failure;
}

bool tls_channel_is_trusted(struct tls_channel *channel)
{
    if (tls_still_trusts(channel->tls, channel->ssl)) {
        return true;
    }
    snprintf(channel->failure, sizeof(channel->failure), "its certificate is no longer valid");
    return false;
}

/* ---- Receiving ---- */

void tls_channel_feed(struct tls_channel *channel, const void *bytes, size_t n)
{
    ERR_clear_error(); /* Without this, SSL_get_error could report an older error of this thread */
    channel->input = bytes;
    channel->input_bytes = n;
}

int tls_channel_handshake(struct tls_channel *channel)
{
    const int result = SSL_do_handshake(channel->ssl);
    if (result != 1) {
        return error_translate(channel, result);
    }
    return 1;
}

struct tls_names *tls_channel_names(struct tls_channel *channel)
{
    struct tls_names *names = tls_names_of(channel->tls, channel->ssl);
    ERR_clear_error();
    return names;
}

ssize_t tls_channel_read(struct tls_channel *channel, void *ret_bytes, size_t n)
{
    if (!tls_channel_is_trusted(channel)) {
        return -1;
    }
    size_t n_read;
    const int result = SSL_read_ex(channel->ssl, ret_bytes, n, &n_read);
    if (result != 1) {
        return error_translate(channel, result);
    }
    return (ssize_t)n_read;
}

/* ---- Sending ---- */

int tls_channel_reserve(struct tls_channel *channel, size_t n)
{
    /* Add the overhead of three more records: one for a partial record, and two for a key update.
     */
    return output_grow(channel, n + (n / RECORD_BYTES + 3) * RECORD_OVERHEAD_BYTES) ? 0 : -1;
}

static int record_write(struct tls_channel *channel, const void *bytes, size_t n)
{
    if (!tls_channel_is_trusted(channel)) {
        return -1;
    }
    size_t n_written;
    int result = 1;
    if (++channel->n_records == RECORDS_PER_KEY) {
        channel->n_records = 0;
        result = SSL_key_update(channel->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
    }
    if (result == 1) {
        result = SSL_write_ex(channel->ssl, bytes, n, &n_written);
    }
    if (result != 1) {
        error_translate(channel, result);
        return -1;
    }
    return 0;
}

int tls_channel_flush(struct tls_channel *channel)
{
    const size_t n = channel->record_bytes;
    channel->record_bytes = 0;
    if (n == 0) {
        return 0;
    }
    return record_write(channel, channel->record, n);
}

int tls_channel_write(struct tls_channel *channel, const void *bytes, size_t n)
{
    const unsigned char *from = bytes;
    int error = 0;
    while (n > 0 && error == 0) {
        const size_t room = RECORD_BYTES - channel->record_bytes;
        const size_t part = n < room ? n : room;
        if (part == RECORD_BYTES) {
            error = record_write(channel, from, part);
        } else {
            memcpy(channel->record + channel->record_bytes, from, part);
            channel->record_bytes += part;
            if (part == room) {
                error = tls_channel_flush(channel);
            }
        }
        from += part;
        n -= part;
    }
    return error;
}

void *tls_channel_take(struct tls_channel *channel, size_t *ret_n)
{
    *ret_n = channel->output_bytes;
    if (*ret_n == 0) {
        return NULL;
    }
    void *output = channel->output;
    channel->output = NULL;
    channel->output_bytes = channel->output_capacity = 0;
    return output;
}
