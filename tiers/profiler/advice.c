/* Fits predicted curves to a measurement, and applies the cost model to any size of memory
 * (include/tiers/advice.h). Has no state and does no I/O.
 *
 * A real tier does worse than a model in hindsight. A fit explains that in three steps, each only as
 * far as it is needed:
 *
 * - The tier wastes a part of its room, so the curve's sizes grow by a limited factor.
 * - It keeps some values by chance, so the curve moves towards the straight line of a random choice.
 * - What remains, in either direction, scales the misses of larger sizes and the hits of smaller.
 */
#include "profiler/advice.h"

#include "profiler/cost.h"
#include "tiers/tiers.h"

#include <math.h>

/* The largest factor for the sizes of the joint curve. */
#define JOINT_STRETCH_MAX 1.15
#define BISECTIONS        40

/* Beside a larger SSD, memory holds copies of the SSD's values: all that lists have brought there,
 * and COPIES_SHARE of the others. The rest holds at most LACKING_HELD of what the SSD lacks. */
#define COPIES_SHARE 0.2
#define LACKING_HELD 0.5
/* The engine avoids copies once memory *rivals* the SSD: it has RIVAL_VALUES of the SSD's values, and
 * RIVAL_BUDGET of its budget (mover/placer.c). */
#define RIVAL_VALUES 0.75
#define RIVAL_BUDGET 0.5
/* In a real engine, the copies come all at once, so a little more SSD may hold fewer values. In the
 * advice, they take this share of each further byte. */
#define COPIES_PER_BYTE 0.9

/* The hot tier lends at most this share of its budget. */
#define LOAN_SHARE_MAX 0.5

/* The worth of memory follows its hits with this weight, and its bytes with the rest. */
#define WORTH_BY_HITS 0.4

/* The index counts for at most this share of the warm tier's budget. */
#define INDEX_SHARE_MAX 0.75
/* An SSD with less room for values than this is not known to help. */
#define VALUE_BYTES_MIN 131072.0
/* The sizes of memory for which the cheapest split is sought differ by at least this factor. */
#define HOT_STEP 1.25

double advice_share(const struct tiers_cost_curve *curve, double bytes_all, double bytes)
{
    struct tiers_cost_point from = {0}, to = {.bytes = bytes_all, .share = 1};

    if (bytes >= bytes_all) {
        return 1;
    }
    for (size_t i = 0; i < curve->n && curve->points[i].bytes < bytes_all; i++) {
        if (curve->points[i].bytes > bytes) {
            to = curve->points[i];
            break;
        }
        from = curve->points[i];
    }
    const double way = (bytes - from.bytes) / (to.bytes - from.bytes);
    return fmin(from.share + (to.share - from.share) * way, 1);
}

/* Inserts a point in order, unless the curve is full. */
static void point_insert(struct tiers_cost_curve *curve, struct tiers_cost_point point)
{
    if (curve->n == TIERS_COST_POINTS_MAX) {
        return;
    }
    size_t i = curve->n++;
    for (; i > 0 && curve->points[i - 1].bytes > point.bytes; i--) {
        curve->points[i] = curve->points[i - 1];
    }
    curve->points[i] = point;
}

/* ---- Fitting a curve ---- */

static void sizes_stretch(struct tiers_cost_curve *curve, double bytes_all,
                          struct tiers_cost_point measured, double stretch_max)
{
    double low = 1, high = stretch_max;
    size_t n = 0;

    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;
        if (advice_share(curve, bytes_all, measured.bytes / middle) > measured.share) {
            low = middle;
        } else {
            high = middle;
        }
    }
    for (; n < curve->n && curve->points[n].bytes * low < bytes_all; n++) {
        curve->points[n].bytes *= low;
    }
    curve->n = n;
}

static void chance_mix(struct tiers_cost_curve *curve, double bytes_all,
                       struct tiers_cost_point measured)
{
    const double predicted = advice_share(curve, bytes_all, measured.bytes);
    const double by_chance = measured.bytes / bytes_all;

