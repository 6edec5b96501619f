/* Parses a file of saved JSON results, and explains on stderr why a file is unusable. */
#include "tierbench/base/saved_results.h"

#include "tierbench/base/text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct input {
    FILE *file;
    size_t bytes, bytes_max;
    bool wide; /* The file is UTF-16, as written by a redirection in Windows PowerShell */
    int error;
};

int saved_results_refuse(const char *path, const char *why)
{
    char text[1024];

    text_format(text, sizeof(text), "%.600s: %s", path, why);
    text_make_printable(text);
    fprintf(stderr, "tierbench: %s\n", text);
    return -1;
}

static size_t read_some(void *buffer, size_t room, void *context)
{
    struct input *input = context;
    size_t n = fread(buffer, 1, room, input->file);

    if (input->bytes == 0 && n >= 3) {
        input->wide = memcmp(buffer, "\xff\xfe", 2) == 0 || memcmp(buffer, "\xfe\xff", 2) == 0;
        if (memcmp(buffer, "\xef\xbb\xbf", 3) == 0) {
            memset(buffer, ' ', 3);
        }
    }
    input->bytes += n;
    if (ferror(input->file) || input->bytes > input->bytes_max) {
        input->error = ferror(input->file) ? errno : EFBIG;
        return (size_t)-1;
    }
    return n;
}

static void tell_fault(const char *path, const struct input *input, const json_error_t *error)
{
    char why[400];

    if (input->error != 0) {
        saved_results_refuse(path, strerror(input->error));
    } else if (input->bytes == 0) {
        saved_results_refuse(path, "the file is empty; " SAVED_RESULTS_HINT);
    } else if (input->wide) {
        saved_results_refuse(path, "the file is UTF-16; convert it with iconv -f UTF-16 -t UTF-8");
    } else {
        text_format(why, sizeof(why), "no complete JSON (line %d: %s); " SAVED_RESULTS_HINT,
                    error->line, error->text);
        saved_results_refuse(path, why);
    }
}

json_t *saved_results_read(const char *path, size_t bytes_max)
{
    struct input input = {.file = stdin, .bytes_max = bytes_max};
    json_error_t error;

    if (strcmp(path, "-") != 0) {
        input.file = fopen(path, "re");
    }
    if (input.file == NULL) {
        saved_results_refuse(path, strerror(errno));
        return NULL;
    }
    json_t *results = json_load_callback(read_some, &input, 0, &error);
    if (input.file != stdin) {
        fclose(input.file);
    }
    if (results == NULL || input.error != 0) {
        json_decref(results);
        tell_fault(path, &input, &error);
        return NULL;
    }
    return results;
}
