/* Encodes and decodes Raft's messages. A message has a fixed prefix, a head that depends on its
 * type, and payloads: see messages.h. The heads have these fields, each of 8 bytes unless marked
 * otherwise:
 *
 *   RequestVote          term, candidate, last index, last term, flags
 *   RequestVoteResult    term, whether granted, u8 flags, u8 zero, u16 features, u16 capacity,
 *                        u16 zero
 *   AppendEntries        term, previous index, previous term, commit index, number of entries;
 *                        for each entry: term, u8 type, 3 zeros, u32 size; at the end zero
 *   AppendEntriesResult  term, rejected index, last index, u16 features, u16 capacity, u32 zero
 *   InstallSnapshot      term, last index, last term, index of the configuration, size of the
 *                        configuration, configuration, size of the data, zero
 *   TimeoutNow           term, last index, last term
 *
 * A configuration is: u8 format 1, u64 number of servers; for each server: u64 id, its address with
 * a NUL, u8 role; then zeros up to a multiple of 8 bytes.
 *
 * Earlier versions of the two results and of RequestVote end before the flags or the features.
 */
#include "cluster/peer/messages.h"

#include "base/bytes.h"
#include "cluster/peer/checksums.h"

#include <assert.h>
#include <string.h>

#define VOTE_BYTES          40
#define VOTE_RESULT_BYTES   24
#define APPEND_RESULT_BYTES 32
#define APPEND_ENTRIES_AT   40 /* Where the first entry begins */
#define APPEND_BYTES        48 /* The head's size without entries */
#define ENTRY_BYTES         16
#define INSTALL_CONF_AT     40
#define INSTALL_BYTES       56 /* The head's size without the configuration */
#define TIMEOUT_NOW_BYTES   24

/* libraft's version of votes and results that have all the fields of these sizes. */
#define FULL_VERSION 2

#define VOTE_DISRUPTS_LEADER 1u
#define VOTE_IS_PRE_VOTE     2u
#define RESULT_OF_PRE_VOTE   1u

#define CONF_FORMAT       1
#define CONF_BYTES        9  /* A configuration's size without servers */
#define CONF_SERVER_BYTES 10 /* A server's size if its address is empty */
/* The size limit of a configuration. It is ample even if each member's address has 255 bytes. */
#define CONF_BYTES_MAX (16u << 10)
/* The size limit of a snapshot's data. The message only describes the state, in a few bytes; the
 * state itself travels over another connection. */
#define SNAPSHOT_BYTES_MAX (64u << 10)

/* ---- Encoding ---- */

static size_t padded(size_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

static size_t conf_bytes(const struct raft_configuration *conf)
{
    size_t bytes = CONF_BYTES;
    for (unsigned i = 0; i < conf->n; i++) {
        bytes += CONF_SERVER_BYTES + strlen(conf->servers[i].address);
    }
    return padded(bytes);
}

static size_t head_bytes(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_REQUEST_VOTE:
        return VOTE_BYTES;
    case RAFT_REQUEST_VOTE_RESULT:
        return VOTE_RESULT_BYTES;
    case RAFT_APPEND_ENTRIES:
        return APPEND_BYTES + (size_t)message->append_entries.n_entries * ENTRY_BYTES;
    case RAFT_APPEND_ENTRIES_RESULT:
        return APPEND_RESULT_BYTES;
    case RAFT_INSTALL_SNAPSHOT:
        return INSTALL_BYTES + conf_bytes(&message->install_snapshot.conf);
    case RAFT_TIMEOUT_NOW:
        return TIMEOUT_NOW_BYTES;
    }
    assert(!"a type of libraft");
    return 0;
}

size_t message_head_bytes(const struct raft_message *message)
{
    return MESSAGE_PREFIX_BYTES + head_bytes(message);
}

