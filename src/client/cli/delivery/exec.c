/* tierkv exec: runs a command with keys as environment variables. Without --follow, the command
 * replaces the tierkv process. */
#include "base/container.h"
#include "base/file.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/delivery/variables.h"
#include "client/cli/options.h"
#include "client/cli/output_filter.h"
#include "client/cli/overlays/overlay_format.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct exec {
    struct delivery_output output;
    char **command;
    int signal; /* The signal to send after a change; 0 restarts the command instead */
    struct settings present, next;
    int file; /* A memfd with the new variables, for --check; or -1 */
};

static size_t list_bytes(char *const *list)
{
    size_t bytes = 0;
    for (; *list != NULL; list++) {
        bytes += sizeof(*list) + strlen(*list) + 1;
    }
    return bytes;
}

/* Checks that the arguments and the new environment fit into ARG_MAX. The kernel would report this
 * only after the old command has been stopped. */
static int size_check(const struct exec *exec)
{
    const size_t bytes_max = (size_t)sysconf(_SC_ARG_MAX);
    size_t bytes = PATH_MAX + list_bytes(environ) + list_bytes(exec->command);
    for (size_t i = 0; i < exec->next.n; i++) {
        bytes += sizeof(char *) + exec->next.list[i].name_len + exec->next.list[i].value_len + 2;
    }
    if (bytes > bytes_max) {
        fprintf(stderr, "tierkv: the variables need %zu bytes, and a command can get %zu\n", bytes,
                bytes_max);
    }
    return bytes > bytes_max ? CLI_NO : CLI_OK;
}

static int candidate_write(struct exec *exec)
{
    struct settings_format_error error;
    char *text;
    size_t n;
    if (!overlay_format_write(overlay_format_named("env"), &exec->next, &text, &n, &error)) {
        return cli_fail(CLI_NO, "--check: %s", error.message);
    }
    exec->file = memfd_create("candidate", MFD_CLOEXEC);
    int code = CLI_OK;
    if (exec->file < 0 || file_write(exec->file, text, n, FILE_STREAM) != 0) {
        code = cli_report_errno("--check");
    }
    snprintf(exec->output.candidate, PATH_MAX, "/proc/%d/fd/%d", getpid(), exec->file);
    free(text);
    return code;
}

static bool exec_is_same(struct delivery_output *output, const struct snapshot *a,
                         const struct snapshot *b)
{
    struct settings first = {0}, second = {0};
    const bool is_same = variables_make(output->cli, a, &first) == CLI_OK &&
                         variables_make(output->cli, b, &second) == CLI_OK &&
                         snapshot_settings_equal(&first, &second);
    settings_free(&first);
    settings_free(&second);
    return is_same;
}

static int exec_prepare(struct delivery_output *output, const struct snapshot *snapshot,
                        bool *ret_differs)
{
    struct exec *exec = container_of(output, struct exec, output);
    int code = variables_make(output->cli, snapshot, &exec->next);
    if (code == CLI_OK) {
        code = size_check(exec);
    }
    *ret_differs = !output->has_state || !snapshot_settings_equal(&exec->present, &exec->next);
    if (code != CLI_OK || !*ret_differs || cli_delivery_options.check_command == NULL) {
        return code;
    }
    return candidate_write(exec);
}

static int exec_commit(struct delivery_output *output)
{
    struct exec *exec = container_of(output, struct exec, output);
    settings_free(&exec->present);
    exec->present = exec->next;
    exec->next = (struct settings){0};
    if (output->has_state && exec->signal != 0) {
        supervisor_signal(exec->signal);
        return CLI_OK;
    }
    if (!output->cli->follow) {
        return CLI_OK;
    }
    return supervisor_restart(exec->command, &exec->present, output->command_timeout_ms);
}

static void exec_clean(struct delivery_output *output)
{
    struct exec *exec = container_of(output, struct exec, output);
    settings_free(&exec->next);
    if (exec->file >= 0) {
        close(exec->file);
    }
    exec->file = -1;
}

/* Returns the number of a signal that is written like HUP, SIGHUP or 1. Returns 0 if unknown. */
static int signal_named(const char *name)
{
    uint64_t given = 0;
    if (cli_number_read(name, &given)) {
        return given < NSIG ? (int)given : 0;
    }
    name += strncasecmp(name, "SIG", 3) == 0 ? 3 : 0;
    for (int number = 1; number < NSIG; number++) {
        const char *known = sigabbrev_np(number);
        if (known != NULL && strcasecmp(known, name) == 0) {
            return number;
        }
    }
    return 0;
}

int cli_run_exec(struct cli *cli, char **arguments, int n)
{
    int n_prefixes = 0;
    while (n_prefixes < n && strcmp(arguments[n_prefixes], "--") != 0) {
        n_prefixes++;
    }
    if (n_prefixes == 0 || n_prefixes + 1 >= n) {
        return cli_usage_error("exec needs PREFIX... -- COMMAND", "");
    }
    struct exec exec = {.output = {.prepare = exec_prepare,
                                   .is_same = exec_is_same,
                                   .commit = exec_commit,
                                   .clean = exec_clean,
                                   .cli = cli,
                                   .command = "exec"},
                        .command = arguments + n_prefixes + 1,
                        .file = -1};
    exec.output.variables = &exec.next;
    if (cli_delivery_options.signal != NULL &&
        (exec.signal = signal_named(cli_delivery_options.signal)) == 0) {
        return cli_usage_error("--signal must be a name such as HUP, not ",
                               cli_delivery_options.signal);
    }
    const int code = delivery_run(&exec.output, arguments, (size_t)n_prefixes);
    if (code == CLI_OK && !cli->follow) {
        tierkv_client_close(cli->client);
        supervisor_become(exec.command, &exec.present);
    }
    settings_free(&exec.present);
    return code;
}
