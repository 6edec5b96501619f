/* Compresses and decompresses the values of warm items. Does no I/O. An encoder or a decoder
 * belongs to one thread at a time. A zeroed struct is ready for use, and allocates its memory at
 * the first use.
 *
 * The encoder also gathers samples for the next dictionary. The first dictionary is trained on the
 * first megabyte of values. Sampling then pauses for 16 MiB of values, and the pause doubles with
 * each training.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_BLOCK_CODEC_H
#define TIERS_WARM_BLOCK_CODEC_H

#include "warm/dictionaries.h"
#include "warm/warm.h"

/* The zstd level. With a dictionary, level 3 would save 3 % more on 1 KiB of JSON, but take a third
 * longer. */
#define WARM_COMPRESSION_LEVEL 1

/* The shortest values that are compressed with a dictionary, and without one. A frame has about 10
 * bytes of overhead. A value of less than 512 bytes gains only with a dictionary. */
#define WARM_COMPRESSED_VALUE_MIN 64
#define WARM_COMPRESSED_ALONE_MIN 512

/* A buffer that grows on demand. */
struct warm_buffer {
    unsigned char *bytes;
    size_t size;
};

/* Frees the buffer if a long value has made it large. */
void warm_buffer_trim(struct warm_buffer *buffer);

struct warm_encoder {
    struct ZSTD_CCtx_s *context;
    struct warm_buffer frame;
    struct cold_samples *samples; /* NULL: no samples are being gathered */
    /* Bytes of values offered as samples, taken or not, since the encoder's first use or its last
     * training. */
    uint64_t passed_bytes;
    unsigned fruitless_trainings; /* Since the last dictionary was added */
    /* The dictionaries that the index has cause no pause. They were trained before the engine
     * began to share, and other nodes lack them. */
    bool begins_anew;
};

void warm_encoder_free(struct warm_encoder *encoder);

/* Compresses `value`, the plain value of an inline item (one whose value is stored in the warm
 * index). Sets `item->frame` to the zstd frame, which is valid until the next call. Returns false,
 * with the item unchanged, if this would not save an eighth of the bytes that the item stores now,
 * or if memory is short. */
bool warm_encode(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                 const MDB_val *key, const void *value, struct warm_item *item);

/* Offers the value of a packed record as a sample. `buffer` has its length. */
void warm_encoder_sample_packed(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                                const struct tiers_record *record, void *buffer);
/* Hands the samples over and begins the pause, or returns NULL if they are too few. */
struct cold_samples *warm_encoder_samples_take(struct warm_encoder *encoder);

/* The state for decompression. It allocates about 100 KiB. */
struct warm_decoder {
    struct ZSTD_DCtx_s *context;
    struct warm_buffer value;
};

void warm_decoder_free(struct warm_decoder *decoder);

/* Decompresses the item's frame into `ret_bytes`, which has room for value_len bytes. Returns 0,
 * TIERS_NO_MEMORY or TIERS_CORRUPT. */
[[nodiscard]] int warm_decode_to(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                                 const struct warm_item *item, void *ret_bytes);
/* Sets *ret_value to the plain value of an item that is not cold, and decompresses it if needed.
 * The value is valid until the next call. Fails like warm_decode_to. */
[[nodiscard]] int warm_decode(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                              const struct warm_item *item, const void **ret_value);
/* Copies an item with a frame into a packed version, which the caller releases. Returns NULL if
 * memory runs out, or if the item is damaged and names no dictionary of the set. */
const struct tiers_packed *warm_frame_copy(const struct warm_dictionaries *set,
                                           const struct warm_item *item);

#endif
