/* The entry point of the tierkv command line. Reads the options, finds the subcommand (the verb),
 * runs it, and returns its exit code. */
#include "client/cli/cli.h"

#include "base/progress.h"
#include "client/cli/history/when.h"
#include "client/cli/identity.h"
#include "client/cli/option_modes.h"
#include "client/cli/options.h"
#include "client/cli/output_filter.h"
#include "client/cli/process/descriptors.h"
#include "client/cli/rules/rule_index.h"
#include "client/cli/unknown_verb.h"
#include "client/library/call.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void print_usage(FILE *out)
{
    fputs("Usage: tierkv [OPTION]... COMMAND [ARGUMENT]...\n"
          "Reads and writes the keys of a TierKV cluster, and manages its members.\n",
          out);
    for (const struct cli_verb *verb = cli_verbs; verb->help != NULL; verb++) {
        if (verb->heading != NULL) {
            fprintf(out, "\n%s:\n", verb->heading);
        }
        char usage[64];
        snprintf(usage, sizeof(usage), "%-8s %s", verb->name, verb->arguments);
        fprintf(out, "  %-26s%s\n", usage, verb->help);
    }
    fputs("\ntierkv COMMAND --help explains a command and its options. All commands take these:\n",
          out);
    cli_options_print(out, NULL);
    fputs("\n"
          "Parentheses show an option's default, or its environment variable.\n"
          "Put -- before a key or value that begins with a hyphen.\n"
          "\n"
          "Exit codes:\n",
          out);
#define X(name, code, meaning) fprintf(out, "  %d  %s\n", code, meaning);
    CLI_EXITS(X)
#undef X
}

static int print_help(const struct cli_verb *verb)
{
    if (verb == NULL) {
        print_usage(stdout);
        return cli_print_finish();
    }
    printf("Usage: tierkv [OPTION]... %s %s\n%s\n\nOptions:\n", verb->name, verb->arguments,
           verb->help);
    cli_options_print(stdout, verb);
    cli_options_print(stdout, NULL);
    if (verb->details != NULL) {
        printf("\n%s", verb->details);
    }
    return cli_print_finish();
}

/* Opens /dev/null on each standard descriptor that is closed, so that no socket gets that number.
 * Input is opened write-only and output read-only, so that using them still fails. */
static bool reserve_descriptors(void)
{
    static const int flags[] = {
        [STDIN_FILENO] = O_WRONLY, [STDOUT_FILENO] = O_RDONLY, [STDERR_FILENO] = O_RDONLY};
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", flags[fd]) != fd) {
            return false;
        }
    }
    return true;
}

/* Returns the index in `argv` at which option parsing must stop. That is `argc`, unless the verb's
 * synopsis contains " -- ". Then it is the index of "--", so that the verb receives it as an
 * argument. */
static int options_end(const struct cli_verb *verb, int argc, char **argv)
{
    int end = strstr(verb->arguments, " -- ") != NULL ? 1 : argc;
    while (end < argc && strcmp(argv[end], "--") != 0) {
        end++;
    }
    return end;
}

/* Finds the verb and reads all options. Returns -1 if the verb should run; its arguments then begin
 * at argv[*ret_first]. Otherwise returns the exit code, as after --help or a usage error. */
static int command_line_read(struct cli *cli, int argc, char **argv,
                             const struct cli_verb **ret_verb, int *ret_first)
{
    int at = cli_options_read(cli, argc, argv, NULL, true);
    if (at < 0) {
        return CLI_USAGE;
    }
    const struct cli_verb *verb = at < argc ? cli_verb_find(argv[at]) : NULL;
    bool all_read = at > 0 && strcmp(argv[at - 1], "--") == 0;
    *ret_verb = verb;
    *ret_first = at + 1;
    if (verb != NULL && !all_read) {
        argv[at] = argv[0]; /* getopt_long() needs the program name for its messages */
        int first = cli_options_read(cli, options_end(verb, argc - at, argv + at), argv + at, verb,
                                     verb->has_command);
        if (first < 0) {
            return CLI_USAGE;
        }
        *ret_first = at + first;
    }
    if (cli->version) {
        puts("tierkv " TIERKV_VERSION);
        return cli_print_finish();
    }
    if (cli->help) {
        return print_help(verb);
    }
    if (at == argc) {
        return cli_usage_error("no command given", "");
    }
    if (verb == NULL && strcmp(argv[at], "help") == 0) {
        return print_help(at + 1 < argc ? cli_verb_find(argv[at + 1]) : NULL);
    }
    if (verb == NULL) {
        return unknown_verb_report(argv[at]);
    }
    const int n = argc - *ret_first;
    if (cli_options_check_early(verb) != CLI_OK ||
        option_modes_check(verb, n > 0 ? argv[*ret_first] : "") != CLI_OK) {
        return CLI_USAGE;
    }
    if (n < verb->n_least || n > verb->n_most) {
        return cli_fail(CLI_USAGE, "wrong number of arguments; it is: tierkv %s %s", verb->name,
                        verb->arguments);
    }
    return -1;
}

/* Turns --revision and --before into numbers. Returns an exit code; failures are reported. */
static int revisions_resolve(struct cli *cli)
{
    if (cli->revision_text != NULL) {
        return cli_when_resolve_state(cli, "--revision", cli->revision_text, &cli->revision);
    }
    if (cli->before_text != NULL) {
        return cli_when_resolve_before(cli, "--before", cli->before_text, &cli->before);
    }
    return CLI_OK;
}

/* Runs the verb. CLI_UNAVAILABLE promises that nothing was written, so after a write it becomes
 * CLI_OUTCOME_UNKNOWN. There are two exceptions: verbs that return the exit status of another
 * command, and copies from or to etcd or Consul, which can resume where they stopped. */
static int verb_run(struct cli *cli, const struct cli_verb *verb, char **arguments, int n)
{
    const int code = verb->run(cli, arguments, n);
    const bool is_copy = cli_copy_options.from_etcd != NULL ||
                         cli_copy_options.from_consul != NULL || cli_copy_options.to_etcd != NULL;
    if (code != CLI_UNAVAILABLE || verb->has_command || is_copy || cli->client == NULL ||
        !cli->client->has_written) {
        return code;
    }
    return cli_fail(
        CLI_OUTCOME_UNKNOWN,
        "the command had begun to write, so some or all of its changes may have been made");
}

int main(int argc, char **argv)
{
    if (!reserve_descriptors() || !output_filter_open()) {
        return CLI_FAILED;
    }
    descriptors_note();
    struct cli cli = {.endpoints = cli_variable("TIERKV_ENDPOINTS", CLI_ENDPOINTS_DEFAULT),
                      .timeout_ms = 5000};
    const struct cli_verb *verb = NULL;
    int first = 0;
    int code = command_line_read(&cli, argc, argv, &verb, &first);
    if (code >= 0 || verb == NULL) {
        return code;
    }
    if (!verb->is_local) {
        code = identity_connect(&cli);
        if (code != CLI_OK) {
            goto done;
        }
    }
    code = revisions_resolve(&cli);
    if (code != CLI_OK) {
        goto done;
    }
    code = verb_run(&cli, verb, argv + first, argc - first);
done:
    progress_clear();
    rule_index_free(cli.rule_index);
    json_decref(cli.rules);
    json_decref(cli.self);
    tierkv_client_close(cli.client);
    identity_close(&cli);
    return code;
}
