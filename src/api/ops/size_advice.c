/* Says which tier to enlarge (size_advice.h). It compares the predicted mean time of a read at
 * twice each size, and at four times if twice gains too little.
 *
 * A gain counts only if it shows in the sentence's figures: fewer reads reach the hard disk, or else
 * more come from memory.
 *
 * The sentences avoid the words hot, warm and cold, because `tierkv tiers` prints them below a
 * table, whose rows scripts find by these words.
 */
#include "api/ops/size_advice.h"

#include <math.h>

/* Places in the lists of "sizes". */
enum step { STEP_HALF, STEP_NOW, STEP_TWICE, STEP_FOUR_TIMES, STEPS };

/* A smaller share of the waiting time is within the error of the prediction. */
#define GAIN_MIN 0.05

/* A tier that could be enlarged. */
struct option {
    const char *more, *medium;
    const json_t *splits;
};

static double predicted(const struct option *option, enum step step, const char *name)
{
    return json_number_value(json_object_get(json_array_get(option->splits, step), name));
}

/* Returns a share of the reads as the sentence prints it: in percent, with one decimal. */
static double percent(const struct option *option, enum step step, const char *name)
{
    return round(1000 * predicted(option, step, name)) / 10;
}

static bool spares_hard_disk(const struct option *option, enum step step)
{
    return percent(option, step, "share_cold") < percent(option, STEP_NOW, "share_cold");
}

/* Returns the share of the waiting time that the larger size saves. */
static double gain(const struct option *option, enum step step)
{
    if (!spares_hard_disk(option, step) &&
        percent(option, step, "share_hot") <= percent(option, STEP_NOW, "share_hot")) {
        return 0;
    }
    const double now_us = predicted(option, STEP_NOW, "latency_us");
    const double then_us = predicted(option, step, "latency_us");
    return then_us < now_us ? 1 - then_us / now_us : 0;
}

static json_t *winner_sentence(const struct option *winner, const struct option *loser,
                               enum step step)
{
    const char *times = step == STEP_TWICE ? "twice" : "four times";
    const bool spares = spares_hard_disk(winner, step);
    const char *share = spares ? "share_cold" : "share_hot";

    return json_sprintf(
        "%s would help more: with %s %s, reads would wait %.0f %% less (%.0f %% with %s %s), "
        "and %.1f %% of them would %s instead of %.1f %%.",
        winner->more, times, winner->medium, 100 * gain(winner, step), 100 * gain(loser, step),
        times, loser->medium, percent(winner, step, share),
        spares ? "reach the hard disk" : "come from memory", percent(winner, STEP_NOW, share));
}

json_t *size_advice_sentence(const json_t *sizes)
{
    const struct option memory = {"More memory", "the memory for values",
                                  json_object_get(sizes, "hot")};
    const struct option ssd = {"A larger SSD", "the SSD", json_object_get(sizes, "warm")};

    if (json_array_size(memory.splits) < STEPS || json_array_size(ssd.splits) < STEPS) {
        return NULL;
    }
    for (enum step step = STEP_TWICE; step < STEPS; step++) {
        const bool memory_wins = gain(&memory, step) > gain(&ssd, step);
        const struct option *winner = memory_wins ? &memory : &ssd;
        if (gain(winner, step) >= GAIN_MIN) {
            return winner_sentence(winner, memory_wins ? &ssd : &memory, step);
        }
    }
    return json_sprintf(
        "Neither more memory nor a larger SSD would help, even at four times the size; "
        "in the long run, %.1f %% of the reads reach the hard disk.",
        percent(&ssd, STEP_NOW, "share_cold"));
}
