/* Reads this node's copy of a value asynchronously. The read never waits for a repair, because two
 * members with the same damage would wait for each other. The read does not count as an access when
 * the engine chooses the value's tier. */
#include "base/container.h"
#include "cluster/replica/repair/private.h"
#include "cluster/replica/replica_private.h"

static void on_readable(uv_poll_t *handle, int, int)
{
    /* The results of the reads are handled later, when the event loop calls repair_lookup_run()
     * again. */
    tiers_reader_complete(handle->data);
}

static int reader_open(struct repair *repair)
{
    struct tiers_reader *reader = NULL;
    const int error = tiers_reader_open(repair->replica->tiers, &reader);
    if (error != 0) {
        return error;
    }
    if (uv_poll_init(&repair->replica->loop.uv, &repair->reader_readable,
                     tiers_reader_fd(reader)) != 0) {
        tiers_reader_close(reader);
        return TIERS_IO;
    }
    repair->reader_readable.data = repair->reader = reader;
    uv_poll_start(&repair->reader_readable, UV_READABLE, on_readable);
    return 0;
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct repair_lookup *lookup = container_of(read, struct repair_lookup, read);
    const struct tiers_damaged *value = lookup->value;
    lookup->state = status == TIERS_BUSY ? REPAIR_LOOKUP_WAITS : REPAIR_LOOKUP_DONE;
    lookup->verdict = status == 0 || status == TIERS_NOT_FOUND ? REPAIR_OTHER : REPAIR_UNREADABLE;
    if (status != 0) {
        return;
    }
    if (tiers_record_digest(record) == value->digest && record->value_len == value->value_len &&
        tiers_record_meta(record)->mod_revision == value->revision) {
        lookup->verdict = REPAIR_PART;
        lookup->record = record;
    } else {
        tiers_record_release(record);
    }
}

bool repair_lookup_run(struct repair *repair, struct repair_lookup *lookup,
                       const struct tiers_damaged *value)
{
    if (lookup->state == REPAIR_LOOKUP_WAITS) {
        const struct tiers_record *record = NULL;
        *lookup = (struct repair_lookup){
            .read.done = read_done, .state = REPAIR_LOOKUP_READS, .value = value};
        int status = 0;
        if (repair->reader == NULL) {
            status = reader_open(repair);
        }
        if (status == 0) {
            status = tiers_reader_peek(repair->reader, value->space, value->key, value->key_len,
                                       &lookup->read, &record);
        }
        if (status != TIERS_PENDING) {
            read_done(&lookup->read, status, record);
        }
    }
    return lookup->state == REPAIR_LOOKUP_DONE;
}

void repair_lookup_end(struct repair *repair, struct repair_lookup *lookup)
{
    if (lookup->state == REPAIR_LOOKUP_READS) {
        tiers_reader_cancel(repair->reader, &lookup->read);
    } else if (lookup->record != NULL) {
        tiers_record_release(lookup->record);
    }
    *lookup = (struct repair_lookup){0};
}

void repair_lookups_close(struct repair *repair)
{
    if (repair->reader != NULL) {
        uv_close((uv_handle_t *)&repair->reader_readable, NULL);
        tiers_reader_close(repair->reader);
        repair->reader = NULL;
    }
}
