/* Visits every key of a space, for start-up and tools.
 *
 * After a flush the warm index names every key. The walk follows it in key order, and reads each
 * value as any other read does, from whichever tier has it. Its reader is left out of the
 * statistics. No snapshot is open while a value is read. Runs on the caller's thread and blocks. */
#include "engine/engine.h"

#include <assert.h>
#include <string.h>

/* Replaces `key` by the next one in key order. *key_len is 0 before the first. */
static int key_after(struct warm_read *read, enum tiers_space space,
                     unsigned char key[TIERS_LONG_KEY_BYTES_MAX], size_t *key_len)
{
    int error = warm_read_begin(read);
    if (error) {
        return error;
    }
    const void *next = NULL;
    size_t next_len = 0;
    struct warm_item item;
    error = warm_next(read, space, *key_len > 0 ? key : NULL, *key_len, &next, &next_len, &item);
    if (error == 0) {
        assert(next_len <= TIERS_LONG_KEY_BYTES_MAX);
        memcpy(key, next, next_len);
        *key_len = next_len;
    }
    warm_read_end(read);
    return error;
}

/* Walks over all keys. If `visit` returns a value other than 0, the walk ends and *ret_stopped gets
 * it. */
static int keys_visit(struct warm_read *read, struct tiers_reader *reader, enum tiers_space space,
                      int (*visit)(void *context, const struct tiers_record *record), void *context,
                      int *ret_stopped)
{
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX] = {0};
    size_t key_len = 0;
    int error = 0;
    while (*ret_stopped == 0 && (error = key_after(read, space, key, &key_len)) == 0) {
        const struct tiers_record *record = NULL;
        error = tiers_reader_get_wait(reader, space, key, key_len, &record);
        if (error) {
            return error;
        }
        *ret_stopped = visit(context, record);
        tiers_record_release(record);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int tiers_each(struct tiers *tiers, enum tiers_space space,
               int (*visit)(void *context, const struct tiers_record *record), void *context)
{
    struct warm_read *read = NULL;
    struct tiers_reader *reader = NULL;
    int stopped = 0;
    int error = tiers_flush(tiers);
    if (error != 0) {
        return error;
    }
    error = warm_read_open(tiers->warm, &read);
    if (error != 0) {
        goto done;
    }
    error = engine_reader_open_quiet(tiers, &reader);
    if (error != 0) {
        goto done;
    }
    error = keys_visit(read, reader, space, visit, context, &stopped);
    tiers_reader_close(reader);

done:
    warm_read_close(read);
    return stopped != 0 ? stopped : error;
}
