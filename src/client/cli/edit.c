/* tierkv edit: copies a value into a file in a private folder, and runs the editor on it. Then
 * writes the result back, if the key has not changed meanwhile. The file is removed only if its
 * text was stored in the cluster, or is unchanged. */
#include "base/file.h"
#include "base/utf8.h"
#include "client/cli/input_file.h"
#include "client/cli/key.h"
#include "client/cli/output_filter.h"
#include "client/cli/process/descriptors.h"
#include "client/cli/process/plain_command.h"
#include "client/cli/rows.h"

#include "client/cli/overlays/overlay_format.h"
#include "client/cli/rules/rulebook.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define NAME_BYTES_MAX 64

/* Shell commands that run the editor and diff. $VISUAL or $EDITOR may
 * include arguments. The file's path is passed in an environment variable, never in the command
 * text. */
#define FILE_VARIABLE  "TIERKV_EDITED"
#define EDITOR_COMMAND "eval \"exec ${VISUAL:-${EDITOR:-vi}}\" '\"$" FILE_VARIABLE "\"'"
#define DIFF_COMMAND   "diff -u -- \"$" FILE_VARIABLE ".old\" \"$" FILE_VARIABLE "\""

struct draft {
    const char *key;
    const char *old;
    size_t old_len;
    uint64_t revision; /* The key's revision when it was read; 0: the key is new */
    uint64_t flags;
    char folder[PATH_MAX], path[PATH_MAX + NAME_BYTES_MAX + 8],
        old_path[PATH_MAX + NAME_BYTES_MAX + 16];
    bool has_unsaved_edits; /* The file may hold unsaved edits, so it must not be removed */
};

static int old_save(const struct draft *draft, const char *path)
{
    const int fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (fd < 0 || file_close(fd, file_write(fd, draft->old, draft->old_len, 0)) != 0) {
        return cli_report_errno(path);
    }
    return CLI_OK;
}

/* Creates a temporary folder with two copies of the value: one to edit, and one for the diff. The
 * name of the file to edit ends like the key, so that the editor recognises the syntax. Returns an
 * exit code. */
static int draft_open(struct draft *draft)
{
    const size_t key_len = strlen(draft->key);
    char name[NAME_BYTES_MAX + 1];

    snprintf(name, sizeof(name), "%s",
             draft->key + (key_len > NAME_BYTES_MAX ? key_len - NAME_BYTES_MAX : 0));
    for (char *at = name; *at != '\0'; at++) {
        if (!isalnum((unsigned char)*at) && (*at != '.' || at == name)) {
            *at = '_';
        }
    }
    snprintf(draft->folder, sizeof(draft->folder), "%s/tierkv-edit-XXXXXX",
             cli_variable("TMPDIR", "/tmp"));
    if (mkdtemp(draft->folder) == NULL) {
        return cli_report_errno(draft->folder);
    }
    snprintf(draft->path, sizeof(draft->path), "%s/%s", draft->folder, name);
    snprintf(draft->old_path, sizeof(draft->old_path), "%s.old", draft->path);
    if (setenv(FILE_VARIABLE, draft->path, 1) != 0) {
        return cli_no_memory();
    }
    const int code = old_save(draft, draft->old_path);
    if (code != CLI_OK) {
        return code;
    }
    return old_save(draft, draft->path);
}

static void draft_close(const struct draft *draft)
{
    if (draft->has_unsaved_edits) {
        fprintf(stderr,
                "tierkv: the value that you began with is in %s\ntierkv: your text is kept in %s\n",
                draft->old_path, draft->path);
    } else if (draft->path[0] != '\0') {
        (void)file_unlink(AT_FDCWD, draft->old_path);
        (void)file_unlink(AT_FDCWD, draft->path);
        /* Removing the folder fails, as intended, if the editor has left a recovery file in it. */
        (void)file_folder_remove(draft->folder);
    }
}

/* Starts a command with `output` as its standard output. Returns its process ID, or -1. */
static pid_t command_start(const char *name, const char *command, int output)
{
    const pid_t pid = fork();
    if (pid == 0) {
        dup2(output, STDOUT_FILENO);
        /* An editor and its plug-ins may outlive this command, and need no credentials. */
        unsetenv("TIERKV_TOKEN");
        unsetenv("TIERKV_PASSWORD");
        descriptors_seal();
        if (plain_command_is_required()) {
            plain_command_execute(name, command);
        }
        execl("/bin/sh", "sh", "-c", command, (char *)NULL);
        _exit(cli_report_errno("/bin/sh"));
    }
    return pid;
}

/* Waits for a command, and returns whether it has succeeded. Meanwhile the keyboard's signals are
 * meant for the command alone. */
static bool command_await(pid_t pid)
{
    const sighandler_t on_interrupt = signal(SIGINT, SIG_IGN), on_quit = signal(SIGQUIT, SIG_IGN);
    int status = -1;
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    signal(SIGINT, on_interrupt);
    signal(SIGQUIT, on_quit);
    return status == 0;
}

/* Runs the editor, and returns whether it has succeeded. */
static bool editor_run(void)
{
    if (!plain_command_is_required()) {
        return command_await(command_start("the editor", EDITOR_COMMAND, STDOUT_FILENO));
    }
    const char *editor = cli_variable("VISUAL", cli_variable("EDITOR", "vi"));
    char *command;
    if (asprintf(&command, "%s \"$" FILE_VARIABLE "\"", editor) < 0) {
        return false;
    }
    const bool has_succeeded = command_await(command_start("the editor", command, STDOUT_FILENO));
    free(command);
    return has_succeeded;
}

