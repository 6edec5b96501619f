/* Packs TierKV's own messages into Raft's AppendEntries, and unpacks them. transport.h has the
 * format. */
#include "cluster/replica/messages/transport.h"

#include "cluster/raft/driver/driver.h"

#include <assert.h>
#include <string.h>

/* An AppendEntries with this prev_log_index carries forwarded requests (MESSAGES_REQUESTS) instead
 * of log entries. The other values of enum messages_kind use the following numbers. read_index.c,
 * in_flight.c and join.c mark their own special messages with much higher numbers. */
#define REQUESTS_INDEX (UINT64_C(1) << 60)

void messages_batch_begin(struct messages_batch *batch, enum messages_kind kind, uint64_t run)
{
    batch->kind = kind;
    batch->run = run;
    batch->n = batch->bytes = 0;
}

bool messages_batch_is_full(const struct messages_batch *batch)
{
    return batch->n == MESSAGES_FRAMES_MAX || batch->bytes >= MESSAGES_BATCH_BYTES_MAX;
}

unsigned char *messages_batch_add(struct messages_batch *batch, uint64_t number, size_t bytes)
{
    assert(!messages_batch_is_full(batch));
    bytes = (bytes + 7) / 8 * 8;
    assert(bytes > 0); /* The peer would refuse an empty entry */
    if (batch->bytes + bytes > batch->capacity) {
        size_t capacity =
            2 * batch->capacity > batch->bytes + bytes ? 2 * batch->capacity : batch->bytes + bytes;
        void *grown = raft_realloc(batch->payload, capacity);
        if (grown == NULL) {
            return NULL;
        }
        batch->payload = grown;
        batch->capacity = capacity;
    }
    batch->frames[batch->n].number = number;
    batch->frames[batch->n].at = batch->bytes;
    batch->frames[batch->n++].bytes = bytes;
    unsigned char *payload = batch->payload + batch->bytes;
    memset(payload, 0, bytes);
    batch->bytes += bytes;
    return payload;
}

bool messages_batch_encode(struct messages_batch *batch, uint64_t number, coder_function code,
                           void *subject)
{
    const size_t bytes = coder_measure(code, subject);
    unsigned char *payload = messages_batch_add(batch, number, bytes);
    if (payload != NULL) {
        coder_write(code, subject, payload, bytes);
    }
    return payload != NULL;
}

static bool batch_post(struct messages_batch *batch, struct driver *driver, raft_id to,
                       const char *address)
{
    /* The peer would mistake an empty batch, or one without a kind, for a message of Raft. */
    assert(batch->kind != MESSAGES_NONE && batch->n > 0);
    struct raft_entry entries[MESSAGES_FRAMES_MAX];
    for (size_t i = 0; i < batch->n; i++) {
        entries[i] = (struct raft_entry){
            .term = batch->frames[i].number,
            .type = RAFT_COMMAND,
            .buf = {.base = batch->payload + batch->frames[i].at, .len = batch->frames[i].bytes},
            .batch = batch->payload};
    }
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = to,
        .server_address = address,
        .append_entries = {.prev_log_index = REQUESTS_INDEX + (batch->kind - MESSAGES_REQUESTS),
                           .prev_log_term = batch->run,
                           .leader_commit = driver->raft.current_term,
                           .entries = entries,
                           .n_entries = (unsigned)batch->n}};
    void *payload = batch->payload;
    size_t bytes = batch->bytes;
    batch->payload = NULL;
    batch->n = batch->bytes = batch->capacity = 0;
    return driver_post(driver, &message, payload, bytes) == 0;
}

bool messages_batch_send(struct messages_batch *batch, struct driver *driver, raft_id to)
{
    return batch_post(batch, driver, to, NULL);
}

bool messages_send(struct driver *driver, struct messages_envelope envelope, coder_function code,
                   void *subject)
{
    struct messages_batch batch = {.kind = envelope.kind, .run = envelope.run};
    return messages_batch_encode(&batch, envelope.number, code, subject) &&
           batch_post(&batch, driver, envelope.to, envelope.address);
}

bool messages_words_send(struct driver *driver, struct messages_envelope envelope,
                         const uint64_t *words, size_t n_words, const void *bytes, size_t n)
{
    struct messages_batch batch = {.kind = envelope.kind, .run = envelope.run};
    unsigned char *payload = messages_batch_add(&batch, envelope.number, 8 * n_words + n);
    if (payload == NULL) {
        return false;
    }
    for (size_t i = 0; i < n_words; i++) {
        bytes_little_endian_put(payload + 8 * i, words[i], 8);
    }
    if (bytes != NULL) {
        memcpy(payload + 8 * n_words, bytes, n);
    }
    return batch_post(&batch, driver, envelope.to, envelope.address);
}

void messages_batch_free(struct messages_batch *batch)
{
    raft_free(batch->payload);
    batch->payload = NULL;
}

enum messages_kind messages_kind(const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type != RAFT_APPEND_ENTRIES || append->term != 0 || append->n_entries == 0) {
        return MESSAGES_NONE;
    }
    const uint64_t later = append->prev_log_index - REQUESTS_INDEX;
    return later < MESSAGES_KINDS - MESSAGES_REQUESTS
               ? (enum messages_kind)(MESSAGES_REQUESTS + later)
               : MESSAGES_NONE;
}

struct messages_frame messages_frame_of(const struct raft_message *message, unsigned i)
{
    const struct raft_append_entries *append = &message->append_entries;
    return (struct messages_frame){.kind = messages_kind(message),
                                   .from = message->server_id,
                                   .address = message->server_address,
                                   .term = append->leader_commit,
                                   .run = append->prev_log_term,
                                   .number = append->entries[i].term,
                                   .payload = append->entries[i].buf.base,
                                   .bytes = append->entries[i].buf.len};
}
