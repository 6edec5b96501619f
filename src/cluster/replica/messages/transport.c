/* Packs TierKV's own messages into Raft's AppendEntries, and unpacks them. transport.h has the
 * format. */
#include "cluster/replica/messages/transport.h"

#include "cluster/raft/driver/driver.h"

#include <assert.h>
#include <string.h>

/* An AppendEntries with this prev_log_index carries forwarded requests (FORWARD_REQUESTS) instead
 * of log entries. The other values of enum forward_kind use the following numbers. read_index.c,
 * in_flight.c and join.c mark their own special messages with much higher numbers. */
#define REQUESTS_INDEX (UINT64_C(1) << 60)

void forward_batch_begin(struct forward_batch *batch, enum forward_kind kind, uint64_t run)
{
    batch->kind = kind;
    batch->run = run;
    batch->n = batch->bytes = 0;
}

bool forward_batch_is_full(const struct forward_batch *batch)
{
    return batch->n == FORWARD_FRAMES_MAX || batch->bytes >= FORWARD_BATCH_BYTES_MAX;
}

unsigned char *forward_batch_add(struct forward_batch *batch, uint64_t number, size_t bytes)
{
    assert(!forward_batch_is_full(batch));
    bytes = (bytes + 7) / 8 * 8;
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
    unsigned char *room = batch->payload + batch->bytes;
    memset(room, 0, bytes);
    batch->bytes += bytes;
    return room;
}

bool forward_batch_send(struct forward_batch *batch, struct driver *driver, raft_id to)
{
    return forward_batch_send_at(batch, driver, to, NULL);
}

bool forward_batch_send_at(struct forward_batch *batch, struct driver *driver, raft_id to,
                           const char *address)
{
    /* The peer would mistake an empty batch, or one without a kind, for a message of Raft. */
    assert(batch->kind != FORWARD_NONE && batch->n > 0);
    struct raft_entry entries[FORWARD_FRAMES_MAX];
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
        .append_entries = {.prev_log_index = REQUESTS_INDEX + (batch->kind - FORWARD_REQUESTS),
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

void forward_batch_free(struct forward_batch *batch)
{
    raft_free(batch->payload);
    batch->payload = NULL;
}

enum forward_kind forward_kind(const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type != RAFT_APPEND_ENTRIES || append->term != 0 || append->n_entries == 0) {
        return FORWARD_NONE;
    }
    const uint64_t later = append->prev_log_index - REQUESTS_INDEX;
    return later < FORWARD_KINDS - FORWARD_REQUESTS ? (enum forward_kind)(FORWARD_REQUESTS + later)
                                                    : FORWARD_NONE;
}

struct forward_frame forward_frame_of(const struct raft_message *message, unsigned i)
{
    const struct raft_append_entries *append = &message->append_entries;
    return (struct forward_frame){.kind = forward_kind(message),
                                  .from = message->server_id,
                                  .address = message->server_address,
                                  .term = append->leader_commit,
                                  .run = append->prev_log_term,
                                  .number = append->entries[i].term,
                                  .payload = append->entries[i].buf.base,
                                  .bytes = append->entries[i].buf.len};
}