static void append_write(const struct raft_append_entries *append, unsigned char *at)
{
    bytes_little_endian_put(at, append->term, 8);
    bytes_little_endian_put(at + 8, append->prev_log_index, 8);
    bytes_little_endian_put(at + 16, append->prev_log_term, 8);
    bytes_little_endian_put(at + 24, append->leader_commit, 8);
    bytes_little_endian_put(at + 32, append->n_entries, 8);
    at += APPEND_ENTRIES_AT;
    for (unsigned i = 0; i < append->n_entries; i++, at += ENTRY_BYTES) {
        const struct raft_entry *entry = &append->entries[i];
        bytes_little_endian_put(at, entry->term, 8);
        at[8] = (unsigned char)entry->type;
        bytes_little_endian_put(at + 12, (uint32_t)entry->buf.len, 4);
    }
}

static void install_write(const struct raft_install_snapshot *install, unsigned char *at)
{
    const struct raft_configuration *conf = &install->conf;
    size_t bytes = conf_bytes(conf);
    bytes_little_endian_put(at, install->term, 8);
    bytes_little_endian_put(at + 8, install->last_index, 8);
    bytes_little_endian_put(at + 16, install->last_term, 8);
    bytes_little_endian_put(at + 24, install->conf_index, 8);
    bytes_little_endian_put(at + 32, bytes, 8);
    bytes_little_endian_put(at + INSTALL_CONF_AT + bytes, install->data.len, 8);
    unsigned char *next = at + INSTALL_CONF_AT;
    next[0] = CONF_FORMAT;
    bytes_little_endian_put(next + 1, conf->n, 8);
    next += CONF_BYTES;
    for (unsigned i = 0; i < conf->n; i++) {
        const struct raft_server *server = &conf->servers[i];
        size_t address_bytes = strlen(server->address) + 1;
        bytes_little_endian_put(next, server->id, 8);
        memcpy(next + 8, server->address, address_bytes);
        next += 8 + address_bytes;
        *next++ = (unsigned char)server->role;
    }
}

static void vote_write(const struct raft_request_vote *vote, unsigned char *at)
{
    bytes_little_endian_put(at, vote->term, 8);
    bytes_little_endian_put(at + 8, vote->candidate_id, 8);
    bytes_little_endian_put(at + 16, vote->last_log_index, 8);
    bytes_little_endian_put(at + 24, vote->last_log_term, 8);
    bytes_little_endian_put(at + 32,
                            (vote->disrupt_leader ? VOTE_DISRUPTS_LEADER : 0) |
                                (vote->pre_vote ? VOTE_IS_PRE_VOTE : 0),
                            8);
}

static void vote_result_write(const struct raft_request_vote_result *result, unsigned char *at)
{
    bytes_little_endian_put(at, result->term, 8);
    bytes_little_endian_put(at + 8, result->vote_granted, 8);
    at[16] = result->pre_vote ? RESULT_OF_PRE_VOTE : 0;
    bytes_little_endian_put(at + 18, result->features, 2);
    bytes_little_endian_put(at + 20, result->capacity, 2);
}

static void append_result_write(const struct raft_append_entries_result *result, unsigned char *at)
{
    bytes_little_endian_put(at, result->term, 8);
    bytes_little_endian_put(at + 8, result->rejected, 8);
    bytes_little_endian_put(at + 16, result->last_log_index, 8);
    bytes_little_endian_put(at + 24, result->features, 2);
    bytes_little_endian_put(at + 26, result->capacity, 2);
}

void message_head_write(const struct raft_message *message, unsigned char *ret_bytes)
{
    unsigned char *at = ret_bytes + MESSAGE_PREFIX_BYTES;
    size_t bytes = head_bytes(message);
    memset(ret_bytes, 0, MESSAGE_PREFIX_BYTES + bytes);
    unsigned char version = 0;
    switch (message->type) {
    case RAFT_REQUEST_VOTE:
        version = message->request_vote.version;
        vote_write(&message->request_vote, at);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        version = message->request_vote_result.version;
        vote_result_write(&message->request_vote_result, at);
        break;
    case RAFT_APPEND_ENTRIES:
        version = message->append_entries.version;
        append_write(&message->append_entries, at);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        version = message->append_entries_result.version;
        append_result_write(&message->append_entries_result, at);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        version = message->install_snapshot.version;
        install_write(&message->install_snapshot, at);
        break;
    case RAFT_TIMEOUT_NOW:
        version = message->timeout_now.version;
        bytes_little_endian_put(at, message->timeout_now.term, 8);
        bytes_little_endian_put(at + 8, message->timeout_now.last_log_index, 8);
        bytes_little_endian_put(at + 16, message->timeout_now.last_log_term, 8);
        break;
    }
    ret_bytes[0] = (unsigned char)message->type;
    ret_bytes[2] = version;
    bytes_little_endian_put(ret_bytes + 8, bytes, 8);
}

