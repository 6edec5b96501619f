/* Chooses the sizes of the sketch and the tracker: see heat_size.h.
 *
 * The budgets give each table its full size. Below that, the tables are made for a *capacity*, a
 * number of keys. There are only three capacities, because each growth leaves copies of the
 * tracker's entries, which take room until they have aged.
 */
#include "engine/heat_size.h"

#include "base/number.h"
#include "engine/engine.h"
#include "heat/heat_file.h"

#define TABLE_BYTES_MIN (32ull << 10)
/* The sketch gets up to hot_bytes / SKETCH_SHARE bytes. The tracker gets up to warm_bytes /
 * TRACKER_SHARE, within a limit that depends on hot_bytes. */
#define SKETCH_SHARE  128
#define TRACKER_SHARE 16

/* Each key of the capacity gets eight counters of the sketch, and three entries of the tracker. */
#define SKETCH_KEY_BYTES  4
#define TRACKER_KEY_BYTES 8
#define CAPACITY_FACTOR   4
#define CAPACITY_MIN      (256ull << 10)
#define CAPACITY_MAX      (CAPACITY_MIN * CAPACITY_FACTOR * CAPACITY_FACTOR)

static_assert(CAPACITY_MAX * SKETCH_KEY_BYTES >= HEAT_SKETCH_BYTES_MAX &&
                  CAPACITY_MAX * TRACKER_KEY_BYTES >= HEAT_TRACKER_BYTES_MAX,
              "the largest capacity allows the full sizes");

/* Returns the largest power of two up to `wanted`, clamped between TABLE_BYTES_MIN and `most`. */
static size_t table_bytes(uint64_t wanted, uint64_t most)
{
    uint64_t bytes = TABLE_BYTES_MIN;
    while (bytes * 2 <= wanted && bytes < most) {
        bytes *= 2;
    }
    return (size_t)bytes;
}

static size_t sketch_bytes(const struct tiers *tiers, uint64_t capacity)
{
    const uint64_t allowed = tiers->budgets.hot_bytes / SKETCH_SHARE;
    return table_bytes(number_min(allowed, capacity * SKETCH_KEY_BYTES), HEAT_SKETCH_BYTES_MAX);
}

static size_t tracker_bytes(const struct tiers *tiers, uint64_t capacity)
{
    const uint64_t allowed = number_min(tiers->budgets.warm_bytes / TRACKER_SHARE,
                                        tiers->budgets.hot_bytes / 16 + HEAT_SIZE_FREE_BYTES / 2);
    return table_bytes(number_min(allowed, capacity * TRACKER_KEY_BYTES), HEAT_TRACKER_BYTES_MAX);
}

/* A store with cold values gets the full sizes, because there a key that is mistaken for another
 * may cost a seek. */
static uint64_t capacity_needed(struct tiers *tiers)
{
    struct warm_usage usage;
    uint64_t capacity = CAPACITY_MIN;

    warm_usage(tiers->warm, &usage);
    while (capacity < CAPACITY_MAX && (capacity < usage.keys || usage.cold_keys > 0)) {
        capacity *= CAPACITY_FACTOR;
    }
    return capacity;
}

static void capacity_set(struct tiers *tiers, uint64_t capacity)
{
    heat_resize(tiers->heat, sketch_bytes(tiers, capacity), tracker_bytes(tiers, capacity));
}

void heat_size_fit(struct tiers *tiers)
{
    capacity_set(tiers, capacity_needed(tiers));
}

void heat_size_follow(struct tiers *tiers)
{
    const uint64_t capacity = capacity_needed(tiers);
    const size_t bytes = sketch_bytes(tiers, capacity) + tracker_bytes(tiers, capacity);

    if (bytes > heat_words(tiers->heat) * sizeof(uint64_t)) {
        pthread_mutex_lock(&tiers->sizing.mutex);
        capacity_set(tiers, capacity);
        pthread_mutex_unlock(&tiers->sizing.mutex);
    }
}

bool heat_size_load(struct tiers *tiers)
{
    bool is_loaded = false;

    for (uint64_t capacity = CAPACITY_MIN; capacity <= CAPACITY_MAX && !is_loaded;
         capacity *= CAPACITY_FACTOR) {
        capacity_set(tiers, capacity);
        is_loaded = heat_file_load(tiers->options.warm_dir, tiers->heat);
    }
    heat_size_fit(tiers);
    return is_loaded;
}
