/* See duration.h. */
#include "api/consul/duration.h"

#include <stdlib.h>
#include <string.h>

#define NUMBER "0123456789."

bool consul_duration_of_ns(double ns, uint64_t *ret_ms)
{
    if (ns > (double)INT64_MAX) {
        return false;
    }
    *ret_ms = ns > 0 ? ((uint64_t)ns + 999999) / 1000000 : 0;
    return true;
}

/* Adds a number with its unit. Returns what follows; NULL: there is none. */
static const char *part_read(const char *text, double *ns)
{
    /* Micro comes as its own sign, and as the Greek letter. */
    static const struct {
        const char *name;
        double ns;
    } units[] = {{"ns", 1},   {"us", 1e3}, {"\u00b5s", 1e3}, {"\u03bcs", 1e3},
                 {"ms", 1e6}, {"s", 1e9},  {"m", 60e9},      {"h", 3600e9}};
    char *unit;
    double number = strtod(text, &unit);
    size_t n = strcspn(unit, NUMBER);

    if (unit == text || unit != text + strspn(text, NUMBER)) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (strlen(units[i].name) == n && memcmp(unit, units[i].name, n) == 0) {
            *ns += number * units[i].ns;
            return unit + n;
        }
    }
    return NULL;
}

bool consul_duration_read(const char *text, uint64_t *ret_ms)
{
    bool is_negative = *text == '-';
    double ns = 0;

    text += is_negative || *text == '+';
    if (strcmp(text, "0") != 0) {
        do {
            text = part_read(text, &ns);
        } while (text != NULL && *text != '\0');
    }
    return text != NULL && consul_duration_of_ns(is_negative ? -ns : ns, ret_ms);
}
