/* Lets the nodes of a cluster compress each value once, instead of once for each engine.
 *
 * All engines of the cluster use the same *shared dictionary*. One node compresses a value with it
 * into a *frame*, and sends the frame to the others. Each engine keeps that frame in memory, and
 * copies it to the warm tier. It decompresses the value only for a reader.
 *
 * 1. Each node calls tiers_shared_use. Its engine trains no dictionary from then on.
 * 2. One node takes samples from its engine, trains a dictionary, and sends it to all nodes.
 * 3. Each node loads the dictionary, and passes it to tiers_shared_use.
 * 4. One node calls tiers_frame_make for a value, and each node calls tiers_put_frame.
 *
 * A record with a frame is *packed*. Readers never get one, but the callbacks of
 * tiers_apply_observe, tiers_apply_observe_former and tiers_apply_observe_replaced do. They must
 * open it before they use tiers_record_value.
 *
 * Any thread may call these functions, unless a comment says otherwise.
 */
#ifndef TIERS_FRAMES_H
#define TIERS_FRAMES_H

#include "tiers/packed.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- The shared dictionary ---- */

/* A dictionary with the keys whose values have trained it. It never changes. */
struct tiers_shared;

/* Loads the result of tiers_samples_train, with one reference. Returns 0, TIERS_NO_MEMORY or
 * TIERS_CORRUPT. */
TIERS_NODISCARD int tiers_shared_load(const void *bytes, size_t n_bytes,
                                      struct tiers_shared **ret_shared);
/* These three accept NULL. The dictionary is borrowed from `shared`. */
void tiers_shared_retain(struct tiers_shared *shared);
void tiers_shared_release(struct tiers_shared *shared);
const struct tiers_dictionary *tiers_shared_dictionary(const struct tiers_shared *shared);

/* Whether the dictionary may contain pieces of a value of the keys in [from, to). `to_len` 0: no
 * end. If so, stop using it before tiers_purge is called for these keys. */
bool tiers_shared_may_have(const struct tiers_shared *shared, const void *from, size_t from_len,
                           const void *to, size_t to_len);

/* Sets the shared dictionary, or none if `shared` is NULL. Only the applier may call this.
 *
 * The first call also changes how later puts compute their digests, so that a digest needs only a
 * hash of the value. All nodes must therefore make it at the same place in the log, and again after
 * each tiers_open. Earlier releases take these digests for damage. */
void tiers_shared_use(struct tiers *tiers, struct tiers_shared *shared);

/* ---- Training ---- */

struct tiers_samples;

/* Takes the values that the engine has gathered for a training, or returns NULL if it has too few.
 * The samples contain no value that the purges up to the serial *ret_purged have erased. */
struct tiers_samples *tiers_samples_take(struct tiers *tiers, uint64_t *ret_purged);

/* Trains a dictionary, which takes a fraction of a second, and frees the samples. The caller frees
 * *ret_bytes. Returns 0, TIERS_NO_MEMORY, or TIERS_NOT_FOUND if the dictionary would save little
 * more than `current`, which may be NULL.
 *
 * The result is so long that the engine stores it outside its sorted runs. So if it is the value of
 * a system key, no copy of it outlasts the next purge once it is replaced or deleted. */
TIERS_NODISCARD int tiers_samples_train(struct tiers_samples *samples,
                                        const struct tiers_shared *current, void **ret_bytes,
                                        size_t *ret_n_bytes);
void tiers_samples_free(struct tiers_samples *samples);

/* ---- Frames ---- */

#define TIERS_FRAME_VALUE_BYTES_MIN 64
#define TIERS_FRAME_VALUE_BYTES_MAX 8192

struct tiers_frame {
    const void *bytes; /* A zstd frame, shorter than the value */
    uint32_t len;
    uint32_t value_len;
    uint64_t value_hash;
    const struct tiers_dictionary *dictionary;
};

/* Compresses a value into `buffer`, which has value_len bytes, and proves the frame by
 * decompressing it. Returns false if the value's length is out of range, if the frame would save
 * less than an eighth, or if memory is short. */
bool tiers_frame_make(const struct tiers_shared *shared, const void *value, size_t value_len,
                      void *buffer, struct tiers_frame *ret_frame);

/* Decompresses a frame into `ret_value`, which has room for value_len bytes, and checks the value's
 * hash. Returns 0, TIERS_NO_MEMORY or TIERS_CORRUPT. */
TIERS_NODISCARD int tiers_frame_open(const struct tiers_frame *frame, void *ret_value);

/* Describes a version of a user key whose value is this frame. The result borrows from `frame`. */
struct tiers_packed tiers_frame_version(const struct tiers_frame *frame, const void *key,
                                        size_t key_len, const struct tiers_meta *meta,
                                        const struct tiers_claims *claims);

/* Like tiers_put_claimed for a user key, and with the same effect on the state hash. The frame's
 * dictionary must be the shared one. The engine does not check the frame. */
TIERS_NODISCARD int tiers_put_frame(struct tiers *tiers, const void *key, size_t key_len,
                                    const struct tiers_frame *frame, uint64_t flags,
                                    uint64_t expires_ms, const struct tiers_claims *claims,
                                    uint64_t revision);

/* ---- Packed records ---- */

/* Copies the value of any record to `ret_value`, which has room for value_len bytes. A frame is
 * decompressed and verified. Returns 0, TIERS_NO_MEMORY or TIERS_CORRUPT. */
TIERS_NODISCARD int tiers_record_copy_value(const struct tiers_record *record, void *ret_value);

/* Gets a record that is not packed: `record` itself, or a new one of the same version. The caller
 * releases it. Fails like tiers_record_copy_value. */
TIERS_NODISCARD int tiers_record_open(const struct tiers_record *record,
                                      const struct tiers_record **ret_record);

/* Describes a packed record. The result borrows from it. */
struct tiers_packed tiers_record_version(const struct tiers_record *record);

#ifdef __cplusplus
}
#endif

#endif
