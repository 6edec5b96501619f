/* Turns keys into environment variables, for tierkv exec and for .env files. The keys of each
 * prefix (a "layer") are converted, and then override the variables of earlier layers. The
 * conversion fails if a key is not valid or not safe as a variable, or if two keys of a layer get
 * the same name. */
#include "client/cli/delivery/variables.h"

#include "client/cli/delivery/unsafe_variables.h"
#include "client/cli/options.h"
#include "client/cli/overlays/layers.h"
#include "client/cli/overlays/overlay.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/overlays/references.h"
#include "client/cli/overlays/shape.h"
#include "document/flat/syntax.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Linux refuses to start a program if one NAME=VALUE string is longer than this. */
#define VARIABLE_BYTES_MAX ((128u << 10) - 1)
/* Limits the recursion that orders variables by their $NAME references. A longer chain of
 * references may stay out of order. */
#define REFERENCES_DEPTH_MAX 1000

static bool is_allowed(const struct cli *cli, const struct setting *variable)
{
    for (size_t i = 0; i < cli->n_items; i++) {
        if (strcmp(cli->items[i].option, "allow") == 0 &&
            strcasecmp(cli->items[i].text, variable->name) == 0) {
            return true;
        }
    }
    return !unsafe_variable_runs_code(variable->name, variable->value);
}

static char letter_convert(char letter)
{
    return (char)(isalnum((unsigned char)letter) ? toupper((unsigned char)letter) : '_');
}

/* Returns NULL, or the reason why the variable cannot be set. */
static const char *variable_check(const struct cli *cli, const struct setting *variable)
{
    if (strlen(variable->value) < variable->value_len) {
        return "its value has a NUL";
    }
    if (variable->name_len + 1 + variable->value_len > VARIABLE_BYTES_MAX) {
        return "it has 128 KiB or more";
    }
    return is_allowed(cli, variable) ? NULL
                                     : "it decides which code runs; --allow NAME accepts that";
}

/* Converts a key's name in place to a variable name, and checks the variable. Returns NULL, or the
 * reason why the key cannot be a variable. */
static const char *variable_convert(const struct cli *cli, struct setting *variable)
{
    for (size_t i = 0; i < variable->name_len; i++) {
        const unsigned char byte = (unsigned char)variable->name[i];
        if (byte < ' ' || byte > '~') {
            return "its name is not printable ASCII";
        }
        variable->name[i] = letter_convert(variable->name[i]);
    }
    if (variable->name_len == 0 || isdigit((unsigned char)variable->name[0])) {
        return "its name is empty or begins with a digit";
    }
    return variable_check(cli, variable);
}

/* Writes the key's value to `out`. A reference to an earlier key of the same folder gets that key's
 * full variable name. `name` is scratch space for the folder plus any name in the value. */
static void references_write(FILE *out, const struct settings *layer, const struct setting *key,
                             char *name, size_t folder_len)
{
    memcpy(name, key->name, folder_len);
    for (const char *at = key->value; *at != '\0';) {
        if (fputc(*at++, out) != '$') {
            continue;
        }
        if (*at == '{') {
            fputc(*at++, out);
        }
        size_t n = 0;
        for (; isalnum((unsigned char)at[n]) || at[n] == '_'; n++) {
            name[folder_len + n] = at[n];
        }
        const struct setting *target = settings_find(layer, name, folder_len + n);
        if (target != NULL &&
            (target->place != key->place ? target->place < key->place : target < key)) {
            for (size_t i = 0; i < target->name_len; i++) {
                fputc(letter_convert(target->name[i]), out);
            }
            at += n;
        }
    }
}

/* Rewrites the references in the value of a key that is in a folder. The folder becomes part of
 * each variable's name, so $HOST in db/URL must become $DB_HOST. This applies only to references to
 * earlier keys of the same folder. Returns false if out of memory. */
static bool references_rename(const struct settings *layer, const struct setting *key,
                              struct setting *variable)
{
    const size_t folder_len = (size_t)(basename(key->name) - key->name);
    char *name = malloc(folder_len + key->value_len + 1), *block = NULL;
    size_t block_len = 0;
    if (name == NULL) {
        return false;
    }
    FILE *out = open_memstream(&block, &block_len);
    if (out != NULL) {
        fprintf(out, "%s%c", variable->name, '\0'); /* Name and value share one block */
        references_write(out, layer, key, name, folder_len);
    }
    free(name);
    if (out == NULL || fclose(out) != 0 || block == NULL) {
        free(block);
        return false;
    }
    free(variable->name);
    variable->name = block;
    variable->value = block + variable->name_len + 1;
    variable->value_len = block_len - variable->name_len - 1;
    return true;
}

/* Adds each variable of `lower` that `variables` lacks, and that the command of exec does not
 * inherit. Both lists must be sorted. If `lower` repeats a name, the first entry wins. */
static int add_missing_variables(const struct cli *cli, struct settings *variables,
                                 const struct settings *lower)
{
    const size_t n_sorted = variables->n;
    for (size_t i = 0; i < lower->n; i++) {
        const struct settings sorted = {.list = variables->list, .n = n_sorted};
        const struct setting *one = &lower->list[i];
        const bool is_inherited = cli->to == NULL && getenv(one->name) != NULL;
        if (!is_inherited && settings_find(&sorted, one->name, one->name_len) == NULL &&
            (i == 0 || strcmp(one[-1].name, one->name) != 0) &&
            settings_copy(variables, one) == NULL) {
            return cli_no_memory();
        }
    }
    settings_sort(variables);
    return CLI_OK;
}