    if (predicted <= fmax(measured.share, by_chance)) {
        return;
    }
    const double weight = fmin((predicted - measured.share) / (predicted - by_chance), 1);
    for (size_t i = 0; i < curve->n; i++) {
        struct tiers_cost_point *point = &curve->points[i];
        point->share += weight * (point->bytes / bytes_all - point->share);
    }
}

static void shares_scale(struct tiers_cost_curve *curve, double bytes_all,
                         struct tiers_cost_point measured)
{
    const double predicted = advice_share(curve, bytes_all, measured.bytes);

    for (size_t i = 0; i < curve->n; i++) {
        struct tiers_cost_point *point = &curve->points[i];
        if (point->bytes < measured.bytes) {
            const double hits = predicted > 0 ? point->share / predicted : 0;
            point->share = measured.share * fmin(hits, 1);
        } else {
            const double misses = predicted < 1 ? (1 - point->share) / (1 - predicted) : 1;
            point->share = 1 - (1 - measured.share) * fmin(misses, 1);
        }
    }
}

void advice_fit(struct tiers_cost_curve *curve, double bytes_all, struct tiers_cost_point measured,
                double stretch_max)
{
    if (measured.bytes >= bytes_all) {
        return;
    }
    sizes_stretch(curve, bytes_all, measured, stretch_max);
    chance_mix(curve, bytes_all, measured);
    shares_scale(curve, bytes_all, measured);
    point_insert(curve, measured);
}

/* ---- The joint size of memory and SSD ---- */

/* Returns the least bytes with which a curve reaches `share`. */
static double bytes_for(const struct tiers_cost_curve *curve, double bytes_all, double share)
{
    double low = 0, high = bytes_all;

    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;
        if (advice_share(curve, bytes_all, middle) < share) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return high;
}

/* Returns what a hot tier of this size keeps for values, beside its loan to the cache of lists. The
 * loan grows with the tier as far as lists cause the cold reads: these lists still lack room. */
static double unlent_bytes(const struct tiers_advice *advice, double hot_bytes)
{
    if (advice->loan_bytes <= 0) {
        return hot_bytes;
    }
    const double growth = advice->listed_share * (hot_bytes / advice->measured.hot_bytes - 1);
    return hot_bytes - fmin(advice->loan_bytes * (1 + growth), hot_bytes * LOAN_SHARE_MAX);
}

/* Memory chooses its values less well than the SSD: it ignores their size, and admits few of those
 * in a loop or a list. So its worth lies between its bytes, and the bytes with which the joint curve
 * has the same hits. */
static struct tiers_cost_curve memory_worth_of(const struct tiers_advice *advice)
{
    const struct tiers_cost_input *input = &advice->input;
    struct tiers_cost_curve worth = {0};

    for (size_t i = 0; i < input->hot_curve.n && input->data_bytes > 0; i++) {
        const struct tiers_cost_point hot = input->hot_curve.points[i];
        if (hot.bytes >= input->memory_bytes) {
            break;
        }
        const double by_bytes = unlent_bytes(advice, hot.bytes) / input->memory_bytes;
        const double by_hits =
            bytes_for(&advice->joint_curve, input->data_bytes, hot.share) / input->data_bytes;
        const double share = by_bytes - WORTH_BY_HITS * fmax(by_bytes - by_hits, 0);
        worth.points[worth.n++] = (struct tiers_cost_point){
            .bytes = hot.bytes, .share = fmax(share, i > 0 ? worth.points[i - 1].share : 0)};
    }
    return worth;
}

/* One size of memory, in bytes of the SSD. */
struct memory {
    double bytes;        /* What it is worth */
    double copies_least; /* Beside a much larger SSD */
    double copies_from;  /* Beside a smaller SSD than this, it holds no copies */
};

/* Returns the copies in memory beside `values` bytes of SSD, if the engine does not avoid them. */
static double copies_unavoided(const struct tiers_advice *advice, struct memory memory,
                               double values)
{
    const double lacking = fmax(advice->input.data_bytes - values, 0);

    return fmax(memory.copies_least, memory.bytes - LACKING_HELD * lacking);
}

