/* Prices a whole node (bill.h). The cost of a split covers the three tiers and the index. Its total
 * adds the process's other memory, the Raft log on the SSD, and the history on the hard disk.
 *
 * The sentences avoid the words hot, warm and cold, for the reason in size_advice.c.
 */
#include "api/ops/bill.h"

#include <math.h>

#define MIB 1048576.0
#define GB  1e9

/* A smaller share of the total is not worth a change of settings, or a second disk. */
#define SAVING_MIN 0.05
/* Figures that differ by less than this factor count as equal. */
#define ROUNDING 1.0001
/* The search tries HOT_STEPS sizes of the hot tier in each doubling. It begins HOT_DOUBLINGS_MAX above
 * the present size, because predictions for larger ones are rough. */
#define HOT_STEPS         4
#define HOT_DOUBLINGS_MAX 2
/* Even the smallest process has room for a hot tier of this size. */
#define HOT_BYTES_FREE (8 * MIB)
/* The search finds the size of the SSD to one part in this many. */
#define WARM_PARTS        64
#define MEMORY_STEP_BYTES (32u << 20)
/* While all members keep up, the log's files exceed its cache by padding and a spare segment. */
#define LOG_EXTRA_BYTES (32 * MIB)
/* An SSD for all values gets this much more room, since the size of cold values there is a guess. */
#define ALL_VALUES_MARGIN 1.125

static struct bill_process process;

void bill_process_set(const struct bill_process *settings)
{
    process = *settings;
}

static double figure(const json_t *split, const char *name)
{
    return json_number_value(json_object_get(split, name));
}

/* Returns the least memory-bytes that leaves `hot_bytes` to the hot tier. */
static double memory_needed(double hot_bytes)
{
    for (uint64_t bytes = MEMORY_STEP_BYTES;;
         bytes += (bytes / 64 / MEMORY_STEP_BYTES + 1) * MEMORY_STEP_BYTES) {
        struct memory_budget parts = process.parts;
        parts.hot.fixed = false;
        if (memory_budget_share(bytes, process.write_bytes_max, process.loops, &parts) <= bytes &&
            (double)parts.hot.bytes >= hot_bytes) {
            return (double)bytes;
        }
    }
}

/* Returns the memory of the process if only the hot tier changes. */
static double memory_beside(const struct tiers_advice *advice, double hot_bytes)
{
    const double needed = memory_needed(hot_bytes), set = (double)process.memory_bytes;

    if (set == 0) {
        return needed;
    }
    if (hot_bytes == advice->measured.hot_bytes) {
        return set;
    }
    return hot_bytes > advice->measured.hot_bytes ? fmax(set, needed) : fmin(set, needed);
}

static void total_set(json_t *split, const struct tiers_cost_tiers *prices, double memory_bytes,
                      double history_bytes)
{
    struct memory_budget parts = process.parts;

    (void)memory_budget_share((uint64_t)memory_bytes, process.write_bytes_max, process.loops,
                              &parts);
    const double rest = prices->memory * fmax(memory_bytes - figure(split, "hot_bytes"), 0) +
                        prices->ssd * ((double)parts.log_cache.bytes + LOG_EXTRA_BYTES) +
                        prices->hdd * history_bytes;
    json_object_set_new(split, "memory_bytes", json_integer((json_int_t)memory_bytes));
    json_object_set_new(split, "total_cost", json_real(figure(split, "cost") + rest / GB));
}

void bill_total_add(json_t *split, const struct tiers_advice *advice, double history_bytes)
{
    total_set(split, &advice->input.prices, memory_beside(advice, figure(split, "hot_bytes")),
              history_bytes);
}

struct search {
    const struct tiers_advice *advice;
    double history_bytes;
    const json_t *now;
    json_t *(*split_of)(const struct tiers_advice *, double, double);
};

static bool keeps_read_time(const struct search *search, double hot_bytes, double warm_bytes)
{
    const double values = tiers_advice_value_room(search->advice, warm_bytes);
    struct tiers_cost_split split;

    return tiers_advice_of(search->advice, hot_bytes, values, &split) == 0 &&
           split.latency_us <= figure(search->now, "latency_us") * ROUNDING;
}

static double mib_up(double bytes)
{
    return MIB * fmax(ceil(bytes / MIB), 1);
}

/* Returns the least warm-bytes from `low` to `high` that keeps the read time, or else `high`. */
static double warm_least(const struct search *search, double hot_bytes, double low, double high)
{
    for (low -= MIB; high - low > fmax(MIB, high / WARM_PARTS);) {
        const double middle = mib_up((low + high) / 2);
        if (keeps_read_time(search, hot_bytes, middle)) {
            high = middle;
        } else {
            low = middle;
        }
    }
    return high;
}

