/* tierkv render: writes the keys into one file (the "target"), in a standard format or through a
 * template. The "candidate" is the new file before it replaces the target. For --check it is
 * normally written to a "mirror": a temporary copy of the target's folders, made of symbolic links,
 * where the application does not see it. */
#include "base/file.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/delivery/mirror.h"
#include "client/cli/delivery/template.h"
#include "client/cli/delivery/variables.h"
#include "client/cli/formats/dotted.h"
#include "client/cli/formats/formats.h"
#include "client/cli/formats/layers.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct render {
    struct output output;
    const struct format *format; /* The output format, or NULL if a template is used */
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
    bool has_advised_dots;
};

/* Merges the keys of all prefixes into the empty `settings`; later prefixes win. The caller frees
 * `settings` even after a failure. */
static int layers_join(const struct render *render, const struct snapshot *snapshot,
                       struct settings *settings)
{
    const struct cli *cli = render->output.cli;
    if (render->format == format_named("env")) {
        return variables_make(cli, snapshot, settings);
    }
    const bool is_dotted = cli_item(cli, "dotted") != NULL;
    struct format_error error;
    if (!layers_merge(snapshot->layers, PREFIXES_MAX, render->format, is_dotted, settings,
                      &error)) {
        fprintf(stderr, "tierkv: %s: %s\n", cli->to, error.message);
        return CLI_NO;
    }
    if (layers_have_respelling(snapshot->layers, PREFIXES_MAX, render->format, &error)) {
        fprintf(stderr, "tierkv: warning: %s: %s\n", cli->to, error.message);
    }
    return CLI_OK;
}

