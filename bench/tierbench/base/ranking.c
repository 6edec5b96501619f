/* Ranks the measured configurations ("contenders"), and describes the result in sentences. The
 * contender with the best mean is compared with each of the others, round by round. Any contender
 * could be the best by chance, so the confidence intervals are corrected for comparing all pairs.
 */
#include "tierbench/base/ranking.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"

#include <assert.h>
#include <string.h>

#define LIST_BYTES 640

/* A group of contenders with the same verdict: either all are significantly worse than the best
 * contender, or all differ from it only by measurement noise. Sorted best first. */
struct group {
    size_t n;
    const struct contender *members[RANKING_CONTENDERS_MAX];
    struct interval lead; /* The best contender's lead over members[0]; positive is better */
};

static double mean_of(const struct contender *contender, enum figure_id id)
{
    return figure_interval(id, &contender->figures[id]).mean;
}

static void sort_best_first(const struct contender *contenders, size_t n, enum figure_id id,
                            const struct contender **ret_order)
{
    double sign = figures[id].better == BETTER_LOWER ? -1 : 1;

    for (size_t i = 0; i < n; i++) {
        size_t place = i;
        while (place > 0 &&
               sign * mean_of(&contenders[i], id) > sign * mean_of(ret_order[place - 1], id)) {
            ret_order[place] = ret_order[place - 1];
            place--;
        }
        ret_order[place] = &contenders[i];
    }
}

/* Joins the names of the group's members as "a, b and c". */
static void list_names(const struct group *group, char text[LIST_BYTES])
{
    text[0] = '\0';
    for (size_t i = 0; i < group->n; i++) {
        size_t used = strlen(text);
        const char *separator = i + 1 < group->n ? ", " : " and ";
        text_format(text + used, LIST_BYTES - used, "%s%s", i == 0 ? "" : separator,
                    group->members[i]->name);
    }
}

static void tell_one_round(json_t *findings, enum figure_id id, const struct contender *best,
                           const struct contender *next)
{
    if (mean_of(best, id) == mean_of(next, id)) {
        results_say(findings, "In this round %s and %s had the same %s: %s.", best->name,
                    next->name, figures[id].words, figure_text(id, mean_of(best, id)).text);
        return;
    }
    results_say(findings, "In this round %s had the best %s: %s, against %s for %s.", best->name,
                figures[id].words, figure_text(id, mean_of(best, id)).text,
                figure_text(id, mean_of(next, id)).text, next->name);
}

static void tell_groups(json_t *findings, enum figure_id id, const struct contender *best,
                        const struct group *behind, const struct group *level)
{
    struct figure_text value = figure_text(id, mean_of(best, id));
    char names[LIST_BYTES];

    if (behind->n > 0) {
        list_names(behind, names);
        results_say(findings, "%s is ahead of %s in %s: %s against %s for %s, a lead of %s.",
                    best->name, names, figures[id].words, value.text,
                    figure_text(id, mean_of(behind->members[0], id)).text, behind->members[0]->name,
                    figure_text_difference(id, behind->lead).text);
    }
    if (level->n > 0) {
        const struct contender *last = level->members[level->n - 1];
        list_names(level, names);
        results_say(findings,
                    "The difference in %s between %s and %s%s is noise: %s against %s for %s.",
                    figures[id].words, best->name, level->n > 1 ? "each of " : "", names,
                    value.text, figure_text(id, mean_of(last, id)).text, last->name);
    }
}

/* Appends sentences about the metric `id` to `findings`: which contender is best, which are
 * significantly worse, and which differ only by measurement noise. */
static void tell_figure(json_t *findings, const struct contender *contenders, size_t n,
                        enum figure_id id)
{
    const struct contender *order[RANKING_CONTENDERS_MAX];
    struct group behind = {0}, level = {0};

    assert(n >= 2);
    sort_best_first(contenders, n, id, order);
    const struct figure_values *best = &order[0]->figures[id];
    if (best->n == 1) {
        tell_one_round(findings, id, order[0], order[1]);
        return;
    }
    for (size_t i = 1; i < n; i++) {
        const struct figure_values *other = &order[i]->figures[id];
        bool lower = figures[id].better == BETTER_LOWER;
        struct interval lead;
        enum verdict verdict = figure_compare(id, lower ? best : other, lower ? other : best, true,
                                              n * (n - 1) / 2, &lead);
        struct group *group = verdict == VERDICT_NOISE ? &level : &behind;
        if (group->n == 0) {
            group->lead = lead;
        }
        group->members[group->n++] = order[i];
    }
    tell_groups(findings, id, order[0], &behind, &level);
}

/* Whether every contender has a value of the metric `id` from each of the `rounds` repetitions of
 * the measurement. */
static bool complete(const struct contender *contenders, size_t n, size_t rounds, enum figure_id id)
{
    for (size_t i = 0; i < n; i++) {
        if (contenders[i].figures[id].n != rounds) {
            return false;
        }
    }
    return true;
}

void ranking_tell(json_t *findings, const struct contender *contenders, size_t n, size_t rounds)
{
    assert(n >= 1 && n <= RANKING_CONTENDERS_MAX && rounds >= 1);
    bool reads = complete(contenders, n, rounds, FIGURE_read_p99_us);
    const enum figure_id told[] = {FIGURE_share_hot,
                                   reads ? FIGURE_reads_per_second : FIGURE_writes_per_second,
                                   reads ? FIGURE_read_p99_us : FIGURE_write_p99_us};

    for (size_t i = 0; i < sizeof(told) / sizeof(told[0]); i++) {
        enum figure_id id = told[i];
        if (!complete(contenders, n, rounds, id)) {
            continue;
        }
        if (n > 1) {
            tell_figure(findings, contenders, n, id);
        } else {
            results_say(
                findings, "The %s of %s is %s.", figures[id].words, contenders->name,
                figure_text_interval(id, figure_interval(id, &contenders->figures[id])).text);
        }
    }
    if (rounds == 1) {
        results_say(findings, "One round cannot tell a difference from noise. Add --rounds 5 to "
                              "get intervals.");
    }
}

void ranking_explain(json_t *notes, size_t rounds, bool same_requests)
{
    if (rounds > 1) {
        results_say(notes,
                    "Figures are means of %zu rounds, and ranges are 95 %% confidence intervals. "
                    "Only tables of latencies merge the calls of all rounds. "
                    "Samples over time come from the first round.%s",
                    rounds,
                    same_requests ? " Each round sent the same requests, so that the intervals "
                                    "hold for this trace only."
                                  : "");
    }
}
