/* The tracker: see tracker.h. A bucket has two words, and a word has four entries. An entry has 8
 * bits of the key's hash that are never all zero, 4 bits of count and 4 of recency. 0 is a free entry.
 *
 * The entries of the hottest keys are not written, so that threads can share their cache lines.
 */
#include "heat/tracker.h"

#include "base/prefetch.h"

#include <stdatomic.h>

#define BUCKET_WORDS 2
#define WORD_BITS    64
#define ENTRY_BITS   16
#define ENTRY_MASK   UINT64_C(0xFFFF)
#define EACH_ENTRY   UINT64_C(0x0001000100010001)

/* The place of an entry, and its word as it was read. */
struct slot {
    _Atomic uint64_t *place;
    uint64_t word;
    unsigned shift;
};

static _Atomic uint64_t *bucket_of(const struct tracker *tracker, uint64_t key_hash)
{
    return &tracker->words[key_hash * BUCKET_WORDS & (tracker->n_words - 1)];
}

/* The low bits of a hash choose the bucket, and samplers choose by the high ones. */
static uint64_t tag_of(uint64_t key_hash)
{
    uint64_t tag = key_hash >> 32 & 0xFF;
    return tag + (tag == 0);
}

static struct tiers_key_use use_of(uint64_t word, unsigned shift)
{
    return (struct tiers_key_use){.count = word >> (shift + 4) & USE_MAX,
                                  .recency = word >> shift & USE_MAX};
}

static uint64_t entry_of(uint64_t tag, struct tiers_key_use use)
{
    return use.count + use.recency > 0 ? tag << 8 | (uint64_t)use.count << 4 | use.recency : 0;
}

static inline bool slot_find(_Atomic uint64_t *bucket, uint64_t tag, struct slot *ret_slot)
{
    for (unsigned i = 0; i < BUCKET_WORDS; i++) {
        uint64_t word = atomic_load_explicit(&bucket[i], memory_order_relaxed);
        /* Adding 255 to the difference of two tags carries into the next byte, unless it is 0. */
        uint64_t differences = (word >> 8 & 0xFF * EACH_ENTRY) ^ tag * EACH_ENTRY;
        uint64_t equal = ~(differences + 0xFF * EACH_ENTRY) >> 8 & EACH_ENTRY;
        if (equal != 0) {
            *ret_slot = (struct slot){&bucket[i], word, (unsigned)__builtin_ctzll(equal)};
            return true;
        }
    }
    return false;
}

static unsigned worth_of(uint64_t word, unsigned shift)
{
    struct tiers_key_use use = use_of(word, shift);
    return 2u * use.count + use.recency;
}

static struct slot slot_least_used(_Atomic uint64_t *bucket)
{
    struct slot least = {.place = bucket};
    unsigned lowest = UINT8_MAX;
    for (unsigned i = 0; i < BUCKET_WORDS; i++) {
        uint64_t word = atomic_load_explicit(&bucket[i], memory_order_relaxed);
        for (unsigned shift = 0; shift < WORD_BITS; shift += ENTRY_BITS) {
            unsigned worth = worth_of(word, shift);
            if (worth < lowest) {
                lowest = worth;
                least = (struct slot){&bucket[i], word, shift};
            }
        }
    }
    return least;
}

void tracker_touch(const struct tracker *tracker, uint64_t key_hash)
{
    _Atomic uint64_t *bucket = bucket_of(tracker, key_hash);
    uint64_t tag = tag_of(key_hash);
    struct tiers_key_use use = {0};
    struct slot slot;
    if (slot_find(bucket, tag, &slot)) {
        use = use_of(slot.word, slot.shift);
    } else {
        slot = slot_least_used(bucket);
    }
    uint64_t word = (slot.word & ~(ENTRY_MASK << slot.shift)) | entry_of(tag, key_use_touched(use))
                                                                    << slot.shift;
    if (word != slot.word) {
        atomic_store_explicit(slot.place, word, memory_order_relaxed);
    }
}

struct tiers_key_use tracker_get(const struct tracker *tracker, uint64_t key_hash)
{
    struct slot slot;
    return slot_find(bucket_of(tracker, key_hash), tag_of(key_hash), &slot)
               ? use_of(slot.word, slot.shift)
               : (struct tiers_key_use){0};
}

void tracker_prefetch(const struct tracker *tracker, uint64_t key_hash)
{
    prefetch_line(bucket_of(tracker, key_hash));
}

uint64_t tracker_words_merged(uint64_t a, uint64_t b)
{
    for (; b != 0; b >>= ENTRY_BITS) {
        /* A table that has grown has copies of a key. Else the least used one gives way. */
        unsigned place = 0;
        for (unsigned shift = 0; shift < WORD_BITS; shift += ENTRY_BITS) {
            if (((a >> shift ^ b) & 0xFF00) == 0) {
                place = shift;
                break;
            }
            place = worth_of(a, shift) < worth_of(a, place) ? shift : place;
        }
        if (worth_of(b, 0) > worth_of(a, place)) {
            a = (a & ~(ENTRY_MASK << place)) | (b & ENTRY_MASK) << place;
        }
    }
    return a;
}

void tracker_age(const struct tracker *tracker, struct use_aging aging)
{
    for (size_t i = 0; i < tracker->n_words; i++) {
        uint64_t word = atomic_load_explicit(&tracker->words[i], memory_order_relaxed), aged = 0;
        for (unsigned shift = 0; shift < WORD_BITS && word >> shift != 0; shift += ENTRY_BITS) {
            aged |= entry_of(word >> (shift + 8) & 0xFF, key_use_aged(use_of(word, shift), aging))
                    << shift;
        }
        if (aged != word) {
            atomic_store_explicit(&tracker->words[i], aged, memory_order_relaxed);
        }
    }
}
