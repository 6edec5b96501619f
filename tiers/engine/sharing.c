/* Trains, loads and hands over shared dictionaries: see tiers/frames.h and sharing.h.
 *
 * A trained dictionary is encoded as:
 *
 *   u32       size of the dictionary, little-endian
 *   16 KiB    the dictionary, then zeros
 *             its sample keys (cold/dictionary.h)
 */
#include "engine/sharing.h"

#include "base/bytes.h"
#include "base/key.h"
#include "engine/engine.h"
#include "record/frame.h"
#include "warm/block/block_layout.h"
#include "warm/block/codec.h"

#include <stdlib.h>

#define SIZE_BYTES 4
#define HEAD_BYTES (SIZE_BYTES + COLD_DICTIONARY_BYTES_MAX)

static_assert(HEAD_BYTES > WARM_WIDE_ITEM_BYTES_MAX, "tiers_samples_train promises a long result");
static_assert(COLD_DICTIONARY_PACK_LEVEL == WARM_COMPRESSION_LEVEL, "frames use pack_compressor");
static_assert(TIERS_FRAME_VALUE_BYTES_MIN == WARM_COMPRESSED_VALUE_MIN &&
                  TIERS_FRAME_VALUE_BYTES_MAX == COLD_DICTIONARY_VALUE_MAX,
              "the warm and the cold tier store each frame as it is");

/* ---- Loading a dictionary ---- */

static bool sample_keys_are_valid(const unsigned char *keys, size_t n_bytes)
{
    size_t at = 0;
    while (at < n_bytes && keys[at] <= COLD_SAMPLE_KEY_BYTES_MAX) {
        at += 1u + keys[at];
    }
    return n_bytes > 0 && at == n_bytes;
}