static int text_write(struct render *render, const struct settings *settings, char **ret_text,
                      size_t *ret_n)
{
    const struct cli *cli = render->output.cli;
    struct format_error error;
    if (render->template != NULL) {
        return template_fill(delivery_options.template, render->template, settings, ret_text,
                             ret_n);
    }
    if (!format_write(render->format, settings, ret_text, ret_n, &error)) {
        fprintf(stderr, "tierkv: %s: %s\n", cli->to, error.message);
        return CLI_NO;
    }
    if (!format_keeps_all(render->format, settings, &error)) {
        fprintf(stderr, "tierkv: warning: %s: %s\n", cli->to, error.message);
    }
    if (!render->has_advised_dots && render->format == format_named("properties") &&
        cli_item(cli, "dotted") == NULL && dotted_is_advised(settings, &error)) {
        fprintf(stderr, "tierkv: warning: %s: %s\n", cli->to, error.message);
        render->has_advised_dots = true;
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
    const struct output *output = &render->output;
    return disk_create(path, text, n, output->mode) &&
           (!S_ISREG(render->old.st_mode) ||
            (disk_access_keep(path, output->path, &render->old, delivery_options.mode == NULL) &&
             file_path_sync(path) == 0));
}

/* Chooses a path for the candidate, and writes the text there. */
static bool candidate_write(struct render *render, const char *text, size_t n)
{
    struct output *output = &render->output;
    const bool has_check = delivery_options.check_command != NULL;
    if (has_check && cli_item(output->cli, "candidate-beside") == NULL) {
        render->is_mirrored = mirror_make(output->path, output->candidate) &&
                              successor_write(render, output->candidate, text, n) &&
                              stat(output->candidate, &render->unchecked) == 0;
        if (render->is_mirrored) {
            return true;
        }
        fprintf(stderr,
                "tierkv: warning: the candidate lies beside %s, because $TMPDIR or /tmp cannot "
                "take it: %s\n",
                output->path, strerror(errno));
    }
    memcpy(output->candidate, has_check ? render->alike : render->draft, PATH_MAX);
    return successor_write(render, output->candidate, text, n);
}

/* Copies the candidate from its mirror to render->draft. Keeps any changes that --check has made to
 * its text, owner or mode. */
static int candidate_fetch(const struct render *render)
{
    const char *candidate = render->output.candidate;
    struct stat checked;
    if (stat(candidate, &checked) != 0) {
        return cli_report_errno(candidate);
    }
    char *text = NULL;
    size_t n = 0;
    int code = cli_file_read(candidate, SIZE_MAX, &text, &n);
    if (code != CLI_OK) {
        return code;
    }
    bool is_written = successor_write(render, render->draft, text, n);
    if (is_written && (checked.st_mode != render->unchecked.st_mode ||
                       checked.st_uid != render->unchecked.st_uid ||
                       checked.st_gid != render->unchecked.st_gid)) {
        is_written = disk_access_keep(render->draft, candidate, &checked, true);
    }
    if (!is_written) {
        code = cli_report_errno(render->draft);
    }
    free(text);
    return code;
}

static bool render_is_same(struct output *output, const struct snapshot *a,
                           const struct snapshot *b)
{
    struct render *render = (struct render *)output;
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

static int render_prepare(struct output *output, const struct snapshot *snapshot, bool *ret_differs)
{
    struct render *render = (struct render *)output;
    struct stat status;
    if (lstat(output->path, &status) == 0 && S_ISREG(status.st_mode)) {
        render->old = status;
    }
    /* Remove any candidate that a killed process has left, or the application might read it on
     * reload. */
    file_unlink(AT_FDCWD, render->alike);
    delivery_mode_warn(output, render->old.st_mode);
    char *text = NULL;
    size_t n = 0;
    int code = text_make(render, snapshot, &text, &n);
    *ret_differs =
        code == CLI_OK && !disk_file_is(AT_FDCWD, output->path, text, n,
                                        delivery_options.mode != NULL ? output->mode : 0);
    if (*ret_differs && !candidate_write(render, text, n)) {
        code = cli_report_errno(output->candidate);
    }
    free(text);
    return code;
}

/* Rereads the template after SIGHUP. Skips standard input and pipes, which can be read only once.
 */
static void render_renew(struct output *output)
{
    struct render *render = (struct render *)output;
    const char *path = delivery_options.template;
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

static int render_commit(struct output *output)
{
    const struct render *render = (struct render *)output;
    if (render->is_mirrored && candidate_fetch(render) != CLI_OK) {
        return CLI_FAILED;
    }
    if (file_publish(render->is_mirrored ? render->draft : output->candidate, output->path) != 0) {
        return cli_report_errno(output->path);
    }
    return CLI_OK;
}

static void render_clean(struct output *output)
{
    const struct render *render = (struct render *)output;
    file_unlink(AT_FDCWD, render->draft);
    file_unlink(AT_FDCWD, render->alike);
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
                                       .clean = render_clean,
                                       .renew = render_renew,
                                       .cli = cli,
                                       .command = "render",
                                       .path = cli->to,
                                       .has_state = lstat(cli->to, &status) == 0},
                            .format = cli->format != NULL ? format_named(cli->format)
                                      : delivery_options.template == NULL ? format_of_path(cli->to)
                                                                          : NULL};
    if (delivery_options.template != NULL ? cli->format != NULL : render.format == NULL) {
        return cli_usage_error("render needs either --template FILE or --format ", FORMAT_NAMES);
    }
    if (cli_item(cli, "dotted") != NULL && render.format != format_named("properties")) {
        return cli_usage_error("--dotted needs the format properties", "");
    }
    if (render.output.has_state && !S_ISREG(status.st_mode)) {
        return cli_usage_error("--to replaces a regular file, not a link, folder or device: ",
                               cli->to);
    }
    struct stat template;
    if (render.output.has_state && delivery_options.template != NULL &&
        stat(delivery_options.template, &template) == 0 && template.st_dev == status.st_dev &&
        template.st_ino == status.st_ino) {
        return cli_usage_error("--to would overwrite the template ", delivery_options.template);
    }
    if (!disk_name_beside(cli->to, "new", render.draft) ||
        !disk_name_alike(cli->to, "new", render.alike)) {
        return cli_report_errno(cli->to);
    }
    if (delivery_options.template != NULL &&
        (render.template = template_read(delivery_options.template)) == NULL) {
        return CLI_FAILED;
    }
    const int code = delivery_run(&render.output, arguments, (size_t)n);
    free(render.template);
    return code;
}
