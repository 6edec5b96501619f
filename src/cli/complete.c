/* tierkv complete: what may stand at a place of a command line, for the shell (deploy/completion/tierkv).
 * The arguments are the number of the word and all words. Prints one candidate a line. */
#include "cli/access/access.h"
#include "cli/identity.h"
#include "cli/options.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 1000
#define KEYS_MAX   200

static bool begins(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

static void verbs_print(const char *word)
{
    for (const struct cli_verb *verb = cli_verbs; verb->name != NULL; verb++) {
        if (verb->help != NULL && begins(verb->name, word)) {
            puts(verb->name);
        }
    }
}

/* Keys are named up to the next slash, as folders are. */
static void keys_print(struct cli *cli, const char *word)
{
    struct tierkv_client *client = NULL;
    struct tierkv_rows *rows = NULL;
    const struct tierkv_list_options list = {.prefix = word,
                                             .prefix_len = strlen(word),
                                             .level = TIERKV_LEVEL_STALE,
                                             .limit = KEYS_MAX,
                                             .keys_only = 1,
                                             .delimiter = "/"};
    if (identity_read(cli, false) != CLI_OK ||
        identity_client_open(cli, cli->endpoints, TIMEOUT_MS, &client) != 0) {
        return;
    }
    if (tierkv_list(client, &list, &rows) == 0) {
        for (size_t i = 0; i < rows->n_prefixes; i++) {
            puts(rows->prefixes[i]);
        }
        for (size_t i = 0; i < rows->n; i++) {
            if (strlen(rows->rows[i].key) == rows->rows[i].key_len &&
                strchr(rows->rows[i].key, '\n') == NULL) {
                puts(rows->rows[i].key);
            }
        }
    }
    tierkv_rows_free(rows);
    tierkv_client_close(client);
}

static void words_print(const char *words, const char *word)
{
    while (*words != '\0') {
        const size_t n = strcspn(words, " ");
        if (strlen(word) <= n && begins(words, word)) {
            printf("%.*s\n", (int)n, words);
        }
        words += n + (words[n] == ' ');
    }
}

/* `kind` is "users" or "roles". */
static void names_print(struct cli *cli, const char *kind, const char *word)
{
    json_t *answer = NULL;
    if (identity_read(cli, false) != CLI_OK ||
        identity_client_open(cli, cli->endpoints, TIMEOUT_MS, &cli->client) != 0 ||
        access_ask(cli, (struct access_request){.kind = kind}, &answer) != CLI_OK) {
        return;
    }
    const json_t *list = json_object_get(answer, kind);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = access_text(json_array_get(list, i), "name");
        if (begins(name, word)) {
            puts(name);
        }
    }
    json_decref(answer);
}

/* `words` begins with the verb. The word to complete is number `at`. */
static void action_complete(struct cli *cli, const struct cli_verb *verb, char **words, int at)
{
    const bool of_user = strcmp(verb->name, "user") == 0, of_role = strcmp(verb->name, "role") == 0;
    const bool gives = strcmp(words[1], "grant") == 0 || strcmp(words[1], "revoke") == 0;
    const bool adds = strcmp(words[1], "add") == 0;
    if (at == 1) {
        words_print(verb->actions, words[at]);
    } else if (of_user && (strcmp(words[at - 1], "--role") == 0 || (at == 3 && gives))) {
        names_print(cli, "roles", words[at]);
    } else if (of_role && at == 3 && (gives || adds)) {
        words_print("read write watch lock monitor join admin", words[at]);
    } else if ((of_user || of_role) && at == 2 && !adds) {
        names_print(cli, of_user ? "users" : "roles", words[at]);
    }
}

int cli_run_complete(struct cli *cli, char **arguments, int n)
{
    int at = atoi(arguments[0]);
    char **words = arguments + 1;
    if (at < 1 || at >= n - 1) {
        return CLI_USAGE;
    }
    const char *word = words[at];
    char *rest = words[at];
    /* What is being typed, and what follows, is not read as an option. */
    words[at] = NULL;
    int first = cli_options_read(cli, at, words, NULL, true);
    const struct cli_verb *verb = first > 0 && first < at ? cli_verb_find(words[first]) : NULL;
    words[at] = rest;
    if (*word == '-') {
        cli_options_list(stdout, verb, word);
    } else if (verb == NULL) {
        verbs_print(word);
    } else if (verb->actions != NULL) {
        action_complete(cli, verb, words + first, at - first);
    } else if (begins(verb->arguments, "KEY") || begins(verb->arguments, "[PREFIX]")) {
        keys_print(cli, word);
    }
    return cli_print_finish();
}
