/* See library.h. Finds out what is wrong with a file before the dynamic linker does, whose words
 * mislead: it calls a library for another processor "No such file". */
#include "tierbench/plugin/library.h"

#include "tierbench/plugin/watch.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NAME_BYTES_MAX 31
#define BUILD_ADVICE   "build one with: cc -shared -fPIC -o mine.so mine.c"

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
    char reason[PATH_MAX + 256], line[2 * PATH_MAX + 512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    snprintf(line, sizeof(line), "%.*s: %s", PATH_MAX, word, reason);
    mask_controls(line);
    fprintf(stderr, "tierbench: %s\n", line);
}

static const char *header_problem(const ElfW(Ehdr) * header)
{
    Dl_info program;

    if (memcmp(header->e_ident, ELFMAG, SELFMAG) != 0) {
        return "not a shared library; " BUILD_ADVICE;
    }
    if (dladdr(&loading, &program) != 0) {
        const ElfW(Ehdr) *own = program.dli_fbase;
        if (header->e_ident[EI_CLASS] != own->e_ident[EI_CLASS] ||
            header->e_machine != own->e_machine) {
            return "built for another processor architecture; build it again on this machine";
        }
    }
    return header->e_type == ET_DYN ? NULL : "not a shared library; " BUILD_ADVICE;
}

/* Why the file cannot be a library for this program, or NULL. */
static const char *file_problem(const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (descriptor < 0) {
        return strerror(errno);
    }
    ElfW(Ehdr) header = {0};
    const char *problem = pread(descriptor, &header, sizeof(header), 0) < 0
                              ? strerror(errno)
                              : header_problem(&header);
    close(descriptor);
    return problem;
}

static void *file_open(const struct library *library, const char *path)
{
    const char *problem = file_problem(path);

    if (problem != NULL) {
        library_refuse(library->path, "%s", problem);
        return NULL;
    }
    /* Without a slash, dlopen would search the folders of the system. */
    char relative[PATH_MAX + 2];
    snprintf(relative, sizeof(relative), "%s%s", strchr(path, '/') == NULL ? "./" : "", path);
    void *handle = dlopen(relative, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        const char *reason = dlerror();
        size_t n = strlen(relative);
        bool repeats_path = strncmp(reason, relative, n) == 0 && strncmp(reason + n, ": ", 2) == 0;
        library_refuse(library->path, "cannot be loaded: %s",
                       repeats_path ? reason + n + 2 : reason);
    }
    return handle;
}

const void *library_load(struct library *library, const char *path,
                         const void *(*examine)(const struct library *library))
{
    if (!watch_install()) {
        return NULL;
    }
    snprintf(library->path, sizeof(library->path), "%s", path);
    mask_controls(library->path);
    /* Its constructors run now, and its pointers may be wild. */
    loading.subject = library->path;
    watch_enter(&loading);
    library->handle = file_open(library, path);
    const void *result = library->handle != NULL ? examine(library) : NULL;
    watch_leave();
    watch_thread_end();
    return result;
}

bool library_name_is_fit(const struct library *library, const char *kind, const char *name)
{
    if (name == NULL || name[0] == '\0') {
        library_refuse(library->path, "the %s has no name; set .name", kind);
        return false;
    }
    if (strnlen(name, NAME_BYTES_MAX + 1) > NAME_BYTES_MAX) {
        library_refuse(library->path, "%s %.*s...: the name is longer than %d bytes", kind,
                       NAME_BYTES_MAX, name, NAME_BYTES_MAX);
        return false;
    }
    if (strspn(name, LIBRARY_NAME_LETTERS) == 0 ||
        name[strspn(name, LIBRARY_NAME_LETTERS "-_+")] != '\0') {
        library_refuse(library->path,
                       "%s %s: a name begins with a letter or digit, and has only these and - _ +",
                       kind, name);
        return false;
    }
    return true;
}
