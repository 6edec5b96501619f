/* Confidence intervals and t-tests (paired, and Welch's). The tail probability of Student's t is an
 * incomplete beta function, which is summed as a series. Critical values are found from it by
 * bisection. */
#include "tierbench/base/statistics.h"

#include <assert.h>
#include <math.h>

#define RISK 0.05

struct moments {
    double mean;
    double variance_of_mean;
};

/* Returns the probability that |T| exceeds `t`, for Student's T with `freedom` degrees of freedom.
 */
static double tail(double t, double freedom)
{
    double x = freedom / (freedom + t * t), half = freedom / 2;
    double term = 1, sum = 0;

    for (unsigned i = 0; term > sum * 1e-14; i++) {
        sum += term;
        term *= x * (half + 0.5 + i) / (half + 1 + i);
    }
    return sum * pow(x, half) * sqrt((1 - x) / M_PI) * tgamma(half + 0.5) / tgamma(half + 1);
}

double statistics_t(double risk, double freedom)
{
    assert(risk > 0 && risk <= 0.25);
    assert(freedom >= 1 && freedom <= 2 * STATISTICS_ROUNDS_MAX);
    double low = 1, high = 1 / risk; /* Even with one degree of freedom, t is below 1 / risk */

    while (high - low > low * 1e-9) {
        double middle = sqrt(low * high);
        if (tail(middle, freedom) > risk) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return high;
}

/* Returns the mean and its variance. Sums the offsets from the first value, so that the mean of
 * equal values has no rounding error. */
static struct moments moments_of(const double *values, size_t n)
{
    assert(n >= 1 && n <= STATISTICS_ROUNDS_MAX);
    double sum = 0, squares = 0;

    for (size_t i = 0; i < n; i++) {
        sum += values[i] - values[0];
    }
    double mean = values[0] + sum / (double)n;
    for (size_t i = 0; i < n; i++) {
        squares += (values[i] - mean) * (values[i] - mean);
    }
    return (struct moments){mean, n > 1 ? squares / (double)(n - 1) / (double)n : 0};
}

static struct interval interval_around(struct moments moments, double risk, double freedom)
{
    double variance = moments.variance_of_mean;
    double margin = variance > 0 ? statistics_t(risk, freedom) * sqrt(variance) : 0;

    return (struct interval){moments.mean, moments.mean - margin, moments.mean + margin};
}

struct interval statistics_interval(const double *values, size_t n)
{
    return interval_around(moments_of(values, n), RISK, (double)n - 1);
}

static struct interval paired_difference(const double *a, const double *b, size_t n, double risk)
{
    double differences[STATISTICS_ROUNDS_MAX] = {0};

    assert(n <= STATISTICS_ROUNDS_MAX);
    for (size_t i = 0; i < n; i++) {
        differences[i] = b[i] - a[i];
    }
    return interval_around(moments_of(differences, n), risk, (double)n - 1);
}

static struct interval welch_difference(const double *a, size_t n_a, const double *b, size_t n_b,
                                        double risk)
{
    struct moments of_a = moments_of(a, n_a), of_b = moments_of(b, n_b);
    struct moments both = {of_b.mean - of_a.mean, of_a.variance_of_mean + of_b.variance_of_mean};
    double part = both.variance_of_mean > 0 ? of_a.variance_of_mean / both.variance_of_mean : 0;
    double freedom =
        1 / (part * part / (double)(n_a - 1) + (1 - part) * (1 - part) / (double)(n_b - 1));

    return interval_around(both, risk, fmax(freedom, 1));
}

enum verdict statistics_compare_among(const double *a, size_t n_a, const double *b, size_t n_b,
                                      bool paired, size_t n_comparisons,
                                      struct interval *ret_difference)
{
    assert(n_comparisons >= 1 && (!paired || n_a == n_b));
    if (n_a < 2 || n_b < 2) {
        double difference = moments_of(b, n_b).mean - moments_of(a, n_a).mean;
        *ret_difference = (struct interval){difference, difference, difference};
        return VERDICT_UNKNOWN;
    }
    double risk = RISK / (double)n_comparisons;
    *ret_difference =
        paired ? paired_difference(a, b, n_a, risk) : welch_difference(a, n_a, b, n_b, risk);
    if (ret_difference->low > 0) {
        return VERDICT_HIGHER;
    }
    return ret_difference->high < 0 ? VERDICT_LOWER : VERDICT_NOISE;
}

enum verdict statistics_compare(const double *a, size_t n_a, const double *b, size_t n_b,
                                bool paired, struct interval *ret_difference)
{
    return statistics_compare_among(a, n_a, b, n_b, paired, 1, ret_difference);
}
