/* Compresses and decompresses warm values with zstd. See warm/block/codec.h. A cold record would store
 * the same zstd frame, so a value that moves to the cold tier need not be compressed again.
 *
 * The output buffer is limited so that zstd fails if the frame would save too little. Decoding
 * trusts no byte of a frame; the caller checks the value against its digest.
 */
#include "warm/block/codec.h"

#include "base/damage_site.h"
#include "base/entropy.h"
#include "base/number.h"
#include "record/packed.h"
#include "record/record.h"
#include "warm/block/frame.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define SAVED_SHARE     8
#define BUFFER_KEPT_MAX (64u << 10)

/* A value becomes a sample for dictionary training only if it compresses to at least this many
 * bytes. A dictionary cannot gain much on a shorter frame. As long as no dictionary exists, values
 * that are too short to compress without one are sampled anyway. */
#define SAMPLED_FRAME_MIN  64
#define WAIT_BYTES         ((uint64_t)8 << 20)
#define WAIT_DOUBLINGS_MAX 11

static bool buffer_reserve(struct warm_buffer *buffer, size_t size)
{
    if (buffer->size < size || (buffer->size > BUFFER_KEPT_MAX && size <= BUFFER_KEPT_MAX)) {
        free(buffer->bytes);
        buffer->bytes = malloc(size);
        buffer->size = buffer->bytes != NULL ? size : 0;
    }
    return buffer->bytes != NULL;
}

void warm_buffer_trim(struct warm_buffer *buffer)
{
    if (buffer->size > BUFFER_KEPT_MAX) {
        free(buffer->bytes);
        *buffer = (struct warm_buffer){0};
    }
}

/* ---- Encoding ---- */

void warm_encoder_free(struct warm_encoder *encoder)
{
    ZSTD_freeCCtx(encoder->context);
    cold_samples_free(encoder->samples);
    free(encoder->frame.bytes);
}

/* Counts a value of this length, and returns whether it should be a sample for the next dictionary.
 * None is wanted during the pause after a training, or if no dictionary can be added. */
static bool sample_is_wanted(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                             size_t value_len)
{
    unsigned trainings = (encoder->begins_anew ? 0 : set->n) + encoder->fruitless_trainings;
    uint64_t wait_bytes = WAIT_BYTES
                          << (trainings < WAIT_DOUBLINGS_MAX ? trainings : WAIT_DOUBLINGS_MAX);
    encoder->passed_bytes += value_len;
    if (set->are_retiring || set->n == WARM_DICTIONARIES_MAX ||
        (trainings > 0 && encoder->passed_bytes < wait_bytes)) {
        return false;
    }
    if (encoder->samples == NULL && (encoder->samples = cold_samples_new()) == NULL) {
        return false;
    }
    return trainings == 0 || cold_samples_want(encoder->samples, value_len);
}

static void sample_add(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                       const MDB_val *key, const void *value, size_t value_len)
{
    if (sample_is_wanted(encoder, set, value_len)) {
        cold_samples_take(encoder->samples, key->mv_data, key->mv_size, value, value_len);
    }
}

void warm_encoder_sample_packed(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                                const struct tiers_record *record, void *buffer)
{
    if (record_frame(record)->len >= SAMPLED_FRAME_MIN &&
        sample_is_wanted(encoder, set, record->value_len) &&
        tiers_record_copy_value(record, buffer) == 0) {
        cold_samples_take(encoder->samples, tiers_record_key(record), record->key_len, buffer,
                          record->value_len);
    }
}

