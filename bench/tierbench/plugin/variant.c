/* Parses the parameters in a name such as `s3fifo:small=0.2`, and makes a variant: a copy of the
 * policy that uses these values. */
#include "tierbench/plugin/variant.h"

#include "tierbench/plugin/guard.h"
#include "tierbench/plugin/library.h"
#include "tierbench/plugin/plugin.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

struct variant {
    struct policy_type type;
    const struct tiers_policy_tuning *tuning;
    double values[TIERS_POLICY_PARAMETERS_MAX];
    char name[PLUGIN_NAME_BYTES_MAX];
};

static struct variant variants[GUARDS_MAX];
static size_t n_variants;

#define X(i)                                                                                       \
    static struct policy *variant_create_##i(uint64_t capacity)                                    \
    {                                                                                              \
        return variants[i].tuning->create(capacity, variants[i].values);                           \
    }
GUARD_NUMBERS(X)
#undef X

static struct policy *(*const creates[GUARDS_MAX])(uint64_t capacity) = {
#define X(i) variant_create_##i,
    GUARD_NUMBERS(X)
#undef X
};

static size_t count_of(const struct tiers_policy_tuning *tuning)
{
    size_t n = 0;

    while (tuning != NULL && n < TIERS_POLICY_PARAMETERS_MAX &&
           tuning->parameters[n].name != NULL) {
        n++;
    }
    return n;
}

static bool is_allowed(const struct tiers_policy_parameter *parameter, double value)
{
    return value >= parameter->least && value <= parameter->most &&
           (!parameter->whole || value == floor(value));
}

bool variant_tuning_is_fit(const char *path, const struct tiers_policy_tuning *tuning)
{
    if (tuning != NULL && tuning->create == NULL) {
        library_refuse(path, "the tuning has no function; set its .create");
        return false;
    }
    for (size_t i = 0; i < count_of(tuning); i++) {
        const struct tiers_policy_parameter *parameter = &tuning->parameters[i];
        const char *name = parameter->name;
        if (name[0] == '\0' || name[strspn(name, LIBRARY_NAME_LETTERS "_")] != '\0') {
            library_refuse(path, "parameter '%s': a name has only letters, digits and _", name);
            return false;
        }
        if (!is_allowed(parameter, parameter->usual)) {
            library_refuse(path, "parameter %s: .usual does not fit .least, .most and .whole",
                           name);
            return false;
        }
    }
    return true;
}

/* Returns the index of the parameter named `key`. If there is none, prints an error and returns -1.
 */
static int parameter_find(const struct variant *variant, const char *key)
{
    char names[512] = "";

    for (size_t i = 0; i < count_of(variant->tuning); i++) {
        const char *name = variant->tuning->parameters[i].name;
        size_t used = strlen(names);
        if (strcmp(name, key) == 0) {
            return (int)i;
        }
        snprintf(names + used, sizeof(names) - used, "%s%s", i > 0 ? ", " : "", name);
    }
    library_refuse(variant->name, "no parameter '%s'; %s has: %s", key, variant->type.name, names);
    return -1;
}

/* Sets a parameter from `text`, which is "KEY=VALUE" and is modified in place. `given` has a bit
 * for each parameter that is already set. On failure, prints an error and returns false. */
static bool parameter_set(struct variant *variant, char *text, unsigned *given)
{
    const char *key = strsep(&text, "=");
    char *end = NULL;

    if (text == NULL) {
        library_refuse(variant->name, "write each parameter as :KEY=VALUE");
        return false;
    }
    int i = parameter_find(variant, key);
    if (i < 0) {
        return false;
    }
    if ((*given & 1u << i) != 0) {
        library_refuse(variant->name, "%s is given twice", key);
        return false;
    }
    const struct tiers_policy_parameter *parameter = &variant->tuning->parameters[i];
    variant->values[i] = strtod(text, &end);
    if (end == text || *end != '\0' || text[strspn(text, "0123456789.eE+-")] != '\0' ||
        !is_allowed(parameter, variant->values[i])) {
        library_refuse(variant->name, "%s must be a %snumber from %.15g to %.15g", key,
                       parameter->whole ? "whole " : "", parameter->least, parameter->most);
        return false;
    }
    *given |= 1u << i;
    return true;
}

const struct policy_type *variant_new(const struct policy_type *type,
                                      const struct tiers_policy_tuning *tuning, const char *name)
{
    assert(n_variants < GUARDS_MAX);
    struct variant *variant = &variants[n_variants];
    char parameters[PLUGIN_NAME_BYTES_MAX];
    unsigned given = 0;

    if (count_of(tuning) == 0) {
        library_refuse(name, "%s takes no parameters", type->name);
        return NULL;
    }
    *variant = (struct variant){.type = *type, .tuning = tuning};
    snprintf(variant->name, sizeof(variant->name), "%s", name);
    for (size_t i = 0; i < count_of(tuning); i++) {
        variant->values[i] = tuning->parameters[i].usual;
    }
    snprintf(parameters, sizeof(parameters), "%s", name + strlen(type->name) + 1);
    for (char *rest = parameters; rest != NULL;) {
        if (!parameter_set(variant, strsep(&rest, ":"), &given)) {
            return NULL;
        }
    }
    variant->type.name = variant->name;
    variant->type.create = creates[n_variants++];
    return &variant->type;
}

void variant_help(const struct policy_type *type, FILE *out)
{
    const struct tiers_policy_tuning *tuning = tiers_policy_tuning_of(type);

    for (size_t i = 0; i < count_of(tuning); i++) {
        const struct tiers_policy_parameter *parameter = &tuning->parameters[i];
        char word[PLUGIN_NAME_BYTES_MAX];
        snprintf(word, sizeof(word), "%s:%s=%g", type->name, parameter->name, parameter->usual);
        fprintf(out, "  %-18s %s (%g to %g)\n", word, parameter->help, parameter->least,
                parameter->most);
    }
}