size_t message_payloads(const struct raft_message *message)
{
    if (message->type == RAFT_APPEND_ENTRIES) {
        return message->append_entries.n_entries;
    }
    return message->type == RAFT_INSTALL_SNAPSHOT ? 1 : 0;
}

struct raft_buffer message_payload(const struct raft_message *message, size_t index)
{
    return message->type == RAFT_APPEND_ENTRIES ? message->append_entries.entries[index].buf
                                                : message->install_snapshot.data;
}

/* ---- Decoding ---- */

static bool head_bytes_valid(unsigned char type, uint64_t bytes)
{
    switch (type) {
    case RAFT_REQUEST_VOTE:
        return bytes == VOTE_BYTES;
    case RAFT_REQUEST_VOTE_RESULT:
        return bytes == VOTE_RESULT_BYTES;
    case RAFT_APPEND_ENTRIES:
        return bytes >= APPEND_BYTES &&
               bytes <= APPEND_BYTES + (uint64_t)MESSAGE_ENTRIES_MAX * ENTRY_BYTES;
    case RAFT_APPEND_ENTRIES_RESULT:
        return bytes == APPEND_RESULT_BYTES;
    case RAFT_INSTALL_SNAPSHOT:
        return bytes >= INSTALL_BYTES + CONF_BYTES && bytes <= INSTALL_BYTES + CONF_BYTES_MAX;
    case RAFT_TIMEOUT_NOW:
        return bytes == TIMEOUT_NOW_BYTES;
    default:
        return false;
    }
}

static void vote_read(const unsigned char *at, struct raft_request_vote *vote)
{
    const uint64_t flags = bytes_little_endian_get(at + 32, 8);
    *vote = (struct raft_request_vote){.version = FULL_VERSION,
                                       .term = bytes_little_endian_get(at, 8),
                                       .candidate_id = bytes_little_endian_get(at + 8, 8),
                                       .last_log_index = bytes_little_endian_get(at + 16, 8),
                                       .last_log_term = bytes_little_endian_get(at + 24, 8),
                                       .disrupt_leader = (flags & VOTE_DISRUPTS_LEADER) != 0,
                                       .pre_vote = (flags & VOTE_IS_PRE_VOTE) != 0};
}

static void vote_result_read(const unsigned char *at, struct raft_request_vote_result *result)
{
    *result =
        (struct raft_request_vote_result){.version = FULL_VERSION,
                                          .term = bytes_little_endian_get(at, 8),
                                          .vote_granted = bytes_little_endian_get(at + 8, 8) != 0,
                                          .pre_vote = (at[16] & RESULT_OF_PRE_VOTE) != 0,
                                          .features = bytes_little_endian_get(at + 18, 2),
                                          .capacity = bytes_little_endian_get(at + 20, 2)};
}

static void append_result_read(const unsigned char *at, struct raft_append_entries_result *result)
{
    *result =
        (struct raft_append_entries_result){.version = FULL_VERSION,
                                            .term = bytes_little_endian_get(at, 8),
                                            .rejected = bytes_little_endian_get(at + 8, 8),
                                            .last_log_index = bytes_little_endian_get(at + 16, 8),
                                            .features = bytes_little_endian_get(at + 24, 2),
                                            .capacity = bytes_little_endian_get(at + 26, 2)};
}

/* Allocates the payload's buffer, and directs the next received bytes into it. `bytes` is at least
 * 1. Returns NULL if out of memory. */
static void *payload_begin(struct message_decoder *decoder, size_t bytes)
{
    decoder->buffer = raft_malloc(bytes);
    decoder->buffer_bytes = bytes;
    return decoder->buffer;
}

/* Decodes and validates the head of an AppendEntries. Allocates the entries, and one buffer for all
 * their payloads. */
