/* Compresses and decompresses the values of warm items. No I/O. An encoder or a decoder belongs to one
 * thread at a time. Zeroed, it is ready; it takes memory at its first use.
 *
 * The encoder also gathers samples for the next dictionary. The first one comes from the first
 * megabyte of values. Later samples wait for 16 MiB of values, and twice as long after each training.
 */
#ifndef TIERS_WARM_CODEC_H
#define TIERS_WARM_CODEC_H

#include "warm/dictionaries.h"
#include "warm/warm.h"

/* With a dictionary, level 3 saves 3 % more of 1 KiB of JSON, and takes a third longer. */
#define WARM_COMPRESSION_LEVEL 1

/* A frame takes about 10 bytes. A value of less than 512 bytes gains only with a dictionary. */
#define WARM_COMPRESSED_VALUE_MIN 64
#define WARM_COMPRESSED_ALONE_MIN 512

/* Grows on demand. */
struct warm_buffer {
    unsigned char *bytes;
    size_t size;
};

/* Frees the buffer if a long value has made it large. */
void warm_buffer_trim(struct warm_buffer *buffer);

struct warm_encoder {
    struct ZSTD_CCtx_s *context;
    struct warm_buffer frame;
    struct cold_samples *samples; /* NULL: none are being gathered */
    uint64_t passed_bytes;        /* Of values, since the opening or the last training */
    unsigned trainings_in_vain;
};

void warm_encoder_free(struct warm_encoder *encoder);

/* Gives an inline item a frame of `value`, its plain value, if that saves an eighth of what the item
 * stores now. The frame is valid until the next call. False: the item is unchanged, also if memory is
 * short. */
bool warm_encode(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                 const MDB_val *key, const void *value, struct warm_item *item);

/* Whether warm_encoder_train has enough samples. */
bool warm_encoder_ready(const struct warm_encoder *encoder);
/* As cold_samples_train, against the newest dictionary of the set. */
int warm_encoder_train(struct warm_encoder *encoder, const struct warm_dictionaries *set,
                       struct cold_dictionary **ret_dictionary, unsigned *ret_saved_percent);

/* Takes about 100 KiB. */
struct warm_decoder {
    struct ZSTD_DCtx_s *context;
    struct warm_buffer value;
};

void warm_decoder_free(struct warm_decoder *decoder);

/* See warm_value_copy and warm_value. */
int warm_decode_to(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                   const struct warm_item *item, void *ret_bytes);
int warm_decode(struct warm_decoder *decoder, const struct warm_dictionaries *set,
                const struct warm_item *item, const void **ret_value);

#endif
