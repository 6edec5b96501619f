/* tierkv render: writes the keys into one file (the "target"), in a standard format or through a
 * template. The "candidate" is the new file before it replaces the target. For --check it is
 * normally written to a "mirror": a temporary copy of the target's folders, made of symbolic links,
 * where the application does not see it. */
#include "base/container.h"
#include "base/file.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/delivery/mirror.h"
#include "client/cli/delivery/template.h"
#include "client/cli/delivery/variables.h"
#include "client/cli/input_file.h"
#include "client/cli/options.h"
#include "client/cli/overlays/layers.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/overlays/warning.h"
#include "client/cli/rows.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BESIDE_ADVICE "tierkv: if --check cannot see $TMPDIR or /tmp, add --candidate-beside\n"

struct render {
    struct delivery_output output;
    const struct overlay_format *format; /* The output format, or NULL if a template is used */
    /* The template's text, or NULL. It is reread only after SIGHUP, so that a half-saved template
     * is never delivered. */
    char *template;
    struct stat old; /* The target's last known status; zeros if it was never seen */
    /* A temporary path beside the target, with a name that no application reads. */
    char draft[PATH_MAX];
    /* A temporary path beside the target, with the target's extension. Used for --check if there is
     * no mirror. */
    char alike[PATH_MAX];
    bool is_mirrored;      /* The candidate is in a mirror, not beside the target */
    struct stat unchecked; /* The mirrored candidate's status before --check ran */
    char *kept;            /* The text that render_keep() has read, or NULL */
    size_t kept_len;
};

/* Merges the keys of all prefixes into the empty `settings`; later prefixes win. The caller frees
 * `settings` even after a failure. */
static int layers_join(const struct render *render, const struct snapshot *snapshot,
                       struct settings *settings)
{
    const struct cli *cli = render->output.cli;
    if (render->format == overlay_format_named("env")) {
        return variables_make(cli, snapshot, settings);
    }
    struct settings_format_error error;
    if (!layers_merge_as(snapshot->layers, SNAPSHOT_PREFIXES_MAX, render->format, settings,
                         &error)) {
        return cli_fail(CLI_NO, "%s: %s", cli->to, error.message);
    }
    return CLI_OK;
}

static int text_write(struct render *render, const struct settings *settings, char **ret_text,
                      size_t *ret_n)
{
    const struct cli *cli = render->output.cli;
    struct settings_format_error error;
    if (render->template != NULL) {
        return template_fill(cli_delivery_options.template, render->template, settings, ret_text,
                             ret_n);
    }
    if (!overlay_format_export(render->format, settings, ret_text, ret_n, &error)) {
        return cli_fail(CLI_NO, "%s: %s", cli->to, error.message);
    }
    return CLI_OK;
}

static int text_make(struct render *render, const struct snapshot *snapshot, char **ret_text,
                     size_t *ret_n)
{
    struct settings settings = {0};
    int code = layers_join(render, snapshot, &settings);
    if (code == CLI_OK) {
        code = text_write(render, &settings, ret_text, ret_n);
    }
    settings_free(&settings);
    return code;
}

/* Writes the new file at `path`. It gets the target's owner, group and (without --mode) mode,
 * because the service that reads the file may depend on them. */
static bool successor_write(const struct render *render, const char *path, const char *text,
                            size_t n)
{
    const struct delivery_output *output = &render->output;
    return disk_create(path, text, n, output->mode) &&
           (!S_ISREG(render->old.st_mode) || (disk_access_keep(path, output->path, &render->old,
                                                               cli_delivery_options.mode == NULL) &&
                                              file_path_sync(path) == 0));
}

/* Chooses a path for the candidate, and writes the text there. */
static bool candidate_write(struct render *render, const char *text, size_t n)
{
    struct delivery_output *output = &render->output;
    const bool has_check = cli_delivery_options.check_command != NULL;
    if (has_check && cli_item(output->cli, "candidate-beside") == NULL) {
        render->is_mirrored = mirror_make(output->path, output->candidate) &&
                              successor_write(render, output->candidate, text, n) &&
                              stat(output->candidate, &render->unchecked) == 0;
        output->check_advice = render->is_mirrored ? BESIDE_ADVICE : NULL;
        if (render->is_mirrored) {
            return true;
        }
        warning_print_once("the candidate lies beside %s, because $TMPDIR or /tmp cannot take it: "
                           "%s. If that is intended, add --candidate-beside",
                           output->path, strerror(errno));
    }
    memcpy(output->candidate, has_check ? render->alike : render->draft, PATH_MAX);
    return successor_write(render, output->candidate, text, n);
}

