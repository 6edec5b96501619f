/* Writes the HTML report for the results of any command. The page is built in memory first, so that
 * a failure at that stage leaves an old file unchanged. It is static HTML with inline SVG; page.js
 * only adds sorting, copying and saving. */
#include "tierbench/page/page.h"

#include "tierbench/base/text.h"
#include "tierbench/page/about.h"
#include "tierbench/page/command/command.h"
#include "tierbench/page/member.h"
#include "tierbench/page/replace.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

/* The contents and hashes of page.css and page.js, embedded by cmake/embed.cmake. */
extern const char page_css[], page_css_sha256[], page_js[], page_js_sha256[];

struct command {
    const char *name;
    /* JSON member that identifies this command's results; release 0.1.0 did not save the command's
     * name. */
    const char *member;
    const char *title;
    /* JSON member that says what was measured; NULL for a comparison of two files. */
    const char *subject;
    void (*write)(struct page *page, const json_t *results);
    /* The command name saved in the results (JSON field about.command) must also equal `name`,
     * because `member` occurs in another command's results too. */
    bool named;
};

/* The order matters: command_of() takes the first entry that matches the results. */
static const struct command commands[] = {
    {"tiers", "rows", "Placement on memory, SSD and hard disk", "load", page_of_tiers, true},
    {"compare", "rows", "Two results compared", NULL, page_of_compare, false},
    {"simulate", "results", "Miss ratios of eviction policies", "trace", page_of_simulate, false},
    {"run", "policies", "Memory, SSD and disk under load", "load", page_of_run, false},
    {"replay", "statuses", "A cluster under load", "load", page_of_replay, false},
};

static int refuse(const char *path, const char *why)
{
    fprintf(stderr, "tierbench: cannot write the report %s: %s\n", path, why);
    return -1;
}

/* Whether the file holds data other than an HTML page. This protects a trace when the user forgets
 * the report's name, as in `--report trace.zst`. */
static bool is_other_data(const char *path, const struct stat *status)
{
    const char *dot = strrchr(path, '.');

    if (!S_ISREG(status->st_mode) || status->st_size == 0 ||
        (dot != NULL && (strcasecmp(dot, ".html") == 0 || strcasecmp(dot, ".htm") == 0))) {
        return false;
    }
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    int first = fgetc(file);
    (void)fclose(file); /* Nothing was written, so an error does not matter */
    return first != '<';
}

int page_check(const char *path)
{
    struct stat status;
    char folder[PATH_MAX];

    if (strcmp(path, "-") == 0) {
        return refuse(path, "give the name of a file, or /dev/stdout");
    }
    if (stat(path, &status) == 0) {
        if (S_ISDIR(status.st_mode)) {
            return refuse(path, strerror(EISDIR));
        }
        if (is_other_data(path, &status)) {
            return refuse(path, "this file is no HTML page; --report would overwrite it");
        }
        if (access(path, W_OK) != 0) {
            return refuse(path, strerror(errno));
        }
        return 0;
    }
    if (errno != ENOENT || path[0] == '\0' || path[strlen(path) - 1] == '/') {
        return refuse(path, strerror(errno));
    }
    snprintf(folder, sizeof(folder), "%s", path);
    if (access(dirname(folder), W_OK | X_OK) != 0) {
        return refuse(path, strerror(errno));
    }
    return 0;
}

static const struct command *command_of(const json_t *results)
{
    const json_t *about = json_object_get(results, "about");

    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        const json_t *member = json_object_get(results, commands[i].member);
        bool named = strcmp(member_text(about, "command"), commands[i].name) == 0;
        if ((json_is_array(member) || json_is_object(member)) && (named || !commands[i].named)) {
            return &commands[i];
        }
    }
    return NULL;
}

static void write_head(struct page *page, const struct command *command, const char *subject)
{
    fprintf(page->out,
            "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
            "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; "
            "style-src 'sha256-%s'; script-src 'sha256-%s'; img-src data:; base-uri 'none'; "
            "form-action 'none'\">\n"
            "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
            "<link rel=\"icon\" href=\"data:,\">\n<title>%s: ",
            page_css_sha256, page_js_sha256, command->title);
    html_text(page, subject);
    fprintf(page->out, "</title>\n<style>%s</style></head>\n", page_css);
}

static void write_document(struct page *page, const struct command *command, const json_t *results)
{
    char files[2 * PATH_MAX];

    text_format(files, sizeof(files), "A is %s, B is %s",
                member_text(json_object_get(results, "a"), "file"),
                member_text(json_object_get(results, "b"), "file"));
    const char *subject = command->subject != NULL ? member_text(results, command->subject) : files;
    size_t cases = json_array_size(json_object_get(results, "cases"));
    if (cases > 1) {
        text_format(files, sizeof(files), "%zu combinations of trace and sizes", cases);
        subject = files;
    }
    write_head(page, command, subject);
    fprintf(page->out, "<body><main><header><p class=\"origin\">tierbench %s</p><h1>%s</h1>\n",
            command->name, command->title);
    html_element(page, "p class=\"subject\"", subject);
    fputs("</header>\n", page->out);
    about_findings(page, results);
    command->write(page, results);
    about_method(page, results);
    fprintf(page->out, "</main><script>%s</script></body></html>\n", page_js);
}

int page_write(const json_t *results, const char *path)
{
    const struct command *command = command_of(results);
    char *text = NULL;
    size_t size = 0;

    if (command == NULL) {
        return refuse(path, "these are no results of tierbench");
    }
    struct page page = {.out = open_memstream(&text, &size)};
    if (page.out == NULL) {
        return refuse(path, strerror(errno));
    }
    write_document(&page, command, results);
    page.out_of_memory |= ferror(page.out) != 0;
    page.out_of_memory |= fclose(page.out) != 0;
    int error = ENOMEM;
    if (!page.out_of_memory) {
        error = replace_file(path, text, size);
    }
    free(text);
    if (error != 0) {
        return refuse(path, strerror(error));
    }
    return 0;
}
