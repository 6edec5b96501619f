/* tierkv complete: shell completion. Prints the candidates for the word at the cursor, one on each
 * line, quoted for bash.
 *
 * The arguments have one of two forms:
 *
 * - "bash", the line up to the cursor, and the suffix of that line which a candidate replaces (see
 *   deploy/completion/tierkv);
 * - the index of the word to complete, followed by all words.
 */
#include "client/cli/access/access.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"
#include "client/cli/shell.h"
#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 1000
#define KEYS_MAX   200

/* The word that is being typed. */
struct place {
    const char *word;
    size_t kept; /* Number of leading bytes of `word` that the shell does not replace */
    char quote;  /* The quote character that is still open after the first `kept` bytes; 0: none */
};

static bool begins(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

/* Prints `name` as a candidate if it begins with the typed word. Skips a name that begins with a
 * hyphen, because it would be read as an option.
 *
 * Two habits of Readline need care. It drops the opening quote before a candidate that begins with
 * that quote, so such a candidate is skipped. It adds no closing quote to a candidate that ends
 * with that quote, so the quote is added here.
 */
static void name_print(const struct place *place, const char *name)
{
    if (*name == '-' || !begins(name, place->word)) {
        return;
    }
    const char *rest = name + place->kept;
    if (!shell_leaves_quotes(rest, strlen(rest), place->quote)) {
        if (shell_write(stdout, rest, strlen(rest), place->quote) == place->quote &&
            place->quote != 0) {
            putchar(place->quote);
        }
        putchar('\n');
    }
}

static void verbs_print(const char *word)
{
    for (const struct cli_verb *verb = cli_verbs; verb->name != NULL; verb++) {
        if (verb->help != NULL && begins(verb->name, word)) {
            puts(verb->name);
        }
    }
}

/* Opens cli->client, without asking for a password. */
static bool client_open(struct cli *cli)
{
    return identity_read(cli, false) == CLI_OK &&
           identity_client_open(cli, cli->endpoints, cli->timeout_ms, &cli->client) == 0;
}

/* Prints the keys that begin with the typed word. As with file paths, a candidate ends at the next
 * slash. */
static void keys_print(struct cli *cli, const struct place *place)
{
    struct tierkv_rows *rows = NULL;
    const struct tierkv_list_options list = {.prefix = place->word,
                                             .prefix_len = strlen(place->word),
                                             .level = TIERKV_LEVEL_STALE,
                                             .limit = KEYS_MAX,
                                             .keys_only = 1,
                                             .delimiter = "/"};
    if (!client_open(cli)) {
        return;
    }
    if (tierkv_list(cli->client, &list, &rows) == 0) {
        for (size_t i = 0; i < rows->n_prefixes; i++) {
            name_print(place, rows->prefixes[i]);
        }
        for (size_t i = 0; i < rows->n; i++) {
            if (strlen(rows->rows[i].key) == rows->rows[i].key_len) {
                name_print(place, rows->rows[i].key);
            }
        }
    }
    tierkv_rows_free(rows);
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

/* Asks the cluster for the names of `kind` (such as "users" or "roles"), and prints the matching
 * ones as candidates. */
static void names_print(struct cli *cli, const char *kind, const struct place *place)
{
    json_t *answer = NULL;
    if (!client_open(cli) ||
        access_ask(cli, (struct access_request){.kind = kind}, &answer) != CLI_OK) {
        return;
    }
    const json_t *list = json_object_get(answer, kind);
    for (size_t i = 0; i < json_array_size(list); i++) {
        name_print(place, row_text(json_array_get(list, i), "name"));
    }
    json_decref(answer);
}

static void members_print(struct cli *cli, const struct place *place)
{
    const struct call call = {.method = "GET", .target = "/members", .anywhere = true};
    json_t *answer = NULL;

    if (!client_open(cli) || call_write(cli->client, &call, &answer) != 0) {
        return;
    }
    const json_t *list = json_object_get(answer, "members");
    for (size_t i = 0; i < json_array_size(list); i++) {
        name_print(place, row_text(json_array_get(list, i), "id"));
    }
    json_decref(answer);
}

/* Completes words[at] for a verb whose first argument is an action, as in `tierkv user add`.
 * words[0] is the verb. */
static void action_complete(struct cli *cli, const struct cli_verb *verb, char **words, int at,
                            const struct place *place)
{
    const bool of_user = strcmp(verb->name, "user") == 0, of_role = strcmp(verb->name, "role") == 0;
    const bool of_rule = strcmp(verb->name, "rule") == 0;
    const bool gives = strcmp(words[1], "grant") == 0 || strcmp(words[1], "revoke") == 0;
    const bool adds = strcmp(words[1], "add") == 0;
    if (at == 1) {
        words_print(verb->actions, words[at]);
    } else if (of_user && (strcmp(words[at - 1], "--role") == 0 || (at == 3 && gives))) {
        names_print(cli, "roles", place);
    } else if ((of_role && strcmp(words[at - 1], "--issuer") == 0) ||
               (strcmp(verb->name, "issuer") == 0 && at == 2 && strcmp(words[1], "list") != 0)) {
        names_print(cli, "issuers", place);
    } else if (of_role && at == 3 && (gives || adds)) {
        words_print("read write watch lock schema monitor join admin", words[at]);
    } else if ((of_user || of_role) && at == 2 && !adds) {
        names_print(cli, of_user ? "users" : "roles", place);
    } else if (of_rule && strcmp(words[at - 1], "--format") == 0) {
        words_print("json yaml properties env none", words[at]);
    } else if (of_rule && at == 2 && strcmp(words[1], "set") == 0) {
        keys_print(cli, place);
    } else if (of_rule && (at == 2 || strcmp(words[at - 1], "--name") == 0)) {
        names_print(cli, "rules", place);
    } else if (strcmp(verb->name, "members") == 0 && at == 2 && !adds) {
        members_print(cli, place);
    }
}

/* Prints the candidates for words[at]: options, verbs, members, actions or keys, depending on the
 * words before it. */
static int word_complete(struct cli *cli, char **words, int at, const struct place *place)
{
    const char *word = words[at];
    char *rest = words[at];
    cli->timeout_ms = TIMEOUT_MS; /* A --timeout on the line overrides this */
    /* Parse only the options before the word that is being completed. */
    words[at] = NULL;
    int first = cli_options_read(cli, at, words, NULL, true);
    const struct cli_verb *verb = first > 0 && first < at ? cli_verb_find(words[first]) : NULL;
    words[at] = rest;
    if (*word == '-') {
        cli_options_list(stdout, verb, word);
    } else if (verb == NULL) {
        verbs_print(word);
    } else if (strcmp(words[at - 1], "--node") == 0) {
        members_print(cli, place);
    } else if (verb->actions != NULL) {
        action_complete(cli, verb, words + first, at - first, place);
    } else if (strcmp(verb->name, "check") == 0 && at > first + 1 && *words[at - 1] != '-') {
        /* The argument is a file name. Print nothing, so that the shell completes it. */
    } else if (begins(verb->arguments, "KEY") || begins(verb->arguments, "[PREFIX]") ||
               begins(verb->arguments, "PREFIX") || strcmp(words[at - 1], "--prefix") == 0) {
        keys_print(cli, place);
    }
    return cli_print_finish();
}

static int line_complete(struct cli *cli, const char *text, const char *replaced)
{
    static struct shell_line line, kept;
    const size_t n = strlen(text), n_replaced = strlen(replaced);
    if (n_replaced > n || strcmp(text + n - n_replaced, replaced) != 0 ||
        !shell_line_read(text, n, &line) || !shell_line_read(text, n - n_replaced, &kept) ||
        line.n < 2 || kept.n != line.n || !begins(line.words[line.n - 1], kept.words[kept.n - 1])) {
        return CLI_OK;
    }
    const struct place place = {.word = line.words[line.n - 1],
                                .kept = strlen(kept.words[kept.n - 1]),
                                .quote = kept.quote};
    return word_complete(cli, line.words, line.n - 1, &place);
}

int cli_run_complete(struct cli *cli, char **arguments, int n)
{
    if (strcmp(arguments[0], "bash") == 0) {
        return line_complete(cli, arguments[1], arguments[2]);
    }
    const int at = atoi(arguments[0]);
    char **words = arguments + 1;
    if (at < 1 || at >= n - 1) {
        return CLI_USAGE;
    }
    return word_complete(cli, words, at, &(struct place){.word = words[at]});
}