/* Copies the candidate from its mirror to `path`. Keeps any changes that --check has made to
 * its text, owner or mode. */
static int candidate_fetch(const struct render *render, const char *path)
{
    const char *candidate = render->output.candidate;
    struct stat checked;
    if (stat(candidate, &checked) != 0) {
        return cli_report_errno(candidate);
    }
    char *text = NULL;
    size_t n = 0;
    int code = input_file_read(candidate, INPUT_FILE_RENDERED, &text, &n);
    if (code != CLI_OK) {
        return code;
    }
    bool is_written = successor_write(render, path, text, n);
    if (is_written && (checked.st_mode != render->unchecked.st_mode ||
                       checked.st_uid != render->unchecked.st_uid ||
                       checked.st_gid != render->unchecked.st_gid)) {
        is_written = disk_access_keep(path, candidate, &checked, true);
    }
    if (!is_written) {
        code = cli_report_errno(path);
    }
    free(text);
    return code;
}

static bool render_is_same(struct delivery_output *output, const struct snapshot *a,
                           const struct snapshot *b)
{
    struct render *render = container_of(output, struct render, output);
    char *first = NULL, *second = NULL;
    size_t first_len = 0, second_len = 0;
    const bool is_same = text_make(render, a, &first, &first_len) == CLI_OK &&
                         text_make(render, b, &second, &second_len) == CLI_OK &&
                         first_len == second_len &&
                         (first_len == 0 || memcmp(first, second, first_len) == 0);
    free(first);
    free(second);
    return is_same;
}

/* Copies the snapshot to `altered`, with another value for each secret key. Sets *ret_secret and
 * *ret_layer to the last such key, if there is one. Returns false if out of memory. */
static bool secrets_alter(const struct snapshot_prefixes *prefixes, const struct snapshot *snapshot,
                          struct snapshot *altered, const struct setting **ret_secret,
                          size_t *ret_layer)
{
    for (size_t i = 0; i < prefixes->n; i++) {
        for (size_t k = 0; k < snapshot->layers[i].n; k++) {
            const struct setting *setting = &snapshot->layers[i].list[k];
            struct setting *copy = settings_copy(&altered->layers[i], setting);
            if (copy == NULL) {
                return false;
            }
            if (copy->value_len > 0 && snapshot_is_secret(snapshot, prefixes->texts[i], setting)) {
                *copy->value = *copy->value == '0' ? '1' : '0';
                *ret_secret = setting;
                *ret_layer = i;
            }
        }
        settings_sort(&altered->layers[i]);
    }
    return true;
}

/* Refuses a text that depends on a secret key, if the file would keep a mode that lets everybody
 * read it. A template need not use every key. */
static int secrecy_check(struct render *render, const struct snapshot *snapshot)
{
    struct delivery_output *output = &render->output;
    if (cli_delivery_options.mode != NULL || (render->old.st_mode & S_IROTH) == 0) {
        return CLI_OK;
    }
    struct snapshot altered = {0};
    const struct setting *secret = NULL;
    size_t layer = 0;
    int code = CLI_OK;
    if (!secrets_alter(output->prefixes, snapshot, &altered, &secret, &layer)) {
        code = cli_no_memory();
    } else if (secret != NULL && !render_is_same(output, snapshot, &altered)) {
        code = delivery_secret_refuse(output, output->prefixes->texts[layer], secret,
                                      render->old.st_mode);
    }
    snapshot_free(&altered);
    return code;
}

static int render_prepare(struct delivery_output *output, const struct snapshot *snapshot,
                          bool *ret_differs)
{
    struct render *render = container_of(output, struct render, output);
    struct stat status;
    if (lstat(output->path, &status) == 0 && S_ISREG(status.st_mode)) {
        render->old = status;
    }
    /* Remove any candidate that a killed process has left, or the application might read it on
     * reload. */
    (void)file_unlink(AT_FDCWD, render->alike);
    char *text = NULL;
    size_t n = 0;
    int code = text_make(render, snapshot, &text, &n);
    if (code == CLI_OK) {
        code = secrecy_check(render, snapshot);
    }
    *ret_differs =
        code == CLI_OK && !disk_file_is(AT_FDCWD, output->path, text, n,
                                        cli_delivery_options.mode != NULL ? output->mode : 0);
    output->sum = *ret_differs ? disk_hash(0, text, n) : 0;
    if (*ret_differs && !candidate_write(render, text, n)) {
        code = cli_report_errno(output->candidate);
    }
    free(text);
    return code;
}

