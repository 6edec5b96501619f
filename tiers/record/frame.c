/* Makes and opens frames and packed records: see include/tiers/frames.h. Decompression trusts no
 * byte of a frame, and each result is checked against a hash or a digest. */
#include "record/frame.h"

#include "base/entropy.h"
#include "record/packed.h"
#include "record/record.h"

#include <pthread.h>
#include <stdlib.h>
#include <zstd.h>

#define SAVED_SHARE 8

/* ---- The zstd contexts of each thread ---- */

struct contexts {
    ZSTD_CCtx *compressing;
    ZSTD_DCtx *decompressing;
};

static thread_local struct contexts own;
static pthread_once_t cleanup_once = PTHREAD_ONCE_INIT;
static pthread_key_t cleanup;

static void contexts_free(void *value)
{
    struct contexts *contexts = value;
    ZSTD_freeCCtx(contexts->compressing);
    ZSTD_freeDCtx(contexts->decompressing);
    *contexts = (struct contexts){0};
}

static void cleanup_create(void)
{
    if (pthread_key_create(&cleanup, contexts_free) != 0) {
        abort(); /* The process has used up its 1,024 keys */
    }
}

/* Has the thread's contexts freed at its end. Returns false if out of memory. */
static bool cleanup_arrange(void)
{
    pthread_once(&cleanup_once, cleanup_create);
    return pthread_setspecific(cleanup, &own) == 0;
}

static int decompress(const struct tiers_dictionary *dictionary, const void *frame,
                      size_t frame_len, void *ret_value, size_t value_len)
{
    if (own.decompressing == NULL && cleanup_arrange()) {
        own.decompressing = ZSTD_createDCtx();
    }
    if (own.decompressing == NULL) {
        return TIERS_NO_MEMORY;
    }
    const size_t n = ZSTD_decompress_usingDDict(own.decompressing, ret_value, value_len, frame,
                                                frame_len, packed_decompressor(dictionary));
    return n == value_len ? 0 : TIERS_CORRUPT;
}

/* ---- Frames ---- */

bool record_frame_make(const struct tiers_dictionary *dictionary, const ZSTD_CDict *compressor,
                       const void *value, size_t value_len, void *buffer,
                       struct tiers_frame *ret_frame)
{
    if (!record_digest_may_split(TIERS_SPACE_USER, value_len) ||
        entropy_is_high(value, value_len)) {
        return false;
    }
    if (own.compressing == NULL && cleanup_arrange()) {
        own.compressing = ZSTD_createCCtx();
    }
    if (own.compressing == NULL) {
        return false;
    }
    const size_t len_max = value_len - value_len / SAVED_SHARE - 1;
    const size_t len =
        ZSTD_compress_usingCDict(own.compressing, buffer, len_max, value, value_len, compressor);
    if (ZSTD_isError(len)) {
        return false;
    }
    /* A bad frame would reach all nodes, and none could repair it. */
    unsigned char proof[TIERS_FRAME_VALUE_BYTES_MAX];
    if (decompress(dictionary, buffer, len, proof, value_len) != 0 ||
        memcmp(proof, value, value_len) != 0) {
        return false;
    }
    *ret_frame = (struct tiers_frame){.bytes = buffer,
                                      .len = (uint32_t)len,
                                      .value_len = (uint32_t)value_len,
                                      .value_hash = record_value_hash(value, value_len),
                                      .dictionary = dictionary};
    return true;
}

int tiers_frame_open(const struct tiers_frame *frame, void *ret_value)
{
    const int error =
        decompress(frame->dictionary, frame->bytes, frame->len, ret_value, frame->value_len);
    if (error) {
        return error;
    }
    return record_value_hash(ret_value, frame->value_len) == frame->value_hash ? 0 : TIERS_CORRUPT;
}

struct tiers_packed tiers_frame_version(const struct tiers_frame *frame, const void *key,
                                        size_t key_len, const struct tiers_meta *meta,
                                        const struct tiers_claims *claims)
{
    return (struct tiers_packed){.meta = *meta,
                                 .claims = claims != NULL ? *claims : (struct tiers_claims){0},
                                 .digest = record_digest_split(key, key_len, frame->value_hash,
                                                               frame->value_len, meta, claims),
                                 .value_len = frame->value_len,
                                 .frame_len = frame->len,
                                 .frame = frame->bytes,
                                 .dictionary = frame->dictionary};
}

/* ---- Packed records ---- */

struct tiers_packed tiers_record_version(const struct tiers_record *record)
{
    const struct record_frame *frame = record_frame(record);
    const struct tiers_claims *claims = tiers_record_claims(record);
    return (struct tiers_packed){.meta = *tiers_record_meta(record),
                                 .claims = claims != NULL ? *claims : (struct tiers_claims){0},
                                 .digest = tiers_record_digest(record),
                                 .value_len = record->value_len,
                                 .frame_len = frame->len,
                                 .frame = frame->bytes,
                                 .dictionary = frame->dictionary};
}

int tiers_record_copy_value(const struct tiers_record *record, void *ret_value)
{
    if (!record->is_packed) {
        memcpy(ret_value, tiers_record_value(record), record->value_len);
        return 0;
    }
    const struct record_frame *frame = record_frame(record);
    const int error =
        decompress(frame->dictionary, frame->bytes, frame->len, ret_value, record->value_len);
    if (error) {
        return error;
    }
    const bool fits = record_digest_fits(
        tiers_record_digest(record), TIERS_SPACE_USER, tiers_record_key(record), record->key_len,
        ret_value, record->value_len, tiers_record_meta(record), tiers_record_claims(record));
    return fits ? 0 : TIERS_CORRUPT;
}

int tiers_record_open(const struct tiers_record *record, const struct tiers_record **ret_record)
{
    if (!record->is_packed) {
        record_retain(record);
        *ret_record = record;
        return 0;
    }
    void *value = NULL;
    const struct tiers_record *plain =
        record_blank_new(TIERS_SPACE_USER, tiers_record_key(record), record->key_len,
                         record->value_len, tiers_record_meta(record), tiers_record_claims(record),
                         tiers_record_digest(record), &value);
    if (plain == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = tiers_record_copy_value(record, value);
    if (error) {
        tiers_record_release(plain);
        return error;
    }
    *ret_record = plain;
    return 0;
}
