/* Loads and validates one result file of a comparison. The JSON members show which command wrote
 * the file. An entry is one measured configuration, and a figure is a measured quantity, such as
 * the miss ratio. Results of release 0.1.0 have no member "intervals", so the figures of their
 * single round are calculated from other members. */
#include "tierbench/compare/side.h"

#include "tierbench/base/saved_results.h"
#include "tierbench/base/text.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Largest accepted value: above any measurement, but its square is still finite. */
#define VALUE_MAX 1e30

const char *const compare_command_names[] = {"simulate", "run", "replay", "tiers"};

static int refuse(const struct compare_side *side, const char *why)
{
    return saved_results_refuse(side->file, why);
}

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

/* Returns a numeric JSON member, or NAN if there is none. */
static double number_of(const json_t *object, const char *name)
{
    const json_t *member = json_object_get(object, name);

    return json_is_number(member) ? json_number_value(member) : NAN;
}

/* Whether `trace` names a synthetic workload (zipf, shift or scan) instead of a trace file. In
 * results of release 0.1.0, only the name shows this. */
static bool names_generator(const char *trace)
{
    static const char *const generators[] = {"zipf", "shift", "scan"};
    size_t length = strcspn(trace, ":");

    for (size_t i = 0; i < sizeof(generators) / sizeof(generators[0]); i++) {
        if (strlen(generators[i]) == length && strncmp(trace, generators[i], length) == 0) {
            return true;
        }
    }
    return false;
}

/* Detects which command wrote the file, and fills in `side`. Returns 0, or -1 after a message on
 * stderr. */
static int recognize(struct compare_side *side)
{
    const json_t *root = side->root;
    json_t *about = json_object_get(root, "about");

    side->about = json_is_object(about) ? about : NULL;
    side->load = text_of(root, "load");
    if (json_is_array(json_object_get(root, "results")) && text_of(root, "trace") != NULL &&
        text_of(root, "unit") != NULL) {
        side->command = COMPARE_SIMULATE;
        side->load = text_of(root, "trace");
        side->exact = side->about != NULL ? json_array_size(json_object_get(about, "seeds")) == 0
                                          : !names_generator(side->load);
    } else if (side->load != NULL && json_is_array(json_object_get(root, "policies"))) {
        side->command = COMPARE_RUN;
    } else if (side->load != NULL && json_is_object(json_object_get(root, "read"))) {
        side->command = COMPARE_REPLAY;
    } else if (side->load != NULL && strcmp(member_text(about, "command"), "tiers") == 0) {
        side->command = COMPARE_TIERS;
        side->exact = true;
    } else if (text_of(root, "compared") != NULL) {
        return refuse(side, "this is already a comparison; " SAVED_RESULTS_HINT);
    } else {
        return refuse(side, "this JSON holds no results of tierbench; " SAVED_RESULTS_HINT);
    }
    return 0;
}

static bool value_valid(enum figure_id id, double value)
{
    return value >= 0 && value <= (figures[id].unit == UNIT_SHARE ? 1 : VALUE_MAX);
}

static const json_t *rounds_of(const json_t *entry, enum figure_id id)
{
    return json_object_get(json_object_get(json_object_get(entry, "intervals"), figures[id].name),
                           "values");
}

static bool rounds_valid(const json_t *entry)
{
    for (enum figure_id id = 0; id < FIGURES_N; id++) {
        const json_t *rounds = rounds_of(entry, id);
        if (json_array_size(rounds) > STATISTICS_ROUNDS_MAX) {
            return false;
        }
        for (size_t i = 0; i < json_array_size(rounds); i++) {
            const json_t *value = json_array_get(rounds, i);
            if (!json_is_number(value) || !value_valid(id, json_number_value(value))) {
                return false;
            }
        }
    }
    return true;
}

static struct compare_entry entry_of(const struct compare_side *side, const json_t *json)
{
    struct compare_entry entry = {.json = json,
                                  .conditions = side->root,
                                  .load = side->load,
                                  .policy = text_of(json, "policy")};

    if (side->command == COMPARE_SIMULATE) {
        entry.capacity = number_of(json, "capacity");
        entry.share = number_of(json, "share");
    } else if (side->command == COMPARE_REPLAY) {
        entry.policy = "the cluster";
    } else if (side->command == COMPARE_TIERS) {
        entry.conditions = placement_case_at(
            side->root, (size_t)json_integer_value(json_object_get(json, "case")));
        entry.load = member_text(entry.conditions, "load");
        entry.policy = text_of(json, "placement");
    }
    return entry;
}

static int find_entries(struct compare_side *side)
{
    static const char *const lists[] = {[COMPARE_SIMULATE] = "results",
                                        [COMPARE_RUN] = "policies",
                                        [COMPARE_REPLAY] = "",
                                        [COMPARE_TIERS] = "rows"};
    bool cluster = side->command == COMPARE_REPLAY;
    const json_t *list = json_object_get(side->root, lists[side->command]);
    size_t n = cluster ? 1 : json_array_size(list);

    if (n == 0 || n > COMPARE_ENTRIES_MAX) {
        return refuse(side, n == 0 ? "the list of results is empty" : "more than 4096 results");
    }
    side->entries = calloc(n, sizeof(*side->entries));
    if (side->entries == NULL) {
        return refuse(side, strerror(ENOMEM));
    }
    for (size_t i = 0; i < n; i++) {
        const json_t *json = cluster ? side->root : json_array_get(list, i);
        struct compare_entry entry = entry_of(side, json);
        if (entry.policy == NULL || !(entry.capacity >= 0 && entry.capacity < 0x1p63) ||
            !rounds_valid(json)) {
            char why[128];
            text_format(why, sizeof(why),
                        "result %zu is damaged: its policy, capacity or rounds are wrong", i + 1);
            return refuse(side, why);
        }
        side->entries[side->n_entries++] = entry;
    }
    return 0;
}

