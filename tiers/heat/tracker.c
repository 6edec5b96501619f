/* The tracker: a lossy hash table with the access history of the most used keys (see tracker.h).
 *
 * A bucket has two 64-bit words, and a word has three 16-bit entries. An entry has a tag (8 bits of
 * the key's hash, never 0), 4 bits of read count and 4 bits of recency. An entry of 0 is free. The
 * top 16 bits of a word hold 5 more bits for each entry: the gap between the last access and the
 * read before it, and whether the last access was a write. Times are in ticks; struct tiers_key_use
 * describes the fields.
 *
 * A table that release 0.3 or 0.4 has saved has a fourth entry in the top bits. It is read as it
 * is: the wrong bits mislead only until the next access.
 *
 * An entry that would not change is not written, so threads can share the cache lines of the
 * hottest keys.
 */
#include "heat/tracker.h"

#include "base/prefetch.h"

#include <stdatomic.h>
#include <string.h>

#define ENTRY_BITS  16
#define ENTRY_MASK  UINT64_C(0xFFFF)
#define EACH_ENTRY  UINT64_C(0x000100010001)
#define EXTRA_SHIFT (TRACKER_KEYS_PER_WORD * ENTRY_BITS)
#define EXTRA_BITS  5
#define EXTRA_MASK  UINT64_C(0x1F)

/* GAP_LISTED together with a count below 2 encodes tiers_key_use.listed: the key's only read was
 * part of a range read. Such a key starts with the low recency RECENCY_LISTED. So a scan over all
 * keys evicts its own entries, and not those of keys in use. */
#define GAP_LISTED     (HEAT_USE_MAX - 1)
#define RECENCY_LISTED 3

/* tracker_census counts at least 1/UNUSED_SHARE_MIN of the keys as unused. The table also holds
 * deleted keys, so it overstates the number of used keys. */
#define UNUSED_SHARE_MIN 50

/* Locates an entry: the address of its word, the loaded value of that word, and the entry's index
 * in it. */
struct slot {
    _Atomic uint64_t *place;
    uint64_t word;
    unsigned i;
};

static _Atomic uint64_t *bucket_of(const struct tracker *tracker, uint64_t key_hash)
{
    return &tracker->words[tracker_word_of(tracker, key_hash)];
}

/* Returns the key's 8-bit tag, which is never 0. The tag uses the middle bits of the hash, because
 * the low bits choose the bucket, and samplers use the high bits. */
static uint64_t tag_of(uint64_t key_hash)
{
    uint64_t tag = key_hash >> 32 & 0xFF;
    return tag + (tag == 0);
}

static uint64_t tag_at(uint64_t word, unsigned i)
{
    return word >> (i * ENTRY_BITS + 8) & 0xFF;
}

static inline struct tiers_key_use use_at(uint64_t word, unsigned i)
{
    const uint64_t entry = word >> i * ENTRY_BITS, extra = word >> (EXTRA_SHIFT + i * EXTRA_BITS);
    const bool listed = (extra & HEAT_USE_MAX) == GAP_LISTED && (entry >> 4 & HEAT_USE_MAX) < 2;
    return (struct tiers_key_use){.count = entry >> 4 & HEAT_USE_MAX,
                                  .recency = entry & HEAT_USE_MAX,
                                  .gap = listed ? HEAT_USE_MAX : extra & HEAT_USE_MAX,
                                  .listed = listed,
                                  .written = (extra >> 4 & 1) != 0};
}

/* Returns `word` with entry `i` set to `tag` and `use`. Frees the entry instead if count and
 * recency are both 0. */
static inline uint64_t word_with(uint64_t word, unsigned i, uint64_t tag, struct tiers_key_use use)
{
    const unsigned shift = i * ENTRY_BITS, extra_shift = EXTRA_SHIFT + i * EXTRA_BITS;
    word &= ~(ENTRY_MASK << shift | EXTRA_MASK << extra_shift);
    return use.count + use.recency == 0
               ? word
               : word | (tag << 8 | (uint64_t)use.count << 4 | use.recency) << shift |
                     ((uint64_t)use.written << 4 | (use.listed ? GAP_LISTED : use.gap))
                         << extra_shift;
}

