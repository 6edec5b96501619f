/* Chooses the eviction policy by the predicted hit rates. Call policy_choice_step after each
 * measurement window of the cache model. Uses no I/O and no clock.
 *
 * A switch has a cost: the new policy knows nothing about its entries yet. So another policy must
 * be better by a margin, in several windows in a row. Some time must also have passed since the
 * last switch.
 */
#ifndef TIERS_PROFILER_POLICY_CHOICE_H
#define TIERS_PROFILER_POLICY_CHOICE_H

#include <stddef.h>
#include <stdint.h>

/* To count as better, a policy must raise the hit rate by at least POLICY_CHOICE_MARGIN, and also
 * avoid at least the fraction POLICY_CHOICE_MARGIN_MISSES of the current policy's misses. */
#define POLICY_CHOICE_MARGIN        0.004
#define POLICY_CHOICE_MARGIN_MISSES 0.03
#define POLICY_CHOICE_LEAD_WINDOWS  3
#define POLICY_CHOICE_DWELL_MS      60000
#define POLICY_CHOICE_SAMPLES_MIN   500

#define POLICY_CHOICE_REASONS(X)                                                                   \
    X(POLICY_CHOICE_FEW_SAMPLES, "too few reads were sampled to compare policies")                 \
    X(POLICY_CHOICE_BEST, "no other policy has a better predicted hit rate")                       \
    X(POLICY_CHOICE_MARGIN_SMALL, "another policy is better, but by less than the margin")         \
    X(POLICY_CHOICE_LEAD_SHORT, "another policy is better, but not for long enough yet")           \
    X(POLICY_CHOICE_DWELL, "another policy is better, but the last switch was too recent")         \
    X(POLICY_CHOICE_SWITCH, "this policy was better than the last one for long enough")

enum policy_choice_reason {
#define X(name, text) name,
    POLICY_CHOICE_REASONS(X)
#undef X
};

/* The state between steps. Initialise `policy`, set `switched_ms` to the current time, and zero the
 * rest. */
struct policy_choice {
    size_t policy; /* Index of the current policy */
    size_t leader; /* Index of the candidate to replace the current policy */
    unsigned lead_windows;
    uint64_t switched_ms;
};

struct policy_choice_input {
    uint64_t now_ms;
    double samples; /* How many sampled reads the predictions are based on */
    size_t n;
    const double *hit_rates; /* The predicted hit rate of each of the `n` policies */
};

struct policy_choice_decision {
    bool switched;
    enum policy_choice_reason reason;
    size_t best;
    double gain; /* Hit rate of the best policy minus that of the current policy */
};

void policy_choice_step(struct policy_choice *choice, const struct policy_choice_input *input,
                        struct policy_choice_decision *ret_decision);

/* Returns a static string that explains the reason. */
const char *policy_choice_reason_text(enum policy_choice_reason reason);

#endif