int compare_side_open(struct compare_side *side, const char *file)
{
    *side = (struct compare_side){.file = file, .root = saved_results_read(file)};
    if (side->root == NULL || recognize(side) != 0) {
        return -1;
    }
    return find_entries(side);
}

void compare_side_close(struct compare_side *side)
{
    json_decref(side->root);
    free(side->entries);
}

static double number_in(const json_t *object, const char *inner, const char *name)
{
    return number_of(json_object_get(object, inner), name);
}

static double ratio_of(double part, double whole)
{
    return whole > 0 ? part / whole : NAN;
}

/* Returns the latency quantile for one kind of call, or NAN if no such call was made. */
static double latency_in(const json_t *object, const char *call, const char *count,
                         const char *quantile)
{
    return number_in(object, call, count) > 0 ? number_in(object, call, quantile) : NAN;
}

static double share_in(double hot, double warm, double cold, enum figure_id id)
{
    return ratio_of(id == FIGURE_share_hot    ? hot
                    : id == FIGURE_share_warm ? warm
                                              : cold,
                    hot + warm + cold);
}

/* Calculates a figure from single-round results of `run`, as single_of_replay() does for `replay`.
 * Both return NAN for a figure that release 0.1.0 did not save. */
static double single_of_run(const json_t *policy, enum figure_id id)
{
    double hot = number_in(policy, "hot", "calls"), warm = number_in(policy, "warm", "calls");
    double cold = number_in(policy, "cold", "calls"), reads = hot + warm + cold;
    double seconds = number_of(policy, "seconds");

    switch (id) {
    case FIGURE_share_hot:
    case FIGURE_share_warm:
    case FIGURE_share_cold:
        return share_in(hot, warm, cold, id);
    case FIGURE_reads_per_second:
        return ratio_of(reads, seconds);
    case FIGURE_writes_per_second:
        return ratio_of(number_in(policy, "write", "calls"), seconds);
    case FIGURE_write_p99_us:
        return latency_in(policy, "write", "calls", "p99_us");
    default:
        return number_of(policy, figures[id].name);
    }
}

static double single_of_replay(const json_t *root, enum figure_id id)
{
    double hot = number_in(root, "hits", "hot"), warm = number_in(root, "hits", "warm");
    double cold = number_in(root, "hits", "cold");

    switch (id) {
    case FIGURE_share_hot:
    case FIGURE_share_warm:
    case FIGURE_share_cold:
        return share_in(hot, warm, cold, id);
    case FIGURE_reads_per_second:
        return number_in(root, "read", "per_second");
    case FIGURE_writes_per_second:
        return number_in(root, "write", "per_second");
    case FIGURE_read_p50_us:
        return latency_in(root, "read", "answered", "p50_us");
    case FIGURE_read_p99_us:
        return latency_in(root, "read", "answered", "p99_us");
    case FIGURE_write_p50_us:
        return latency_in(root, "write", "answered", "p50_us");
    case FIGURE_write_p99_us:
        return latency_in(root, "write", "answered", "p99_us");
    default:
        return NAN;
    }
}

static double single_of_tiers(const json_t *row, enum figure_id id)
{
    switch (id) {
    case FIGURE_share_hot:
        return placement_row_of_engine(row) ? number_of(row, "hot_share") : NAN;
    case FIGURE_share_warm:
        return number_of(row, "warm_share");
    case FIGURE_share_cold:
        return number_of(row, "cold_share");
    default:
        return number_of(row, figures[id].name);
    }
}

/* Returns a figure of an entry that has no member "intervals", or NAN if the entry lacks it. */
static double single_value(enum compare_command command, const json_t *entry, enum figure_id id)
{
    switch (command) {
    case COMPARE_RUN:
        return single_of_run(entry, id);
    case COMPARE_REPLAY:
        return single_of_replay(entry, id);
    case COMPARE_TIERS:
        return single_of_tiers(entry, id);
    default:
        return number_of(entry, figures[id].name);
    }
}

void compare_side_values(const struct compare_side *side, const struct compare_entry *entry,
                         enum figure_id id, struct figure_values *ret_values)
{
    const json_t *rounds = rounds_of(entry->json, id);

    ret_values->n = 0;
    for (size_t i = 0; i < json_array_size(rounds); i++) {
        figure_add(ret_values, json_number_value(json_array_get(rounds, i)));
    }
    if (json_object_get(entry->json, "intervals") != NULL) {
        return;
    }
    double single = single_value(side->command, entry->json, id);
    if (value_valid(id, single)) {
        figure_add(ret_values, single);
    }
}

static size_t length_before_seed(const char *load)
{
    const char *last = strrchr(load, ';');

    return last != NULL && strncmp(last, "; seed ", strlen("; seed ")) == 0 ? (size_t)(last - load)
                                                                            : strlen(load);
}

bool compare_same_load(const char *a, const char *b)
{
    size_t length = length_before_seed(a);

    return length == length_before_seed(b) && strncmp(a, b, length) == 0;
}
