/* LHD, Least Hit Density (Beckmann, Chen and Cidon, NSDI 2018).
 *
 * An entry's age is the number of insertions and hits since its last use. The policy counts at
 * which ages entries were hit or evicted. From that it predicts, for each age, the chance of a hit
 * and the time until the hit or eviction. The hit density is that chance, divided by that time and
 * by the entry's size. Of a random sample of entries, the one with the lowest density is evicted.
 *
 * Entries are counted in classes, by the age at which they were last hit. A few entries are
 * explorers: they stay for a long time, so that the policy learns about hits at high ages.
 *
 * The paper's traces have hundreds of millions of requests. Two things differ here, so that short
 * traces work too: the steps of age grow with the age, and the time between two predictions follows
 * the number of entries.
 */
#include "tierbench/load/workload.h"
#include "tierbench/sized/sized.h"
#include "tierbench/sized/slots.h"

#include <math.h>
#include <stdlib.h>

#define SAMPLES 64
#define CLASSES 16
/* Each doubling of the age has 2^STEP_BITS steps. The last step has all ages from about 2^32. */
#define STEP_BITS 2
#define STEPS     (32 << STEP_BITS)
/* The shortest time between two predictions, and the weight that older counts keep at each. */
#define PERIOD_MIN 1000
#define DECAY      0.9f
/* Explorers get this share of the capacity. They stay up to this multiple of the number of entries
 * in age. */
#define EXPLORERS_SHARE 0.01
#define EXPLORERS_AGE   100

enum { LIST_ORDINARY = 1, LIST_EXPLORERS };

struct step {
    float hits, evictions;
    float density; /* For an entry of size 1 */
};

struct policy {
    struct slots slots;
    struct workload_random random;
    struct policy_node *victim; /* The choice since the last change, or NULL */
    uint64_t now, predicts_at;
    uint64_t capacity, explorers_size;
    struct step classes[CLASSES][STEPS]; /* A node's `mark` is its class */
};

static size_t step_of(uint64_t age)
{
    const int shift = 63 - __builtin_clzll(age | 1u << STEP_BITS) - STEP_BITS;
    const size_t step = ((size_t)shift << STEP_BITS) + (age >> shift);

    return step < STEPS ? step : STEPS - 1;
}

/* Returns how many ages a step has. */
static double step_width(size_t step)
{
    return step < 1 << STEP_BITS ? 1 : (double)(UINT64_C(1) << ((step >> STEP_BITS) - 1));
}

static struct step *step_find(struct policy *lhd, const struct slot *slot)
{
    return &lhd->classes[slot->node->mark][step_of(lhd->now - slot->used_at)];
}

/* Computes the densities of one class, from the highest age down. A hit or an eviction is taken to
 * happen in the middle of its step. */
static void class_predict(struct step *steps)
{
    double hits = 0, ends = 0, time = 0;

    for (size_t i = STEPS; i-- > 0;) {
        const double ends_here = (double)steps[i].hits + steps[i].evictions;
        hits += steps[i].hits;
        time += (ends + ends_here / 2) * step_width(i);
        ends += ends_here;
        steps[i].density = time > 0 ? (float)(hits / time) : 0;
        steps[i].hits *= DECAY;
        steps[i].evictions *= DECAY;
    }
}

static void explorer_end(struct policy *lhd, struct policy_node *node)
{
    lhd->explorers_size -= node->list == LIST_EXPLORERS ? node->size : 0;
    node->list = LIST_ORDINARY;
}

/* Sets an entry's age to 0, and lets one unit of time pass. */
static void life_begin(struct policy *lhd, struct slot *slot)
{
    if ((double)(lhd->explorers_size + slot->node->size) <=
        EXPLORERS_SHARE * (double)lhd->capacity) {
        lhd->explorers_size += slot->node->size;
        slot->node->list = LIST_EXPLORERS;
    }
    slot->used_at = lhd->now++;
    lhd->victim = NULL;
    if (lhd->now >= lhd->predicts_at) {
        for (size_t i = 0; i < CLASSES; i++) {
            class_predict(lhd->classes[i]);
        }
        lhd->predicts_at = lhd->now + (lhd->slots.n > PERIOD_MIN ? lhd->slots.n : PERIOD_MIN);
    }
}

static struct policy *lhd_create(uint64_t capacity)
{
    struct policy *lhd = calloc(1, sizeof(*lhd));

    if (lhd != NULL) {
        lhd->capacity = capacity;
        workload_random_init(&lhd->random, 1);
    }
    return lhd;
}

static void lhd_destroy(struct policy *lhd)
{
    free(lhd->slots.at);
    free(lhd);
}

static void lhd_insert(struct policy *lhd, struct policy_node *node)
{
    struct slot *slot = slots_add(&lhd->slots, node);

    node->list = LIST_ORDINARY;
    node->mark = 0;
    life_begin(lhd, slot);
}

/* Class 0 has the entries without a hit. Each further class has two doublings of the age. */
static void lhd_hit(struct policy *lhd, struct policy_node *node)
{
    struct slot *slot = &lhd->slots.at[slots_index(node)];
    const size_t class = 1 + (step_of(lhd->now - slot->used_at) >> (STEP_BITS + 1));

    step_find(lhd, slot)->hits++;
    node->mark = (uint8_t)(class < CLASSES ? class : CLASSES - 1);
    explorer_end(lhd, node);
    life_begin(lhd, slot);
}

static void lhd_remove(struct policy *lhd, struct policy_node *node, [[maybe_unused]] bool evicted)
{
    step_find(lhd, &lhd->slots.at[slots_index(node)])->evictions++;
    explorer_end(lhd, node);
    slots_remove(&lhd->slots, node);
    lhd->victim = NULL;
}

static double density_of(struct policy *lhd, const struct slot *slot)
{
    const uint64_t age = lhd->now - slot->used_at;

    if (slot->node->list == LIST_EXPLORERS && age < EXPLORERS_AGE * lhd->slots.n) {
        return INFINITY;
    }
    /* The tiny term orders the entries for which no hit is predicted: old and large ones go first. */
    return (step_find(lhd, slot)->density + 1e-9 / (double)age) / slot_size(slot);
}

static struct policy_node *lhd_victim(struct policy *lhd)
{
    if (lhd->victim != NULL || lhd->slots.n == 0) {
        return lhd->victim;
    }
    double least = INFINITY;
    for (size_t i = 0; i < SAMPLES; i++) {
        const struct slot *slot = &lhd->slots.at[workload_random_next(&lhd->random) % lhd->slots.n];
        const double density = density_of(lhd, slot);
        if (density <= least) {
            least = density;
            lhd->victim = slot->node;
        }
    }
    return lhd->victim;
}

static void lhd_resize(struct policy *lhd, uint64_t capacity)
{
    lhd->capacity = capacity;
}

static size_t lhd_bytes(const struct policy *lhd)
{
    return sizeof(*lhd) + lhd->slots.allocated * sizeof(struct slot);
}

const struct policy_type sized_lhd = {
    .name = "lhd",
    .create = lhd_create,
    .destroy = lhd_destroy,
    .insert = lhd_insert,
    .hit = lhd_hit,
    .remove = lhd_remove,
    .victim = lhd_victim,
    .resize = lhd_resize,
    .bytes = lhd_bytes,
    .bytes_per_entry = sizeof(struct slot),
};