static int append_read(struct message_decoder *decoder, const unsigned char *at, size_t bytes,
                       unsigned char version)
{
    struct raft_append_entries *append = &decoder->message.append_entries;
    uint64_t n = bytes_little_endian_get(at + 32, 8);
    *append = (struct raft_append_entries){.version = version,
                                           .term = bytes_little_endian_get(at, 8),
                                           .prev_log_index = bytes_little_endian_get(at + 8, 8),
                                           .prev_log_term = bytes_little_endian_get(at + 16, 8),
                                           .leader_commit = bytes_little_endian_get(at + 24, 8)};
    if (n != (bytes - APPEND_BYTES) / ENTRY_BYTES || (bytes - APPEND_BYTES) % ENTRY_BYTES != 0) {
        return RAFT_MALFORMED;
    }
    at += APPEND_ENTRIES_AT;
    uint64_t payload_bytes = 0;
    for (uint64_t i = 0; i < n; i++) {
        unsigned char type = at[i * ENTRY_BYTES + 8];
        uint32_t length = bytes_little_endian_get(at + i * ENTRY_BYTES + 12, 4);
        payload_bytes += length;
        if ((type != RAFT_COMMAND && type != RAFT_BARRIER && type != RAFT_CHANGE) || length == 0 ||
            length % 8 != 0 || payload_bytes > MESSAGE_PAYLOAD_BYTES_MAX) {
            return RAFT_MALFORMED;
        }
    }
    if (n == 0) {
        return 0;
    }
    append->entries = raft_malloc(n * sizeof(append->entries[0]));
    unsigned char *payload;
    if (append->entries == NULL || (payload = payload_begin(decoder, payload_bytes)) == NULL) {
        raft_free(append->entries);
        return RAFT_NOMEM;
    }
    append->n_entries = (unsigned)n;
    for (uint64_t i = 0, offset = 0; i < n; i++, at += ENTRY_BYTES) {
        uint32_t length = bytes_little_endian_get(at + 12, 4);
        append->entries[i] = (struct raft_entry){.term = bytes_little_endian_get(at, 8),
                                                 .type = (enum raft_entry_type)at[8],
                                                 .buf = {.base = payload + offset, .len = length},
                                                 .batch = payload};
        offset += length;
    }
    return 0;
}

static int conf_read(const unsigned char *at, size_t bytes, struct raft_configuration *conf)
{
    const unsigned char *end = at + bytes;
    uint64_t n = bytes_little_endian_get(at + 1, 8);
    int error = at[0] == CONF_FORMAT ? 0 : RAFT_MALFORMED;
    at += CONF_BYTES;
    while (error == 0 && n-- > 0) {
        const unsigned char *nul =
            end - at >= CONF_SERVER_BYTES ? memchr(at + 8, 0, (size_t)(end - at) - 9) : NULL;
        if (nul == NULL) {
            return RAFT_MALFORMED;
        }
        error = raft_configuration_add(conf, bytes_little_endian_get(at, 8), (const char *)at + 8,
                                       nul[1]);
        at = nul + 2;
    }
    if (error == 0 && end - at >= 8) {
        return RAFT_MALFORMED;
    }
    return error == 0 || error == RAFT_NOMEM ? error : RAFT_MALFORMED;
}

static int install_read(struct message_decoder *decoder, const unsigned char *at, size_t bytes,
                        unsigned char version)
{
    struct raft_install_snapshot *install = &decoder->message.install_snapshot;
    size_t size = bytes - INSTALL_BYTES;
    *install = (struct raft_install_snapshot){.version = version,
                                              .term = bytes_little_endian_get(at, 8),
                                              .last_index = bytes_little_endian_get(at + 8, 8),
                                              .last_term = bytes_little_endian_get(at + 16, 8),
                                              .conf_index = bytes_little_endian_get(at + 24, 8)};
    uint64_t data_bytes = bytes_little_endian_get(at + INSTALL_CONF_AT + size, 8);
    if (bytes_little_endian_get(at + 32, 8) != size || data_bytes > SNAPSHOT_BYTES_MAX) {
        return RAFT_MALFORMED;
    }
    raft_configuration_init(&install->conf);
    int error = conf_read(at + INSTALL_CONF_AT, size, &install->conf);
    if (error == 0 && data_bytes > 0) {
        install->data.base = payload_begin(decoder, data_bytes);
        install->data.len = data_bytes;
        error = install->data.base != NULL ? 0 : RAFT_NOMEM;
    }
    if (error != 0) {
        raft_configuration_close(&install->conf);
    }
    return error;
}

