/* tierkv watch: prints changes as they happen, or runs a command for each.
 *
 * The command is run by the shell as it was given. Key, event and revision are in its environment,
 * and the value is its standard input. So no byte of them is ever part of a command line. */
#include "base/file.h"
#include "client/cli/history/when.h"
#include "client/cli/options.h"
#include "client/cli/output_filter.h"
#include "client/cli/process/descriptors.h"
#include "client/cli/process/plain_command.h"
#include "client/cli/rows.h"
#include "client/library/call.h"

#include "base/base64.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

struct watch {
    struct cli *cli;
    int code; /* Exit code; the watch continues while it is CLI_OK */
};

/* ---- Running the command of --exec ---- */

static void environment_set(const struct tierkv_row *row, const char *event)
{
    char revision[24];
    snprintf(revision, sizeof(revision), "%" PRIu64, row->revision);
    setenv("TIERKV_EVENT", event, 1);
    setenv("TIERKV_REVISION", revision, 1);
    unsetenv("TIERKV_KEY");
    unsetenv("TIERKV_KEY_BASE64");
    /* An environment variable cannot hold a zero byte, so a key that has one is passed in base64.
     */
    if (memchr(row->key, '\0', row->key_len) == NULL) {
        setenv("TIERKV_KEY", row->key, 1);
        return;
    }
    char *coded = base64_string(row->key, row->key_len);
    if (coded != NULL) {
        setenv("TIERKV_KEY_BASE64", coded, 1);
    }
    free(coded);
}

/* Runs the shell command for one change, and waits for it. Its standard input is an in-memory file
 * with the value. From a pipe, the command would read a truncated value if tierkv were killed. */
static int command_run(const char *command, const struct tierkv_row *row, const char *event)
{
    int status = 0;
    const int input = memfd_create("value", MFD_CLOEXEC);
    environment_set(row, event);
    pid_t pid = -1;
    if (input >= 0 && file_write(input, row->value, row->value_len, FILE_STREAM) == 0 &&
        lseek(input, 0, SEEK_SET) == 0) {
        pid = fork();
    }
    if (pid == 0) {
        signal(SIGPIPE, SIG_DFL);
        dup2(input, STDIN_FILENO);
        descriptors_seal();
        if (plain_command_is_required()) {
            plain_command_execute("--exec", command);
        }
        execl("/bin/sh", "sh", "-c", command, (char *)NULL);
        _exit(127);
    }
    if (pid < 0) {
        fprintf(stderr, "tierkv: %s\n", strerror(errno));
    }
    if (input >= 0) {
        close(input);
    }
    if (pid < 0) {
        return CLI_FAILED;
    }
    pid_t ended;
    do {
        ended = waitpid(pid, &status, 0);
    } while (ended < 0 && errno == EINTR);
    if (status != 0) {
        fprintf(stderr, "tierkv: the command ended with status %d at revision %" PRIu64 "\n",
                WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status), row->revision);
    }
    return CLI_OK;
}

/* ---- Printing each change, or passing it to --exec ---- */

static int event_tell(const struct cli *cli, const struct tierkv_row *row)
{
    const char *event = row->deleted ? "delete" : "put";
    if (cli_watch_options.exec != NULL) {
        return command_run(cli_watch_options.exec, row, event);
    }
    if (cli->json) {
        if (!row_print(stdout, row, event)) {
            return cli_no_memory();
        }
    } else {
        printf("%" PRIu64 "\t%s\t", row->revision, event);
        cli_print_line(row->key, row->key_len, SIZE_MAX);
        if (row->value != NULL) {
            putchar('\t');
            cli_print_line(row->value, row->value_len, SIZE_MAX);
        }
    }
    putchar('\n');
    return cli_print_finish();
}

static int changed(void *context, const struct tierkv_row *rows, size_t n, uint64_t)
{
    struct watch *watch = context;
    for (size_t i = 0; i < n && watch->code == CLI_OK; i++) {
        watch->code = event_tell(watch->cli, &rows[i]);
    }
    return watch->code;
}

/* Handles --initial: treats each existing key as a put event. *ret_revision is the revision of that
 * state, after which the watch must begin. */
static int initial_tell(struct cli *cli, const char *key, uint64_t *ret_revision)
{
    const struct tierkv_row *row;
    struct rows rows;
    rows_open(&rows, cli, key, strlen(key), 0);
    rows.options.peek = 0;
    rows.options.limit = cli->prefix ? 0 : 1;
    int code;
    while ((code = rows_next(&rows, &row)) == CLI_OK && row != NULL) {
        if (cli->prefix || strlen(key) == row->key_len) {
            code = event_tell(cli, row);
        }
        if (code != CLI_OK || !cli->prefix) {
            /* Without --prefix only the first row matters, because a key sorts before all other
             * keys that begin with it. */
            break;
        }
    }
    *ret_revision = rows.revision;
    rows_close(&rows);
    return code;
}

int cli_run_watch(struct cli *cli, char **arguments, int n)
{
    struct watch watch = {.cli = cli};
    struct tierkv_watch_options options = {.key = n > 0 ? arguments[0] : "",
                                           .key_len = n > 0 ? strlen(arguments[0]) : 0,
                                           .is_prefix = cli->prefix};
    if (n == 0 && !cli->prefix) {
        return cli_usage_error("watch needs a key, or --prefix", "");
    }
    if (plain_command_check("--exec", cli_watch_options.exec) != CLI_OK) {
        return CLI_USAGE;
    }
    if (cli_watch_options.after != NULL) {
        const int code = cli_when_resolve(cli, "--after", cli_watch_options.after, &options.after);
        if (code != CLI_OK) {
            return code;
        }
        options.after = options.after != 0 ? options.after : TIERKV_AFTER_START;
    }
    signal(SIGPIPE, SIG_IGN);
    cli->client->rotation.is_patient = true;
    if (cli_watch_options.initial) {
        int code = initial_tell(cli, options.key, &options.after);
        if (code != CLI_OK) {
            return code;
        }
    }
    int status = tierkv_watch(cli->client, &options, changed, &watch);
    if (watch.code != CLI_OK) {
        return watch.code;
    }
    return cli_report(cli, status);
}