/* Adds an upper-case copy of each variable whose name has lower-case letters, unless a variable
 * with the upper-case name exists. */
static int capitals_add(const struct cli *cli, struct settings *variables)
{
    struct settings capitals = {0};
    int code;
    for (size_t i = 0; i < variables->n; i++) {
        struct setting *copy = settings_copy(&capitals, &variables->list[i]);
        if (copy == NULL) {
            code = cli_no_memory();
            goto done;
        }
        for (size_t k = 0; k < copy->name_len; k++) {
            copy->name[k] = letter_convert(copy->name[k]);
        }
    }
    settings_sort(&capitals);
    code = add_missing_variables(cli, variables, &capitals);
done:
    settings_free(&capitals);
    return code;
}

/* Converts the keys of one prefix to sorted variables. Prints any error, and returns an exit code.
 */
static int layer_convert(const struct cli *cli, const struct settings *layer,
                         struct settings *variables)
{
    for (size_t i = 0; i < layer->n; i++) {
        const struct setting *key = &layer->list[i];
        struct setting *variable = settings_copy(variables, key);
        if (variable == NULL) {
            return cli_no_memory();
        }
        variable->line = i;
        const char *fault = variable_convert(cli, variable);
        if (fault != NULL) {
            return cli_fail(CLI_NO, "\"%s\" cannot be the variable %s: %s", key->name,
                            variable->name, fault);
        }
        if ((key->shape & SETTING_VARIABLE) != 0 && strcasecmp(key->name, variable->name) == 0) {
            memcpy(variable->name, key->name, key->name_len);
        }
        if (strchr(key->name, '/') != NULL && settings_format_has_references(variable) &&
            !references_rename(layer, key, variable)) {
            return cli_no_memory();
        }
    }
    const struct setting *twin = settings_sort(variables);
    if (twin != NULL) {
        return cli_fail(CLI_NO, "\"%s\" and \"%s\" collide: both become %s",
                        layer->list[twin[-1].line].name, layer->list[twin->line].name, twin->name);
    }
    return CLI_OK;
}

/* Assigns the next output positions: first to the variables that `found` refers to, recursively,
 * and then to `found` itself. */
static void assign_position(struct settings *variables, const struct setting *found, uint32_t *last,
                            size_t depth)
{
    struct setting *variable = &variables->list[found - variables->list];
    if (variable->place != 0 || depth == REFERENCES_DEPTH_MAX) {
        return;
    }
    variable->place = UINT32_MAX; /* Marks it as visited, which stops a cycle of references */
    for (const char *at = settings_format_has_references(variable) ? variable->value : "";
         (at = strchr(at, '$')) != NULL;) {
        at += at[1] == '{' ? 2 : 1;
        const struct setting *target =
            settings_find(variables, at, strspn(at, SYNTAX_LETTERS SYNTAX_DIGITS "_"));
        if (target != NULL) {
            assign_position(variables, target, last, depth + 1);
        }
    }
    variable->place = ++*last;
}

/* Orders the variables so that each comes after the variables that it refers to. A shell can only
 * expand a variable that is already set, and that variable may come from a later layer. */
static int references_order(struct settings *variables)
{
    struct syntax_run *runs = syntax_runs_new(variables, SYNTAX_BY_PLACE);
    uint32_t last = 0;
    if (runs == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < variables->n; i++) {
        variables->list[i].place = 0;
    }
    for (size_t i = 0; i < variables->n; i++) {
        assign_position(variables, runs[i].first, &last, 0);
    }
    free(runs);
    return CLI_OK;
}

/* Lets the variables of one prefix override `variables`. */
static int layer_add(const struct cli *cli, const struct settings *layer,
                     struct settings *variables)
{
    struct settings upper = {0};
    int code = layer_convert(cli, layer, &upper);
    if (code == CLI_OK && !overlay_add(variables, &upper, OVERLAY_FLAT)) {
        code = cli_no_memory();
    }
    settings_free(&upper);
    return code;
}

/* Expands the references, as no shell will do that for exec. Checks the variables again, because
 * their new values may be unsafe or too long. */
static int variables_expand(const struct cli *cli, struct settings *variables)
{
    struct settings_format_error error;
    if (!references_expand(variables, VARIABLE_BYTES_MAX, &error)) {
        return cli_fail(CLI_NO, "%s", error.message);
    }
    for (size_t i = 0; i < variables->n; i++) {
        const char *fault = variable_check(cli, &variables->list[i]);
        if (fault != NULL) {
            return cli_fail(CLI_NO, "%s cannot be set: %s", variables->list[i].name, fault);
        }
    }
    return CLI_OK;
}

int variables_make(const struct cli *cli, const struct snapshot *snapshot,
                   struct settings *variables)
{
    struct settings_format_error error;
    if (!layers_check_for_variables(snapshot->layers, SNAPSHOT_PREFIXES_MAX, &error)) {
        return cli_fail(CLI_NO, "%s", error.message);
    }
    int code = CLI_OK;
    size_t n_layers = 0;
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX && code == CLI_OK; i++) {
        code = layer_add(cli, &snapshot->layers[i], variables);
        n_layers += snapshot->layers[i].n > 0;
    }
    if (code == CLI_OK && cli_item(cli, "keep-case") == NULL) {
        code = capitals_add(cli, variables);
    }
    if (code == CLI_OK && n_layers > 1) {
        code = references_order(variables);
    }
    if (code != CLI_OK || cli->to != NULL) {
        return code;
    }
    return variables_expand(cli, variables);
}
