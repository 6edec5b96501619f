/* Reads members of JSON results, and returns "" or NAN for members that are missing or invalid. */
#include "tierbench/page/member.h"

#include <math.h>

#define MAGNITUDE_MAX 1e100

const char *member_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

double member_value(const json_t *value)
{
    double number = json_number_value(value);

    if (!json_is_number(value) || fabs(number) > MAGNITUDE_MAX) {
        return NAN;
    }
    return fabs(number) < 1 / MAGNITUDE_MAX ? 0 : number;
}

double member_number(const json_t *object, const char *name)
{
    return member_value(json_object_get(object, name));
}

struct estimate member_interval(const json_t *interval)
{
    double mean = member_number(interval, "mean");

    if (isnan(mean)) {
        return estimate_exact(NAN);
    }
    return (struct estimate){mean, fmin(mean, member_number(interval, "low")),
                             fmax(mean, member_number(interval, "high"))};
}

struct estimate member_estimate(const json_t *object, const char *name, double fallback)
{
    struct estimate estimate =
        member_interval(json_object_get(json_object_get(object, "intervals"), name));

    return isnan(estimate.mean) ? estimate_exact(fallback) : estimate;
}

void member_fact(struct page *page, const char *term, const json_t *object, const char *name,
                 enum number_unit unit)
{
    html_fact(page, term, number_text(member_number(object, name), unit).text);
}
