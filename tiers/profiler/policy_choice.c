/* Decides when the hot tier should switch to an eviction policy with a better predicted hit rate
 * (policy_choice.h).
 *
 * The "leader" is the candidate to replace the current policy. It stays the leader while it beats
 * the current policy by the margin, even if a third policy is slightly better. Otherwise two good
 * policies could block each other for ever.
 */
#include "profiler/policy_choice.h"

#include <assert.h>

const char *policy_choice_reason_text(enum policy_choice_reason reason)
{
    static const char *const texts[] = {
#define X(name, text) [name] = text,
        POLICY_CHOICE_REASONS(X)
#undef X
    };
    return texts[reason];
}

static size_t best_policy(const struct policy_choice_input *input, size_t policy)
{
    size_t best = policy;

    for (size_t i = 0; i < input->n; i++) {
        if (input->hit_rates[i] > input->hit_rates[best]) {
            best = i;
        }
    }
    return best;
}

static bool policy_beats(const struct policy_choice_input *input, size_t policy, size_t other)
{
    double gain = input->hit_rates[policy] - input->hit_rates[other];

    return gain >= POLICY_CHOICE_MARGIN &&
           gain >= POLICY_CHOICE_MARGIN_MISSES * (1 - input->hit_rates[other]);
}

/* Updates the leader and the number of windows that it has led. Returns POLICY_CHOICE_SWITCH, or
 * the reason for not switching. */
static enum policy_choice_reason leader_judge(struct policy_choice *choice,
                                              const struct policy_choice_input *input, size_t best)
{
    if (input->samples < POLICY_CHOICE_SAMPLES_MIN) {
        return POLICY_CHOICE_FEW_SAMPLES;
    }
    if (!policy_beats(input, best, choice->policy)) {
        choice->lead_windows = 0;
        return best == choice->policy ? POLICY_CHOICE_BEST : POLICY_CHOICE_MARGIN_SMALL;
    }
    if (choice->lead_windows == 0 || !policy_beats(input, choice->leader, choice->policy)) {
        choice->leader = best;
        choice->lead_windows = 0;
    }
    choice->lead_windows++;
    if (choice->lead_windows < POLICY_CHOICE_LEAD_WINDOWS) {
        return POLICY_CHOICE_LEAD_SHORT;
    }
    return input->now_ms - choice->switched_ms < POLICY_CHOICE_DWELL_MS ? POLICY_CHOICE_DWELL
                                                                        : POLICY_CHOICE_SWITCH;
}

void policy_choice_step(struct policy_choice *choice, const struct policy_choice_input *input,
                        struct policy_choice_decision *ret_decision)
{
    assert(choice->policy < input->n);
    struct policy_choice_decision decision = {.best = best_policy(input, choice->policy)};

    decision.gain = input->hit_rates[decision.best] - input->hit_rates[choice->policy];
    decision.reason = leader_judge(choice, input, decision.best);
    decision.switched = decision.reason == POLICY_CHOICE_SWITCH;
    if (decision.switched) {
        /* Switch to the leader, which has been better for long enough, even if another policy is
         * the best in this window. */
        choice->policy = choice->leader;
        choice->lead_windows = 0;
        choice->switched_ms = input->now_ms;
    }
    *ret_decision = decision;
}
