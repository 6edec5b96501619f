/* Reads --optional, and finds the prefixes of a snapshot that lack their keys. */
#include "client/cli/delivery/empty_prefixes.h"

#include "client/cli/options.h"

#include <stdlib.h>
#include <string.h>

static int optional_mark(struct empty_prefixes *empty_prefixes, const char *argument)
{
    char *folder = cli_folder(argument);
    if (folder == NULL) {
        return cli_no_memory();
    }
    bool is_known = false;
    for (size_t i = 0; i < empty_prefixes->prefixes->n; i++) {
        if (strcmp(folder, empty_prefixes->prefixes->texts[i]) == 0) {
            empty_prefixes->is_optional[i] = is_known = true;
        }
    }
    free(folder);
    if (!is_known) {
        return cli_usage_error("--optional must repeat one of the command's prefixes, not ",
                               argument);
    }
    return CLI_OK;
}

int empty_prefixes_open(struct empty_prefixes *empty_prefixes, const struct cli *cli,
                        const struct snapshot_prefixes *prefixes)
{
    *empty_prefixes = (struct empty_prefixes){.prefixes = prefixes};
    int code = CLI_OK;
    for (size_t i = 0; i < cli->n_items && code == CLI_OK; i++) {
        if (strcmp(cli->items[i].option, "optional") == 0) {
            code = optional_mark(empty_prefixes, cli->items[i].text);
        }
    }
    return code;
}

void empty_prefixes_count(struct empty_prefixes *empty_prefixes, const struct snapshot *snapshot)
{
    for (size_t i = 0; i < empty_prefixes->prefixes->n; i++) {
        empty_prefixes->n_keys[i] = snapshot->layers[i].n;
    }
}

bool empty_prefixes_is_shrinking(const struct empty_prefixes *empty_prefixes,
                                 const struct snapshot *snapshot)
{
    for (size_t i = 1; i < empty_prefixes->prefixes->n; i++) {
        if (snapshot->layers[i].n > 0 && snapshot->layers[i].n + 1 < empty_prefixes->n_keys[i]) {
            return true;
        }
    }
    return false;
}

const char *empty_prefixes_lacking(const struct empty_prefixes *empty_prefixes,
                                   const struct snapshot *snapshot)
{
    for (size_t i = 0; i < empty_prefixes->prefixes->n; i++) {
        if (snapshot->layers[i].n == 0 && !empty_prefixes->is_optional[i]) {
            return empty_prefixes->prefixes->texts[i];
        }
    }
    return NULL;
}

bool empty_prefixes_admit(const struct empty_prefixes *empty_prefixes,
                          const struct snapshot *snapshot)
{
    const char *lacking = empty_prefixes_lacking(empty_prefixes, snapshot);
    if (lacking != NULL) {
        fprintf(stderr,
                "tierkv: there is no key below \"%s\". If it may be empty, add --optional '%s'. "
                "For dotted names, end the prefix with the dot\n",
                lacking, lacking);
    }
    return lacking == NULL;
}