/* Decodes the head once it is complete, and allocates the buffer for the payload, if any. After a
 * failure the message owns no memory. */
static int head_read(struct message_decoder *decoder)
{
    const unsigned char *at = decoder->head;
    unsigned char type = decoder->prefix[0];
    unsigned char version = decoder->prefix[2];
    size_t bytes = bytes_little_endian_get(decoder->prefix + 8, 8);
    struct raft_message *message = &decoder->message;
    if (!checksum_head_holds(decoder->prefix, at)) {
        return RAFT_CORRUPT;
    }
    decoder->payloads_seal = bytes_little_endian_get(at + bytes - 8, 8);
    int error = 0;
    switch (type) {
    case RAFT_REQUEST_VOTE:
        vote_read(at, &message->request_vote);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        vote_result_read(at, &message->request_vote_result);
        break;
    case RAFT_APPEND_ENTRIES:
        error = append_read(decoder, at, bytes, version);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        append_result_read(at, &message->append_entries_result);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        error = install_read(decoder, at, bytes, version);
        break;
    default:
        message->timeout_now =
            (struct raft_timeout_now){.term = bytes_little_endian_get(at, 8),
                                      .last_log_index = bytes_little_endian_get(at + 8, 8),
                                      .last_log_term = bytes_little_endian_get(at + 16, 8)};
    }
    if (error == 0) {
        message->type = (enum raft_message_type)type;
    }
    return error;
}

/* Validates the prefix once it is complete, and allocates the buffer for the head. */
static int prefix_read(struct message_decoder *decoder)
{
    if (!checksum_prefix_holds(decoder->prefix)) {
        return RAFT_CORRUPT;
    }
    if (decoder->prefix[0] == MESSAGE_SLICE) {
        return MESSAGE_SLICE;
    }
    uint64_t bytes = bytes_little_endian_get(decoder->prefix + 8, 8);
    if (!head_bytes_valid(decoder->prefix[0], bytes)) {
        return RAFT_MALFORMED;
    }
    decoder->buffer = decoder->head = raft_malloc(bytes);
    decoder->buffer_bytes = bytes;
    return decoder->head != NULL ? 0 : RAFT_NOMEM;
}

unsigned char *message_decoder_buffer(struct message_decoder *decoder, size_t *ret_bytes)
{
    if (decoder->buffer_bytes == 0) {
        decoder->buffer = decoder->prefix;
        decoder->buffer_bytes = sizeof(decoder->prefix);
    }
    *ret_bytes = decoder->buffer_bytes;
    return decoder->buffer;
}

int message_decoder_filled(struct message_decoder *decoder, size_t n, bool *ret_complete,
                           struct raft_message *ret_message)
{
    assert(n > 0 && n <= decoder->buffer_bytes);
    *ret_complete = false;
    decoder->buffer += n;
    decoder->buffer_bytes -= n;
    if (decoder->buffer_bytes > 0) {
        return 0;
    }
    if (decoder->message.type == 0 && decoder->head == NULL) {
        return prefix_read(decoder);
    }
    if (decoder->message.type == 0) {
        int error = head_read(decoder);
        raft_free(decoder->head);
        decoder->head = NULL;
        if (error != 0 || decoder->buffer_bytes > 0) {
            return error;
        }
    }
    if (message_payloads(&decoder->message) > 0 &&
        checksum_of_payloads(&decoder->message) != decoder->payloads_seal) {
        return RAFT_CORRUPT;
    }
    *ret_complete = true;
    *ret_message = decoder->message;
    decoder->message = (struct raft_message){0};
    return 0;
}

void message_decoder_close(struct message_decoder *decoder)
{
    raft_free(decoder->head);
    message_free(&decoder->message);
    *decoder = (struct message_decoder){0};
}

void message_free(struct raft_message *message)
{
    if (message->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
    }
    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        raft_free(message->append_entries.entries[0].batch);
        raft_free(message->append_entries.entries);
    }
}