static inline bool slot_find(_Atomic uint64_t *bucket, uint64_t tag, struct slot *ret_slot)
{
    for (unsigned i = 0; i < TRACKER_BUCKET_WORDS; i++) {
        uint64_t word = atomic_load_explicit(&bucket[i], memory_order_relaxed);
        /* Compare all three tags at once. Adding 255 to the XOR of two tags carries into the next
         * byte, unless the tags are equal. */
        uint64_t differences = (word >> 8 & 0xFF * EACH_ENTRY) ^ tag * EACH_ENTRY;
        uint64_t equal = ~(differences + 0xFF * EACH_ENTRY) >> 8 & EACH_ENTRY;
        if (equal != 0) {
            *ret_slot =
                (struct slot){&bucket[i], word, (unsigned)__builtin_ctzll(equal) / ENTRY_BITS};
            return true;
        }
    }
    return false;
}

/* Returns the ticks since the key's last read, or HEAT_USE_MAX if that was long ago or never. If
 * the last access was a write, `gap` holds the ticks between that read and the write. */
static uint8_t read_age(struct tiers_key_use use)
{
    const unsigned age = HEAT_USE_MAX - use.recency + (use.written && !use.listed ? use.gap : 0u);
    return age >= GAP_LISTED || density_use_is_unread(use) ? HEAT_USE_MAX : (uint8_t)age;
}

/* Whether the entry has recent or many reads. A write to another key must not evict such an entry.
 */
static bool use_is_kept(struct tiers_key_use use)
{
    return !density_use_is_unread(use) &&
           (use.count > 2 || read_age(use) <= HEAT_USE_MAX - RECENCY_LISTED);
}

static unsigned worth_at(uint64_t word, unsigned i)
{
    struct tiers_key_use use = use_at(word, i);
    return 2u * use.count + (use_is_kept(use) ? 2u * HEAT_USE_MAX - read_age(use) : use.recency);
}

static struct slot slot_least_used(_Atomic uint64_t *bucket)
{
    struct slot least = {.place = bucket};
    unsigned lowest = UINT8_MAX;
    for (unsigned at = 0; at < TRACKER_BUCKET_WORDS; at++) {
        uint64_t word = atomic_load_explicit(&bucket[at], memory_order_relaxed);
        for (unsigned i = 0; i < TRACKER_KEYS_PER_WORD; i++) {
            unsigned worth = worth_at(word, i);
            if (worth < lowest) {
                lowest = worth;
                least = (struct slot){&bucket[at], word, i};
            }
        }
    }
    return least;
}

/* Returns the access history that results from `use` by one more access of this kind. */
static struct tiers_key_use use_after(struct tiers_key_use use, enum heat_use_kind kind,
                                      bool joins_bursts)
{
    if (kind == HEAT_USE_LIST ? !density_use_is_unread(use) : kind != HEAT_USE_WRITE) {
        const uint8_t gap = read_age(use);
        const bool joins = joins_bursts && gap == 0 && use.count > 1;
        const bool counts = use.count < HEAT_USE_MAX && (!joins || kind == HEAT_USE_REPEAT);
        return (struct tiers_key_use){.count = (uint8_t)(use.count + counts),
                                      .recency = HEAT_USE_MAX,
                                      .gap = joins ? use.gap : gap};
    }
    if (kind == HEAT_USE_LIST) {
        return (struct tiers_key_use){.count = 1, .recency = RECENCY_LISTED, .listed = true};
    }
    if (!use.listed) {
        use.gap = read_age(use);
        use.recency = HEAT_USE_MAX;
    }
    use.written = true;
    return use;
}

