/* Encodes the records that are appended to the cold tier, alone or in packs: see cold.h.
 *
 * Small records wait in cold->pack. That pack is appended when the next record does not fit into it,
 * and before a sync. So records lie on the disk in the order of their appends. The active segment is
 * chosen for the first member, and does not change while members wait.
 *
 * Runs on the mover thread, or on a helper thread that prepares the mover's next batch of records.
 */
#include "cold/internal.h"

#include <assert.h>
#include <stdlib.h>

/* A larger scratch buffer is freed after the append that needed it. */
#define SCRATCH_KEPT_MAX ((size_t)2 * COLD_BUFFER_BYTES)

/* Returns where to encode up to `n_bytes`: in the filling buffer if they fit, else in the scratch
 * buffer. Returns NULL if out of memory. */
static unsigned char *buffer_get(struct cold *cold, size_t n_bytes)
{
    unsigned char *buffer = cold_write_reserve(cold, n_bytes);
    if (buffer != NULL) {
        return buffer;
    }
    if (cold->scratch_size < n_bytes) {
        free(cold->scratch);
        cold->scratch = malloc(n_bytes);
        cold->scratch_size = cold->scratch != NULL ? n_bytes : 0;
    }
    return cold->scratch;
}

/* Appends the `n_bytes` that were encoded at the address from buffer_get. */
static int buffer_commit(struct cold *cold, const unsigned char *buffer, size_t n_bytes,
                         struct cold_location *ret_location)
{
    assert(n_bytes > 0 && n_bytes % COLD_RECORD_ALIGN == 0);
    const struct cold_location location = {
        .segment = cold->active->id, .offset = cold_write_end(cold), .bytes = (uint32_t)n_bytes};
    int status;
    if (buffer == cold->scratch) {
        status = cold_write_put(cold, buffer, n_bytes);
    } else {
        status = cold_write_take(cold, n_bytes);
    }
    if (cold->scratch_size > SCRATCH_KEPT_MAX) {
        free(cold->scratch);
        cold->scratch = NULL;
        cold->scratch_size = 0;
    }
    if (status != 0) {
        return status;
    }
    cold->appended_bytes += n_bytes;
    *ret_location = location;
    return 0;
}

int cold_pack_append(struct cold *cold)
{
    const size_t n = cold_pack_count(cold->pack);
    if (n == 0) {
        return 0;
    }
    unsigned char *buffer = buffer_get(cold, COLD_PACK_BYTES_MAX);
    size_t n_bytes = 0;
    if (buffer == NULL ||
        cold_pack_encode(cold->pack, cold->active_dictionary, buffer, &n_bytes) != 0) {
        cold->failure =
            cold_fail(cold, TIERS_NO_MEMORY, "out of memory for a pack of cold records");
        return cold->failure;
    }
    struct cold_location location;
    const int status = buffer_commit(cold, buffer, n_bytes, &location);
    if (status != 0) {
        return status;
    }
    location.plain_bytes = cold_pack_plain_bytes(cold->pack);
    for (size_t i = 0; i < n; i++) {
        *cold->pack_locations[i] = location;
    }
    cold_pack_clear(cold->pack);
    return 0;
}

void cold_packing_cancel(struct cold *cold)
{
    cold_pack_clear(cold->pack);
}

/* Appends the waiting pack, and prepares the active segment for the next record or pack. */
static int next_prepare(struct cold *cold)
{
    int status = cold_pack_append(cold);
    if (status != 0) {
        return status;
    }
    status = cold_active_prepare(cold);
    return cold->stopped ? TIERS_STOPPED : status;
}

static int single_append(struct cold *cold, const struct cold_item *item,
                         struct cold_location *ret_location)
{
    const int status = next_prepare(cold);
    if (status != 0) {
        return status;
    }
    unsigned char *buffer = buffer_get(cold, cold_record_bytes_max(item->key_len, item->value_len));
    if (buffer == NULL) {
        return cold_fail(cold, TIERS_NO_MEMORY, "out of memory for a cold record");
    }
    const size_t n_bytes = cold_record_encode(cold->codec, item, cold->active_dictionary, buffer);
    return buffer_commit(cold, buffer, n_bytes, ret_location);
}

static int member_append(struct cold *cold, const struct cold_item *item,
                         struct cold_location *ret_location)
{
    if (cold_pack_count(cold->pack) == 0 || !cold_pack_add(cold->pack, item)) {
        const int status = next_prepare(cold);
        if (status != 0) {
            return status;
        }
        [[maybe_unused]] const bool is_added = cold_pack_add(cold->pack, item);
        assert(is_added);
    }
    cold->pack_locations[cold_pack_count(cold->pack) - 1] = ret_location;
    return 0;
}

static int item_append(struct cold *cold, const struct cold_item *item, bool is_member,
                       struct cold_location *ret_location)
{
    if (cold->stopped) {
        return TIERS_STOPPED;
    }
    if (cold->failure != 0) {
        return cold->failure;
    }
    if (item->key_len < 1 || item->key_len > TIERS_LONG_KEY_BYTES_MAX ||
        item->value_len > TIERS_VALUE_BYTES_MAX) {
        return TIERS_INVALID;
    }
    int status;
    if (is_member) {
        status = member_append(cold, item, ret_location);
    } else {
        status = single_append(cold, item, ret_location);
    }
    if (status == 0 && cold_samples_want(cold->samples, item->value_len)) {
        cold_samples_take(cold->samples, item->key, item->key_len, item->value, item->value_len);
    }
    return status;
}

int cold_append(struct cold *cold, enum tiers_space space, const void *key, size_t key_len,
                const struct tiers_meta *meta, const void *value, size_t value_len,
                struct cold_location *ret_location)
{
    return cold_append_frame(cold, space, key, key_len, meta, value, value_len,
                             &(struct cold_frame){0}, ret_location);
}

int cold_append_frame(struct cold *cold, enum tiers_space space, const void *key, size_t key_len,
                      const struct tiers_meta *meta, const void *value, size_t value_len,
                      const struct cold_frame *frame, struct cold_location *ret_location)
{
    const struct cold_item item = {.space = space,
                                   .key = key,
                                   .key_len = key_len,
                                   .meta = *meta,
                                   .value = value,
                                   .value_len = value_len,
                                   .frame = *frame};
    return item_append(cold, &item, false, ret_location);
}

int cold_append_packing(struct cold *cold, const struct cold_item *item,
                        struct cold_location *ret_location)
{
    cold->writes_packs = true;
    return item_append(cold, item, cold_pack_suits(item), ret_location);
}