/* The few copies of single reads begin where the SSD is as large as memory. Those of lists grow
 * around the size of SSD that this memory just rivals. That range moves aside for the present SSD,
 * which has all of them or none, as in the engine. */
static struct memory memory_of(const struct tiers_advice *advice, double hot_bytes)
{
    const struct tiers_cost_input *input = &advice->input;
    const double values = advice->measured.warm_bytes;
    const double hot_keys_share = unlent_bytes(advice, hot_bytes) / input->memory_bytes;
    const bool rivals = hot_keys_share >= RIVAL_VALUES * advice->warm_keys_share &&
                        hot_bytes >= RIVAL_BUDGET * advice->warm_budget_bytes;
    struct memory memory = {0};

    memory.bytes =
        advice_share(&advice->memory_worth, input->memory_bytes, hot_bytes) * input->data_bytes;
    memory.copies_least = memory.bytes * (COPIES_SHARE + (1 - COPIES_SHARE) * advice->listed_share);
    const double growth = copies_unavoided(advice, memory, values) / COPIES_PER_BYTE;
    const double centred = memory.bytes / RIVAL_VALUES - growth / 2;
    const double for_lists =
        rivals ? fmax(centred, values) : fmax(fmin(centred, values - growth), 0);
    memory.copies_from = memory.bytes + advice->listed_share * (for_lists - memory.bytes);
    return memory;
}

static double joint_bytes(const struct tiers_advice *advice, struct memory memory, double values)
{
    const double copies = fmin(copies_unavoided(advice, memory, values),
                               COPIES_PER_BYTE * fmax(values - memory.copies_from, 0));

    return fmax(memory.bytes, values) +
           advice->smaller_share * (fmin(memory.bytes, values) - copies);
}

/* The inverse of joint_bytes. The result is about 0 if memory alone is larger than `joint`. */
static double values_for(const struct tiers_advice *advice, struct memory memory, double joint)
{
    double low = 0, high = joint;

    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;
        if (joint_bytes(advice, memory, middle) < joint) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return high;
}

static void value_point_insert(struct tiers_cost_curve *curve, const struct tiers_advice *advice,
                               struct memory memory, double values)
{
    const double share = advice_share(&advice->joint_curve, advice->input.data_bytes,
                                      joint_bytes(advice, memory, values));

    if (values >= VALUE_BYTES_MIN) {
        point_insert(curve, (struct tiers_cost_point){.bytes = values, .share = share});
    }
}

/* Returns the curve of the SSD beside `hot_bytes` of memory. It has a point wherever it bends. */
static struct tiers_cost_curve value_curve_of(const struct tiers_advice *advice, double hot_bytes)
{
    const struct tiers_cost_curve *joint = &advice->joint_curve;
    const struct memory memory = memory_of(advice, hot_bytes);
    const double all = advice->input.data_bytes;
    struct tiers_cost_curve curve = {0};

    for (size_t i = 0; i < joint->n; i++) {
        value_point_insert(&curve, advice, memory,
                           values_for(advice, memory, joint->points[i].bytes));
    }
    /* The further bends: both ends, and where two limits of joint_bytes meet. */
    const double bends[] = {
        VALUE_BYTES_MIN,
        values_for(advice, memory, all),
        memory.bytes,
        memory.copies_from,
        memory.copies_from + memory.copies_least / COPIES_PER_BYTE,
        all - (memory.bytes - memory.copies_least) / LACKING_HELD,
        (memory.bytes + memory.copies_from * COPIES_PER_BYTE - all * LACKING_HELD) /
            (COPIES_PER_BYTE - LACKING_HELD)};
    for (size_t i = 0; i < sizeof(bends) / sizeof(*bends); i++) {
        value_point_insert(&curve, advice, memory, bends[i]);
    }
    return curve;
}