struct tiers_key_use tracker_touch(const struct tracker *tracker, uint64_t key_hash,
                                   enum heat_use_kind kind)
{
    _Atomic uint64_t *bucket = bucket_of(tracker, key_hash);
    uint64_t tag = tag_of(key_hash);
    struct tiers_key_use before = {0};
    struct slot slot;
    if (slot_find(bucket, tag, &slot)) {
        before = use_at(slot.word, slot.i);
    } else {
        slot = slot_least_used(bucket);
        if (kind == HEAT_USE_WRITE && use_is_kept(use_at(slot.word, slot.i))) {
            return before;
        }
    }
    uint64_t word =
        word_with(slot.word, slot.i, tag, use_after(before, kind, tracker->joins_bursts));
    if (word != slot.word) {
        atomic_store_explicit(slot.place, word, memory_order_relaxed);
    }
    return before;
}

struct tiers_key_use tracker_get(const struct tracker *tracker, uint64_t key_hash)
{
    struct slot slot;
    return slot_find(bucket_of(tracker, key_hash), tag_of(key_hash), &slot)
               ? use_at(slot.word, slot.i)
               : (struct tiers_key_use){0};
}

void tracker_prefetch(const struct tracker *tracker, uint64_t key_hash)
{
    prefetch_line(bucket_of(tracker, key_hash));
}

void tracker_census(const struct tracker *tracker, uint64_t keys, uint32_t ret_keys[DENSITY_STATES])
{
    const size_t n_words = tracker->n_words;
    const size_t n = n_words < TRACKER_SAMPLE_WORDS ? n_words : TRACKER_SAMPLE_WORDS;
    uint64_t known = 0;
    memset(ret_keys, 0, DENSITY_STATES * sizeof(*ret_keys));
    for (size_t at = 0; at < n; at++) {
        const uint64_t word = atomic_load_explicit(&tracker->words[at], memory_order_relaxed);
        for (unsigned i = 0; i < TRACKER_KEYS_PER_WORD && word != 0; i++) {
            const unsigned state = density_state(use_at(word, i));
            ret_keys[state] += !use_at(word, i).listed;
            known += state != DENSITY_UNUSED;
        }
    }
    const uint64_t all = n < n_words ? keys / (n_words / TRACKER_SAMPLE_WORDS) : keys,
                   least = all / UNUSED_SHARE_MIN;
    const uint64_t unused = all > known + least ? all - known : least;
    ret_keys[DENSITY_UNUSED] = unused < UINT32_MAX ? (uint32_t)unused : UINT32_MAX;
}

uint64_t tracker_words_merged(uint64_t a, uint64_t b)
{
    for (unsigned from = 0; from < TRACKER_KEYS_PER_WORD; from++) {
        /* Choose the entry of `a` that this entry of `b` replaces if it is used more. Prefer an
         * entry for the same key, since growing a table duplicates keys. Otherwise take the least
         * used entry. */
        unsigned place = 0;
        for (unsigned i = 0; i < TRACKER_KEYS_PER_WORD; i++) {
            if (tag_at(a, i) == tag_at(b, from)) {
                place = i;
                break;
            }
            place = worth_at(a, i) < worth_at(a, place) ? i : place;
        }
        if (worth_at(b, from) > worth_at(a, place)) {
            a = word_with(a, place, tag_at(b, from), use_at(b, from));
        }
    }
    return a;
}

void tracker_age(const struct tracker *tracker, struct heat_use_aging aging)
{
    for (size_t at = 0; at < tracker->n_words; at++) {
        uint64_t word = atomic_load_explicit(&tracker->words[at], memory_order_relaxed), aged = 0;
        for (unsigned i = 0; i < TRACKER_KEYS_PER_WORD && word != 0; i++) {
            struct tiers_key_use use = use_at(word, i);
            use.count = (uint8_t)(use.count >> aging.halve);
            const unsigned steps =
                aging.ticks - (use.recency <= DENSITY_RECENCY_SLOW ? aging.skipped : 0);
            use.recency = (uint8_t)(use.recency > steps ? use.recency - steps : 0);
            aged = word_with(aged, i, tag_at(word, i), use);
        }
        if (aged != word) {
            atomic_store_explicit(&tracker->words[at], aged, memory_order_relaxed);
        }
    }
}
