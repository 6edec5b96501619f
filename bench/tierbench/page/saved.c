/* `tierbench report`: draws results that were saved with --format json. See page.h. */
#include "tierbench/page/page.h"

#include "tierbench/base/options.h"
#include "tierbench/base/output.h"
#include "tierbench/base/saved_results.h"

#include <stdio.h>

/* Size limit for a result file: four times the size of the largest real results. */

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

int page_main(int argc, char **argv)
{
    struct saved_options options;
    const char *path = NULL;
    int parsed = options_parse(&table, &options, argc, argv, &path);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (path == NULL || options.report[0] == '\0') {
        fprintf(stderr, "tierbench: %s is missing\n%s",
                path == NULL ? "the file with the results" : "--report", table.usage);
        return 2;
    }
    if (output_check_apart((const char *const[]){path, options.report}, 1, 2) != 0 ||
        page_check(options.report) != 0) {
        return 2;
    }
    json_t *results = saved_results_read(path);
    if (results == NULL) {
        return 1;
    }
    int error = page_write(results, options.report);
    json_decref(results);
    return error == 0 ? 0 : 1;
}
