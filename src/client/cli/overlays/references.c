/* Expands the references of .env values. settings_format_has_references() has checked their syntax,
 * so each $ begins a reference, and each brace is closed. */
#include "client/cli/overlays/references.h"

#include "document/flat/syntax.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAME_CHARACTERS SYNTAX_LETTERS SYNTAX_DIGITS "_"
#define DEPTH_MAX       64
#define TOTAL_BYTES_MAX (64u << 20)

struct expander {
    const struct settings *variables;
    bool *is_set; /* For each variable: whether it is earlier than the current one */
    const struct setting *current;
    const char *at; /* The rest of the current value */
    struct text out;
    size_t value_bytes_max, total_bytes;
    struct settings_format_error *error;
};

/* Returns the value of the name, or NULL if it is not set. */
static const char *value_find(const struct expander *expander, const char *name, size_t n)
{
    const struct setting *variable = settings_find(expander->variables, name, n);

    if (variable != NULL && expander->is_set[variable - expander->variables->list]) {
        return variable->value;
    }
    if (text_begins(name, n, "TIERKV_")) {
        return NULL; /* These may hold the credentials of this process */
    }
    for (char **entry = environ; *entry != NULL; entry++) {
        if (strncmp(*entry, name, n) == 0 && (*entry)[n] == '=') {
            return *entry + n + 1;
        }
    }
    return NULL;
}

static bool bytes_add(struct expander *expander, const char *bytes, size_t n)
{
    expander->total_bytes += n;
    if (expander->out.n + n > expander->value_bytes_max ||
        expander->total_bytes > TOTAL_BYTES_MAX) {
        return syntax_fail(expander->error, 0, "the references of %.300s expand to too much text",
                           expander->current->name);
    }
    text_add(&expander->out, bytes, n);
    return true;
}

/* Moves past the brace that closes the current reference. */
static void word_skip(struct expander *expander)
{
    for (size_t depth = 1; depth > 0; expander->at++) {
        depth += *expander->at == '{';
        depth -= *expander->at == '}';
    }
}

static bool word_expand(struct expander *expander, size_t depth);

/* Expands the reference that begins with the $ at expander->at. */
static bool reference_expand(struct expander *expander, size_t depth)
{
    const bool has_brace = expander->at[1] == '{';
    const char *name = expander->at + 1 + has_brace;
    const size_t n = strspn(name, NAME_CHARACTERS);

    expander->at = name + n;
    if (!has_brace && (expander->current->shape & SETTING_LOOSE_WORDS) != 0 &&
        settings_find(expander->variables, name, n) == NULL) {
        return bytes_add(expander, name - 1, n + 1);
    }
    const char *value = value_find(expander, name, n);
    if (has_brace && *expander->at == ':') {
        value = value != NULL && *value == '\0' ? NULL : value;
        expander->at++;
    }
    const char sign = has_brace ? *expander->at : '}';
    if ((sign == '-' && value == NULL) || (sign == '+' && value != NULL)) {
        expander->at++;
        return word_expand(expander, depth + 1);
    }
    if (has_brace) {
        word_skip(expander);
    }
    if (sign == '+') {
        return true;
    }
    if (value == NULL) {
        return syntax_fail(
            expander->error, 0,
            "%.150s refers to %.*s, which has no value from an earlier key or the "
            "environment. Set it, or write ${NAME:-default}. If it is text, import it "
            "in 'single quotes'",
            expander->current->name, n < 150 ? (int)n : 150, name);
    }
    return bytes_add(expander, value, strlen(value));
}

/* Expands the whole value at depth 0, and otherwise up to and with the closing brace. */
static bool word_expand(struct expander *expander, size_t depth)
{
    if (depth > DEPTH_MAX) {
        return syntax_fail(expander->error, 0, "%.300s nests more than %d references",
                           expander->current->name, DEPTH_MAX);
    }
    for (;;) {
        const size_t n = strcspn(expander->at, depth > 0 ? "$}" : "$");
        if (!bytes_add(expander, expander->at, n)) {
            return false;
        }
        expander->at += n;
        if (*expander->at != '$') {
            expander->at += depth > 0;
            return true;
        }
        if (!reference_expand(expander, depth)) {
            return false;
        }
    }
}

static bool variable_expand(struct expander *expander, struct setting *variable)
{
    expander->current = variable;
    expander->at = variable->value;
    expander->out.n = 0;
    if (!word_expand(expander, 0)) {
        return false;
    }
    text_add(&expander->out, "", 1);
    if (expander->out.failed) {
        return syntax_fail_memory(expander->error);
    }
    char *block = malloc(variable->name_len + 1 + expander->out.n);
    if (block == NULL) {
        return syntax_fail_memory(expander->error);
    }
    memcpy(block, variable->name, variable->name_len + 1);
    free(variable->name);
    variable->name = block;
    variable->value = memcpy(block + variable->name_len + 1, expander->out.bytes, expander->out.n);
    variable->value_len = expander->out.n - 1;
    return true;
}

bool references_expand(struct settings *variables, size_t value_bytes_max,
                       struct settings_format_error *ret_error)
{
    struct syntax_run *runs = syntax_runs_new(variables, SYNTAX_BY_PLACE);
    struct expander expander = {.variables = variables,
                                .is_set = calloc(variables->n + 1, sizeof(bool)),
                                .value_bytes_max = value_bytes_max,
                                .error = ret_error};
    bool ok = true;

    if (runs == NULL || expander.is_set == NULL) {
        ok = syntax_fail_memory(ret_error);
        goto done;
    }
    for (size_t i = 0; ok && i < variables->n; i++) {
        const size_t index = (size_t)(runs[i].first - variables->list);
        struct setting *variable = &variables->list[index];
        if (settings_format_has_references(variable)) {
            ok = variable_expand(&expander, variable);
        }
        variable->shape &= ~SETTING_REFERENCES;
        expander.is_set[index] = true;
    }
done:
    free(expander.out.bytes);
    free(expander.is_set);
    free(runs);
    return ok;
}