/* Runs diff on the old and the edited file. Its output is copied through a pipe to `out`, so that
 * control characters are escaped on a terminal (see output_filter.h). */
static void diff_show(FILE *out)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return;
    }
    const pid_t pid = command_start("the comparison", DIFF_COMMAND, ends[1]);
    close(ends[1]);
    char bytes[BUFSIZ];
    for (ssize_t n; (n = read(ends[0], bytes, sizeof(bytes))) > 0;) {
        fwrite(bytes, 1, (size_t)n, out);
    }
    close(ends[0]);
    (void)command_await(pid);
    (void)fflush(out);
}

/* Returns the length of the edited text, without the final newline if the text is one line and the
 * old value had no newline. Editors add that newline, but a value such as a password must not get
 * it. */
static size_t length_without_added_newline(const struct draft *draft, const char *text, size_t n)
{
    if (n == 0 || memchr(text, '\n', n) != text + n - 1 ||
        memchr(draft->old, '\n', draft->old_len) != NULL) {
        return n;
    }
    return n - (n > 1 && text[n - 2] == '\r' ? 2 : 1);
}

/* Shows the diff and stores the edited text, if the key still has its old revision. Refuses an edit
 * that turns a JSON document into invalid JSON. Returns an exit code. */
static int draft_write(struct cli *cli, const struct draft *draft, const char *text, size_t n)
{
    struct settings_format_error error;
    bool is_nested = false;

    if (overlay_format_is_json(draft->old, draft->old_len, &is_nested, &error) && is_nested &&
        !overlay_format_is_json(text, n, &is_nested, &error)) {
        return cli_fail(
            CLI_FAILED,
            "after your edit, %s\ntierkv: nothing was written; tierkv put writes any text",
            error.message);
    }
    if (truncate(draft->path, (off_t)n) != 0) { /* Drop a newline that the editor added */
        return cli_report_errno(draft->path);
    }
    diff_show(cli->json ? stderr : stdout);
    /* Drop a byte-order mark that the editor has added, because the user cannot see it in the diff.
     * If the old value had one too, drop it only if a validation rule of the cluster would refuse
     * it. */
    const bool had_mark = utf8_mark_bytes(draft->old, draft->old_len) > 0;
    size_t added;
    if (had_mark) {
        added = rulebook_mark_drop(cli, draft->key, strlen(draft->key), text, n);
    } else {
        added = utf8_mark_bytes(text, strnlen(text, 3));
    }
    char note[64] = "", query[80];
    const struct cli_key_write write = {.key = draft->key,
                                        .query = query,
                                        .body = text + added,
                                        .body_len = n - added,
                                        .is_conditional = true,
                                        .revision = draft->revision};
    /* Send the key's flags explicitly. They may record the type of the value, and the server
     * validates the value only with the flags that are in the request. */
    if (draft->flags != 0) {
        snprintf(note, sizeof(note), "?flags=%" PRIu64, draft->flags);
    }
    /* The flags may record the type of the old value. Adjust them if the new value is empty, or if
     * only one of the two values is a list. */
    const bool is_alike = n > added && (*draft->old == '[') == (text[added] == '[');
    if (!is_alike) {
        const int code = cli_key_shape_keep(cli, &write, note, sizeof(note));
        if (code != CLI_OK) {
            return code;
        }
    }
    snprintf(query, sizeof(query), "%s%ckeep", note, *note == '\0' ? '?' : '&');
    return cli_key_write(cli, &write);
}

static int draft_edit(struct cli *cli, struct draft *draft)
{
    const bool has_failed = !editor_run();
    char *text;
    size_t n;

    int code = input_file_read(draft->path, INPUT_FILE_VALUE, &text, &n);
    if (code != CLI_OK) {
        draft->has_unsaved_edits = access(draft->path, F_OK) == 0;
        return code;
    }
    n = length_without_added_newline(draft, text, n);
    const bool differs = n != draft->old_len || memcmp(text, draft->old, n) != 0;
    if (has_failed) {
        code = cli_fail(CLI_FAILED,
                        "the editor ($VISUAL, $EDITOR or vi) has failed; nothing was written");
    } else if (differs) {
        code = draft_write(cli, draft, text, n);
    } else {
        fputs("tierkv: no change; nothing was written\n", stderr);
    }
    draft->has_unsaved_edits = differs && code != CLI_OK;
    free(text);
    return code;
}

int cli_run_edit(struct cli *cli, char **arguments, int)
{
    struct draft draft = {.key = arguments[0], .old = ""};
    struct tierkv_row *row = NULL;

    const int status =
        tierkv_get_row(cli->client, draft.key, strlen(draft.key), TIERKV_LEVEL_DEFAULT, 0, &row);
    if (status != 0 && status != TIERKV_NOT_FOUND) {
        return cli_report(cli, status);
    }
    if (row != NULL) {
        draft.old = row->value;
        draft.old_len = row->value_len;
        draft.revision = row->revision;
        draft.flags = row->flags;
    }
    int code = draft_open(&draft);
    if (code == CLI_OK) {
        code = draft_edit(cli, &draft);
    }
    draft_close(&draft);
    tierkv_row_free(row);
    return code;
}