bool warm_encode(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                 const MDB_val *key, const void *value, struct warm_item *item)
{
    const unsigned newest = set->are_retiring ? 0 : set->n;
    size_t value_len = item->value_len;
    if (value_len < WARM_COMPRESSED_VALUE_MIN || entropy_is_high(value, value_len)) {
        return false;
    }
    if (value_len < WARM_COMPRESSED_ALONE_MIN && newest == 0) {
        sample_add(encoder, set, key, value, value_len);
        return false;
    }
    const size_t stored_len = item->frame != NULL ? warm_frame_whole_len(set, item) : value_len;
    const size_t capacity = number_min(stored_len - stored_len / SAVED_SHARE - 1, value_len);
    if ((encoder->context == NULL && (encoder->context = ZSTD_createCCtx()) == NULL) ||
        !buffer_reserve(&encoder->frame, value_len)) {
        return false;
    }
    bool is_small = value_len <= COLD_DICTIONARY_VALUE_MAX;
    unsigned dictionary = is_small ? newest : 0;
    unsigned char *frame = encoder->frame.bytes;
    size_t n;
    if (dictionary != 0) {
        assert(set->compressor != NULL);
        n = ZSTD_compress_usingCDict(encoder->context, frame, capacity, value, value_len,
                                     set->compressor);
    } else {
        n = ZSTD_compressCCtx(encoder->context, frame, capacity, value, value_len,
                              WARM_COMPRESSION_LEVEL);
    }
    if (is_small && (ZSTD_isError(n) ? capacity : n) >= SAMPLED_FRAME_MIN) {
        sample_add(encoder, set, key, value, value_len);
    }
    if (ZSTD_isError(n)) {
        return false;
    }
    item->value = NULL;
    item->frame = frame;
    item->frame_len = (uint32_t)n;
    item->is_headless = false;
    item->dictionary = (uint8_t)dictionary;
    return true;
}

struct cold_samples *warm_encoder_samples_take(struct warm_encoder *encoder)
{
    struct cold_samples *samples = encoder->samples;
    if (samples == NULL || !cold_samples_ready(samples)) {
        return NULL;
    }
    encoder->samples = NULL;
    encoder->passed_bytes = 0;
    encoder->fruitless_trainings++;
    return samples;
}

/* ---- Decoding ---- */

/* Returns the dictionary of the item's frame, which the set must have, or NULL if it needs none. */
static const struct tiers_dictionary *dictionary_of(const struct warm_dictionaries *set,
                                                    const struct warm_item *item)
{
    return item->dictionary != 0 ? set->readable[item->dictionary - 1] : NULL;
}

void warm_decoder_free(struct warm_decoder *decoder)
{
    ZSTD_freeDCtx(decoder->context);
    free(decoder->value.bytes);
}

int warm_decode_to(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                   const struct warm_item *item, void *ret_bytes)
{
    assert(!item->cold && item->frame != NULL);
    if (item->dictionary > set->n) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (decoder->context == NULL && (decoder->context = ZSTD_createDCtx()) == NULL) {
        return TIERS_NO_MEMORY;
    }
    struct warm_frame_buffer buffer;
    const MDB_val frame = warm_frame_whole(set, item, &buffer);
    size_t n =
        ZSTD_decompress_usingDDict(decoder->context, ret_bytes, item->value_len, frame.mv_data,
                                   frame.mv_size, packed_decompressor(dictionary_of(set, item)));
    if (n != item->value_len) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

int warm_decode(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                const struct warm_item *item, const void **ret_value)
{
    if (item->frame == NULL) {
        *ret_value = item->value;
        return 0;
    }
    if (!buffer_reserve(&decoder->value, item->value_len)) {
        return TIERS_NO_MEMORY;
    }
    const int error = warm_decode_to(decoder, set, item, decoder->value.bytes);
    if (error == 0) {
        *ret_value = decoder->value.bytes;
    }
    return error;
}

const struct tiers_packed *warm_frame_copy(const struct warm_dictionaries *set,
                                           const struct warm_item *item)
{
    assert(!item->cold && item->frame != NULL);
    if (item->dictionary > set->n) {
        return NULL;
    }
    struct warm_frame_buffer buffer;
    const MDB_val frame = warm_frame_whole(set, item, &buffer);
    return packed_copy(&(struct tiers_packed){.meta = item->meta,
                                              .claims = item->claims,
                                              .digest = item->digest,
                                              .value_len = item->value_len,
                                              .frame_len = (uint32_t)frame.mv_size,
                                              .frame = frame.mv_data,
                                              .dictionary = dictionary_of(set, item)});
}
