/* `tierbench report`: draws results that were saved with --format json. See page.h. */
#include "tierbench/page/page.h"

#include "tierbench/base/options.h"
#include "tierbench/base/output.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* A longer file is refused. The longest results have a quarter of it. */
#define RESULTS_MIB_MAX 64

struct saved_options {
    const char *report;
};

static const struct option_entry entries[] = {
    {OPTION_text, "report", offsetof(struct saved_options, report), "", 0, 0,
     "The HTML file to write."},
};

static const struct option_table table = {
    .usage = "Usage: tierbench report RESULTS.json --report FILE.html\n"
             "\n"
             "Draws the results that a command has printed with --format json.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
};

struct input {
    FILE *file;
    size_t bytes;
    int error;
};

static size_t read_input(void *buffer, size_t size, void *data)
{
    struct input *input = data;
    size_t n = fread(buffer, 1, size, input->file);

    input->bytes += n;
    if (ferror(input->file)) {
        input->error = errno;
    } else if (input->bytes > (size_t)RESULTS_MIB_MAX << 20) {
        input->error = EFBIG;
    }
    return input->error == 0 ? n : (size_t)-1;
}

/* Returns NULL after a message on stderr. */
static json_t *load(const char *path)
{
    struct input input = {.file = fopen(path, "re")};
    json_error_t error;

    if (input.file == NULL) {
        fprintf(stderr, "tierbench: %s: %s\n", path, strerror(errno));
        return NULL;
    }
    json_t *results = json_load_callback(read_input, &input, 0, &error);
    fclose(input.file);
    if (input.error != 0) {
        fprintf(stderr, "tierbench: %s: %s\n", path, strerror(input.error));
        json_decref(results);
        return NULL;
    }
    if (results == NULL) {
        fprintf(stderr,
                "tierbench: %s: line %d is not JSON, or the file is cut. Save results with "
                "--format json.\n",
                path, error.line);
    }
    return results;
}

int page_main(int argc, char **argv)
{
    struct saved_options options;
    const char *path = NULL;
    int parsed = options_parse(&table, &options, argc, argv, &path);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (path == NULL || options.report[0] == '\0') {
        fputs(table.usage, stderr);
        return 2;
    }
    if (output_check_apart((const char *const[]){path, options.report}, 1, 2) != 0 ||
        page_check(options.report) != 0) {
        return 2;
    }
    json_t *results = load(path);
    int error = results != NULL ? page_write(results, options.report) : -1;
    json_decref(results);
    return error == 0 ? 0 : 1;
}
