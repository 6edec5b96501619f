/* Loads a user's shared library through tiers/library.h. Also detects crashes and hangs during
 * loading, and prints errors on stderr. */
#include "tierbench/plugin/library.h"

#include "tierbench/plugin/watch.h"

#include <stdarg.h>
#include <stdio.h>

#define REASON_BYTES (PATH_MAX + 256)

static struct watch_site loading = {.function = "loading the library"};

static void mask_controls(char *text)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text < ' ' || *text == '\x7f') {
            *text = '?';
        }
    }
}

void library_refuse(const char *word, const char *format, ...)
{
    char reason[REASON_BYTES], line[2 * PATH_MAX + 512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    snprintf(line, sizeof(line), "%.*s: %s", PATH_MAX, word, reason);
    mask_controls(line);
    fprintf(stderr, "tierbench: %s\n", line);
}

const void *library_load(struct library *library, const char *path,
                         const void *(*examine)(const struct library *library))
{
    if (!watch_install()) {
        return NULL;
    }
    snprintf(library->path, sizeof(library->path), "%s", path);
    mask_controls(library->path);
    /* Watch for crashes: loading runs the library's constructors, and its exported pointers may be
     * invalid. */
    loading.subject = library->path;
    watch_enter(&loading);
    char reason[REASON_BYTES];
    const void *result = NULL;
    library->handle = tiers_library_open(path, reason, sizeof(reason));
    if (library->handle != NULL) {
        result = examine(library);
    } else {
        library_refuse(library->path, "%s", reason);
    }
    watch_leave();
    watch_thread_end();
    return result;
}

bool library_name_is_fit(const struct library *library, const char *kind, const char *name)
{
    char reason[REASON_BYTES];

    if (!tiers_library_name_is_fit(kind, name, reason, sizeof(reason))) {
        library_refuse(library->path, "%s", reason);
        return false;
    }
    return true;
}