/* Rereads the template after SIGHUP. Skips standard input and pipes, which can be read only once.
 */
static void render_renew(struct delivery_output *output)
{
    struct render *render = container_of(output, struct render, output);
    const char *path = cli_delivery_options.template;
    struct stat status;
    if (path == NULL || strcmp(path, "-") == 0 ||
        (stat(path, &status) == 0 && !S_ISREG(status.st_mode))) {
        return;
    }
    char *fresh = template_read(path);
    if (fresh == NULL) {
        fputs("tierkv: warning: the old template stays in use\n", stderr);
        return;
    }
    free(render->template);
    render->template = fresh;
}

static int render_commit(struct delivery_output *output)
{
    const struct render *render = container_of(output, struct render, output);
    if (render->is_mirrored && candidate_fetch(render, render->draft) != CLI_OK) {
        return CLI_FAILED;
    }
    if (file_publish(render->is_mirrored ? render->draft : output->candidate, output->path) != 0) {
        return cli_report_errno(output->path);
    }
    return CLI_OK;
}

/* The text stays in memory, because an application may read every file beside the target. */
static void render_keep(struct delivery_output *output)
{
    struct render *render = container_of(output, struct render, output);
    free(render->kept);
    render->kept = NULL;
    if (access(output->path, F_OK) == 0) {
        (void)input_file_read(output->path, INPUT_FILE_RENDERED, &render->kept, &render->kept_len);
    }
}

static bool render_swap(struct delivery_output *output)
{
    struct render *render = container_of(output, struct render, output);
    if (render->kept == NULL ||
        disk_file_is(AT_FDCWD, output->path, render->kept, render->kept_len, 0)) {
        return false;
    }
    if (!successor_write(render, render->draft, render->kept, render->kept_len)) {
        cli_report_errno(output->path);
        return false;
    }
    render_keep(output);
    if (file_publish(render->draft, output->path) != 0) {
        cli_report_errno(output->path);
        return false;
    }
    return true;
}

static void render_clean(struct delivery_output *output)
{
    const struct render *render = container_of(output, struct render, output);
    (void)file_unlink(AT_FDCWD, render->draft);
    (void)file_unlink(AT_FDCWD, render->alike);
    mirrors_remove(output->path);
}

int cli_run_render(struct cli *cli, char **arguments, int n)
{
    if (cli->to == NULL || *cli->to == '\0') {
        return cli_usage_error("render needs --to FILE", "");
    }
    struct stat status;
    struct render render = {.output = {.prepare = render_prepare,
                                       .is_same = render_is_same,
                                       .commit = render_commit,
                                       .keep = render_keep,
                                       .swap = render_swap,
                                       .clean = render_clean,
                                       .renew = render_renew,
                                       .cli = cli,
                                       .command = "render",
                                       .path = cli->to,
                                       .has_state = lstat(cli->to, &status) == 0},
                            .format = cli->format != NULL ? overlay_format_named(cli->format)
                                      : cli_delivery_options.template == NULL
                                          ? overlay_format_of_path(cli->to)
                                          : NULL};
    if (cli_delivery_options.template != NULL ? cli->format != NULL : render.format == NULL) {
        return cli_usage_error("render needs either --template FILE or --format ",
                               OVERLAY_FORMAT_NAMES);
    }
    if ((cli_item(cli, "allow") != NULL || cli_item(cli, "keep-case") != NULL) &&
        render.format != overlay_format_named("env")) {
        return cli_usage_error("render takes --allow and --keep-case only with the format env", "");
    }
    if (render.output.has_state && !S_ISREG(status.st_mode)) {
        return cli_usage_error("--to replaces a regular file, not a link, folder or device: ",
                               cli->to);
    }
    struct stat template;
    if (render.output.has_state && cli_delivery_options.template != NULL &&
        stat(cli_delivery_options.template, &template) == 0 && template.st_dev == status.st_dev &&
        template.st_ino == status.st_ino) {
        return cli_usage_error("--to would overwrite the template ", cli_delivery_options.template);
    }
    if (!disk_name_beside(cli->to, "new", render.draft) ||
        !disk_name_alike(cli->to, "new", render.alike)) {
        return cli_report_errno(cli->to);
    }
    if (cli_delivery_options.template != NULL &&
        (render.template = template_read(cli_delivery_options.template)) == NULL) {
        return CLI_FAILED;
    }
    const int code = delivery_run(&render.output, arguments, (size_t)n);
    free(render.kept);
    free(render.template);
    return code;
}