void tiers_advice_fit(struct tiers_advice *advice, double share_cold)
{
    advice->memory_worth = memory_worth_of(advice);
    const double all = advice->input.data_bytes, values = advice->measured.warm_bytes;
    const struct memory memory = memory_of(advice, advice->measured.hot_bytes);
    const double lacking = all - fmax(memory.bytes, values);

    advice->smaller_share = 1;
    /* Cold reads prove that the tiers together do not hold all values. */
    const double added = joint_bytes(advice, memory, values) - fmax(memory.bytes, values);
    if (share_cold > 0 && lacking > 0 && added > 0) {
        advice->smaller_share = fmin(lacking * (1 - share_cold / 2) / added, 1);
    }
    const struct tiers_cost_point measured = {.bytes = joint_bytes(advice, memory, values),
                                              .share = 1 - share_cold};
    advice_fit(&advice->joint_curve, all, measured, JOINT_STRETCH_MAX);
    advice->input.value_curve = value_curve_of(advice, advice->measured.hot_bytes);
}

/* ---- Splits ---- */

double tiers_advice_value_room(const struct tiers_advice *advice, double warm_bytes)
{
    return warm_bytes -
           fmin(advice->input.index_bytes, warm_bytes * INDEX_SHARE_MAX / TIERS_ADVICE_WARM_FILL);
}

/* Returns the size beyond which memory answers no more reads. */
static double useful_bytes_max(const struct tiers_advice *advice)
{
    return advice->hot_has_room ? advice->measured.hot_bytes : INFINITY;
}

int tiers_advice_of(const struct tiers_advice *advice, double hot_bytes, double warm_bytes,
                    struct tiers_cost_split *ret_split)
{
    struct tiers_cost_input input = advice->input;
    const double useful_bytes = fmin(hot_bytes, useful_bytes_max(advice));

    if (!isfinite(hot_bytes)) {
        return TIERS_INVALID;
    }
    input.value_curve = value_curve_of(advice, useful_bytes);
    const int error = tiers_cost_of(&input, useful_bytes, warm_bytes, ret_split);
    if (error != 0) {
        return error;
    }
    ret_split->hot_bytes = hot_bytes;
    ret_split->cost += input.prices.memory * (hot_bytes - useful_bytes) / COST_GB_BYTES;
    return 0;
}

/* Improves *best by the cheapest split with at least `hot_bytes` of memory, if the SSD's curve is
 * the one beside that memory. */
static void cheapest_consider(const struct tiers_advice *advice, double hot_bytes,
                              struct tiers_cost_split *best)
{
    struct tiers_cost_input input = advice->input;
    struct tiers_cost cost;

    if (hot_bytes > useful_bytes_max(advice)) {
        return;
    }
    input.hot_bytes_min = hot_bytes;
    input.value_curve = value_curve_of(advice, hot_bytes);
    if (cost_cheapest(&input, useful_bytes_max(advice), &cost) == 0 && cost.cheapest.feasible &&
        cost.cheapest.cost < best->cost) {
        *best = cost.cheapest;
    }
}

int tiers_advice_cheapest(const struct tiers_advice *advice, struct tiers_cost *ret_cost)
{
    struct tiers_cost_input input = advice->input;
    struct tiers_cost cost;

    input.value_curve = value_curve_of(advice, input.hot_bytes_min);
    if (cost_cheapest(&input, useful_bytes_max(advice), &cost) != 0) {
        return TIERS_INVALID;
    }
    double tried = input.hot_bytes_min;
    for (size_t i = 0; i < input.hot_curve.n; i++) {
        if (input.hot_curve.points[i].bytes >= tried * HOT_STEP) {
            tried = input.hot_curve.points[i].bytes;
            cheapest_consider(advice, tried, &cost.cheapest);
        }
    }
    cheapest_consider(advice, fmax(advice->measured.hot_bytes, input.hot_bytes_min),
                      &cost.cheapest);
    /* The search may have chosen more memory than its curve was for, which can only help. */
    const int error =
        tiers_advice_of(advice, cost.cheapest.hot_bytes, cost.cheapest.warm_bytes, &cost.cheapest);
    if (error == 0) {
        *ret_cost = cost;
    }
    return error;
}