static int parts_load(struct tiers_shared *shared, const void *bytes, size_t n_bytes,
                      const void *sample_keys, size_t sample_keys_bytes)
{
    const int error = cold_dictionary_new(bytes, n_bytes, &shared->trained);
    if (error) {
        return error;
    }
    shared->dictionary = tiers_dictionary_new(bytes, n_bytes);
    shared->trained->sample_keys = malloc(sample_keys_bytes);
    if (shared->dictionary == NULL || shared->trained->sample_keys == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(shared->trained->sample_keys, sample_keys, sample_keys_bytes);
    shared->trained->sample_keys_bytes = sample_keys_bytes;
    return 0;
}

int tiers_shared_load(const void *bytes, size_t n_bytes, struct tiers_shared **ret_shared)
{
    const unsigned char *in = bytes;
    if (n_bytes < HEAD_BYTES || !sample_keys_are_valid(in + HEAD_BYTES, n_bytes - HEAD_BYTES)) {
        return TIERS_CORRUPT;
    }
    const size_t size = bytes_little_endian_get(in, SIZE_BYTES);
    if (size == 0 || size > COLD_DICTIONARY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    struct tiers_shared *shared = calloc(1, sizeof(*shared));
    if (shared == NULL) {
        return TIERS_NO_MEMORY;
    }
    atomic_init(&shared->references, 1);
    const int error =
        parts_load(shared, in + SIZE_BYTES, size, in + HEAD_BYTES, n_bytes - HEAD_BYTES);
    if (error) {
        tiers_shared_release(shared);
        return error;
    }
    *ret_shared = shared;
    return 0;
}

void tiers_shared_retain(struct tiers_shared *shared)
{
    if (shared != NULL) {
        atomic_fetch_add(&shared->references, 1);
    }
}

void tiers_shared_release(struct tiers_shared *shared)
{
    if (shared == NULL || atomic_fetch_sub(&shared->references, 1) > 1) {
        return;
    }
    tiers_dictionary_release(shared->dictionary);
    cold_dictionary_release(shared->trained);
    free(shared);
}

const struct tiers_dictionary *tiers_shared_dictionary(const struct tiers_shared *shared)
{
    return shared != NULL ? shared->dictionary : NULL;
}

/* Takes no memory, because all nodes must come to the same result. */
bool tiers_shared_may_have(const struct tiers_shared *shared, const void *from, size_t from_len,
                           const void *to, size_t to_len)
{
    struct record_range range = {{(unsigned char *)(uintptr_t)from, from_len},
                                 {(unsigned char *)(uintptr_t)to, to_len}};
    const struct record_ranges keys = {.items = &range, .n = 1};
    return cold_sample_keys_may_have(shared->trained->sample_keys,
                                     shared->trained->sample_keys_bytes, &keys);
}

bool tiers_frame_make(const struct tiers_shared *shared, const void *value, size_t value_len,
                      void *buffer, struct tiers_frame *ret_frame)
{
    return record_frame_make(shared->dictionary, shared->trained->pack_compressor, value, value_len,
                             buffer, ret_frame);
}

/* ---- Training. A struct tiers_samples is a struct cold_samples ---- */

void tiers_samples_free(struct tiers_samples *samples)
{
    cold_samples_free((struct cold_samples *)samples);
}

static int trained_encode(const struct cold_dictionary *trained, void **ret_bytes,
                          size_t *ret_n_bytes)
{
    const size_t n_bytes = HEAD_BYTES + trained->sample_keys_bytes;
    unsigned char *bytes = calloc(1, n_bytes);
    if (bytes == NULL) {
        return TIERS_NO_MEMORY;
    }
    bytes_little_endian_put(bytes, trained->n_bytes, SIZE_BYTES);
    memcpy(bytes + SIZE_BYTES, trained->bytes, trained->n_bytes);
    memcpy(bytes + HEAD_BYTES, trained->sample_keys, trained->sample_keys_bytes);
    *ret_bytes = bytes;
    *ret_n_bytes = n_bytes;
    return 0;
}

int tiers_samples_train(struct tiers_samples *samples, const struct tiers_shared *current,
                        void **ret_bytes, size_t *ret_n_bytes)
{
    struct cold_dictionary *trained = NULL;
    unsigned saved_percent;
    int error =
        cold_samples_train((struct cold_samples *)samples,
                           current != NULL ? current->trained : NULL, &trained, &saved_percent);
    tiers_samples_free(samples);
    if (error == 0) {
        error = trained_encode(trained, ret_bytes, ret_n_bytes);
    }
    cold_dictionary_release(trained);
    return error;
}

/* ---- Handing dictionaries and samples from one thread to another ---- */

void sharing_open(struct sharing *sharing)
{
    pthread_mutex_init(&sharing->mutex, NULL);
}

void sharing_close(struct sharing *sharing)
{
    tiers_shared_release(sharing->shared);
    cold_samples_free(sharing->samples);
    pthread_mutex_destroy(&sharing->mutex);
}

void sharing_dictionary_set(struct sharing *sharing, struct tiers_shared *shared)
{
    struct tiers_shared *before = sharing->shared;
    tiers_shared_retain(shared);
    pthread_mutex_lock(&sharing->mutex);
    sharing->shared = shared;
    pthread_mutex_unlock(&sharing->mutex);
    tiers_shared_release(before);
    atomic_store(&sharing->is_on, true);
}

struct tiers_shared *sharing_dictionary(struct sharing *sharing)
{
    pthread_mutex_lock(&sharing->mutex);
    struct tiers_shared *shared = sharing->shared;
    tiers_shared_retain(shared);
    pthread_mutex_unlock(&sharing->mutex);
    return shared;
}

void sharing_samples_offer(struct sharing *sharing, struct cold_samples *samples, uint64_t purged)
{
    pthread_mutex_lock(&sharing->mutex);
    struct cold_samples *before = atomic_exchange(&sharing->samples, samples);
    sharing->purged = purged;
    pthread_mutex_unlock(&sharing->mutex);
    cold_samples_free(before);
}

struct tiers_samples *tiers_samples_take(struct tiers *tiers, uint64_t *ret_purged)
{
    struct sharing *sharing = &tiers->sharing;
    if (atomic_load(&sharing->samples) == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&sharing->mutex);
    struct cold_samples *samples = atomic_exchange(&sharing->samples, NULL);
    *ret_purged = sharing->purged;
    pthread_mutex_unlock(&sharing->mutex);
    return (struct tiers_samples *)samples;
}