/* Returns the cheapest split in whole MiB that keeps the read time, or the present one if none does.
 * Among equal totals, the hot tier nearest to the present one wins: its prediction is the surest. */
static json_t *cheapest_json(const struct search *search, bool all_on_ssd)
{
    const struct tiers_advice *advice = search->advice;
    const double index = advice->input.index_bytes;
    /* The manual asks for twice the index at least. */
    const double most = mib_up(index + fmax(advice->input.data_bytes * ALL_VALUES_MARGIN, index));
    const double least = all_on_ssd ? most : mib_up(2 * index);
    json_t *best = NULL;

    for (int step = HOT_DOUBLINGS_MAX * HOT_STEPS;; step--) {
        const double hot_bytes =
            mib_up(advice->measured.hot_bytes * exp2((double)step / HOT_STEPS));
        if (hot_bytes < fmin(HOT_BYTES_FREE, advice->measured.hot_bytes) ||
            !keeps_read_time(search, hot_bytes, most)) {
            break;
        }
        json_t *split =
            search->split_of(advice, hot_bytes, warm_least(search, hot_bytes, least, most));
        total_set(split, &advice->input.prices, memory_needed(hot_bytes), search->history_bytes);
        const double weight = step >= 0 ? 1 / ROUNDING : ROUNDING;
        if (best == NULL || figure(split, "total_cost") * weight < figure(best, "total_cost")) {
            json_decref(best);
            best = json_incref(split);
        }
        json_decref(split);
        if (hot_bytes <= MIB) {
            break;
        }
    }
    return best != NULL ? best : json_deep_copy(search->now);
}

static bool saves_much(double total, double instead_of)
{
    return total < instead_of * (1 - SAVING_MIN);
}

#define COST_SENTENCE                                                                              \
    "This node costs %.*f a month by the setting tier-prices, with its process, index, log and "   \
    "history. "

/* Returns the decimals that show three digits of a cost, but at least the cents. */
static int decimals_of(double cost)
{
    return (int)fmin(fmax(2 - floor(log10(fmax(cost, 1e-9))), 2), 6);
}

static json_t *saving_sentence(const json_t *now, const json_t *cheapest, bool saves)
{
    const double total = figure(now, "total_cost"), least = figure(cheapest, "total_cost");
    const int decimals = decimals_of(total);

    if (!saves) {
        return json_sprintf(COST_SENTENCE
                            "Its sizes are already about the cheapest for its read time.",
                            decimals, total);
    }
    const bool shrinks = figure(cheapest, "memory_bytes") < figure(now, "memory_bytes");
    return json_sprintf(
        COST_SENTENCE
        "The settings below would cost %.*f and save %.0f %%. In the long run, a read "
        "would take %.0f us on average, and %.0f us with today's settings.%s",
        decimals, total, decimals_of(least), least, 100 * (1 - least / total),
        figure(cheapest, "latency_us"), figure(now, "latency_us"),
        shrinks ? " Less memory also leaves less room for requests and watches." : "");
}

json_t *bill_json(const struct tiers_advice *advice, double history_bytes, const json_t *now,
                  json_t *(*split_of)(const struct tiers_advice *, double, double))
{
    const struct search search = {advice, history_bytes, now, split_of};
    const struct tiers_cost_tiers *prices = &advice->input.prices;
    json_t *tiered = cheapest_json(&search, false), *on_ssd = cheapest_json(&search, true);
    const double tiered_total = figure(tiered, "total_cost");
    const double ssd_total = figure(on_ssd, "total_cost");
    /* No value should wait for the hard disk to save next to nothing. */
    json_t *cheapest = saves_much(tiered_total, ssd_total) ? tiered : on_ssd;
    const double least = figure(cheapest, "total_cost");
    const bool saves = saves_much(least, figure(now, "total_cost"));
    json_t *bill = json_object();

    json_object_set_new(bill, "cheapest", json_deep_copy(saves ? cheapest : now));
    json_object_set_new(bill, "saving", saving_sentence(now, cheapest, saves));
    if (saves) {
        json_object_set_new(
            bill, "settings",
            json_sprintf("--memory-bytes %.0fMiB --hot-bytes %.0fMiB --warm-bytes %.0fMiB",
                         figure(cheapest, "memory_bytes") / MIB,
                         figure(cheapest, "hot_bytes") / MIB,
                         figure(cheapest, "warm_bytes") / MIB));
    }
    const double without_hdd = ssd_total + (prices->ssd - prices->hdd) * history_bytes / GB;
    if (!saves_much(fmin(tiered_total, ssd_total), without_hdd)) {
        json_object_set_new(bill, "hard_disk",
                            json_sprintf("The hard disk saves next to nothing: under %.0f %%, "
                                         "compared with keeping all values and history on the SSD.",
                                         100 * SAVING_MIN));
    }
    json_decref(tiered);
    json_decref(on_ssd);
    return bill;
}
