/* tierkv export with --format or --to: writes the keys of a prefix as one configuration file, or as
 * a directory with one file for each key. Neither can show that a key ends, so keys with a lease, a
 * lock or a TTL are left out: an import would make them permanent. */
#include "client/cli/files/export.h"

#include "base/file.h"
#include "client/cli/files/tree.h"
#include "client/cli/options.h"
#include "client/cli/overlays/layers.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/rows.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define FILE_MODE 0600

static int text_print(const struct overlay_format *format, const struct settings *settings)
{
    struct settings_format_error error;
    char *text = NULL;
    size_t n = 0;
    if (!overlay_format_export(format, settings, &text, &n, &error)) {
        return cli_fail(CLI_FAILED, "%s", error.message);
    }
    const int code = cli_print_bytes(text, n);
    free(text);
    return code;
}

static int properties_print(const struct overlay_format *format, const struct settings *settings)
{
    struct settings properties = {0};
    struct settings_format_error error;
    int code = CLI_FAILED;
    if (layers_merge_as(settings, 1, format, &properties, &error)) {
        code = text_print(format, &properties);
    } else {
        fprintf(stderr, "tierkv: %s\n", error.message);
    }
    settings_free(&properties);
    return code;
}

/* Whether a setting would be written as `name`, or below it. */
static bool is_needed(const char *name, const struct settings *settings)
{
    const size_t n = strlen(name);
    for (size_t i = 0; i < settings->n; i++) {
        const char *own = settings->list[i].name;
        if (strcspn(own, "/") == n && memcmp(own, name, n) == 0) {
            return true;
        }
    }
    return false;
}

/* Creates the directory if needed, and checks that it is empty. Dot files such as .git are allowed,
 * unless a setting needs their name. */
static int directory_prepare(const char *path, const struct settings *settings)
{
    if (file_folder_make(AT_FDCWD, path, tree_folder_mode(FILE_MODE)) != 0 && errno != EEXIST) {
        return cli_report_errno(path);
    }
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return cli_report_errno(path);
    }
    bool is_empty = true;
    for (const struct dirent *entry; is_empty && (entry = readdir(directory)) != NULL;) {
        is_empty = entry->d_name[0] == '.' && !is_needed(entry->d_name, settings);
    }
    closedir(directory);
    if (!is_empty) {
        return cli_file_fail(path, "is not empty; tierkv sync keeps a directory current");
    }
    return CLI_OK;
}

static int directory_write(const char *path, const struct settings *settings)
{
    int code = tree_check(settings);
    if (code != CLI_OK) {
        return code;
    }
    for (size_t i = 0; i < settings->n; i++) {
        const char *name = settings->list[i].name;
        if (tree_belongs_to_git(name)) {
            return cli_file_fail(path, "\"%s\" would be one of git's own files", name);
        }
    }
    code = directory_prepare(path, settings);
    if (code != CLI_OK) {
        return code;
    }
    return tree_write(path, settings, FILE_MODE);
}

/* Reads the keys below `folder` into `settings`, which the caller frees, and writes the output. */
static int folder_export(struct cli *cli, const char *folder, struct settings *settings)
{
    uint64_t revision = cli->revision;
    struct transients transients = {.leaves_all = true};
    const int status = rows_to_settings(cli, folder, true, &revision, &transients, settings);
    if (status != 0) {
        return cli_report(cli, status);
    }
    const struct overlay_format *format =
        cli->to == NULL ? overlay_format_named(cli->format) : NULL;
    if (transients.n_left_out > 0) {
        fprintf(stderr,
                "tierkv: left out %zu key%s that an import would make permanent. Without --format "
                "and --to, the export has them\n",
                transients.n_left_out, transients.n_left_out == 1 ? "" : "s");
    }
    if (settings->n == 0 && !cli->allow_empty) {
        return cli_fail(
            CLI_NO, "there is no permanent key below \"%s\". If that is right, add --allow-empty",
            folder);
    }
    if (cli->to != NULL) {
        return directory_write(cli->to, settings);
    }
    if (format == overlay_format_named("properties")) {
        return properties_print(format, settings);
    }
    return text_print(format, settings);
}

int export_files(struct cli *cli, const char *folder)
{
    if (cli->format != NULL && cli->to != NULL) {
        return cli_usage_error("--format prints one file and --to fills a directory: choose one",
                               "");
    }
    struct settings settings = {0};
    const int code = folder_export(cli, folder, &settings);
    settings_free(&settings);
    return code;
}
