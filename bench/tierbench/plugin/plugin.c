/* See plugin.h. Finds out what is wrong with a file before the dynamic linker does, whose words
 * mislead: it calls a library for another processor "No such file". Main thread. */
#include "tierbench/plugin/plugin.h"

#include "tierbench/plugin/guard.h"
#include "tierbench/plugin/watch.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_BYTES_MAX  31
#define LETTERS_DIGITS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define BUILD_ADVICE    "build one with: cc -shared -fPIC -o mine.so mine.c"
#define EXPORTED_SYMBOL "tiers_policy_exported"

struct library {
    void *handle;
    char path[PATH_MAX];            /* As the user wrote it, without control characters */
    const struct policy_type *type; /* With its guard */
};

/* The one after the last is the library that is being loaded. */
static struct library libraries[GUARDS_MAX + 1];
static size_t n_libraries;

bool plugin_is_path(const char *word)
{
    return strpbrk(word, "./") != NULL;
}

static void mask_controls(char *text)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text < ' ' || *text == '\x7f') {
            *text = '?';
        }
    }
}

/* Prints one line about the library. */
__attribute__((format(printf, 2, 3))) static void refuse(const struct library *library,
                                                         const char *format, ...)
{
    char reason[PATH_MAX + 256];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    mask_controls(reason);
    fprintf(stderr, "tierbench: %s: %s\n", library->path, reason);
}

/* ---- The file ---- */

static const char *header_problem(const ElfW(Ehdr) * header)
{
    Dl_info program;

    if (memcmp(header->e_ident, ELFMAG, SELFMAG) != 0) {
        return "not a shared library; " BUILD_ADVICE;
    }
    if (dladdr(libraries, &program) != 0) {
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
        refuse(library, "%s", problem);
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
        refuse(library, "cannot be loaded: %s", repeats_path ? reason + n + 2 : reason);
    }
    return handle;
}

/* ---- Its policy ---- */

static bool name_is_fit(const struct library *library, const char *name)
{
    if (name == NULL || name[0] == '\0') {
        refuse(library, "the policy has no name; set .name");
        return false;
    }
    if (strnlen(name, NAME_BYTES_MAX + 1) > NAME_BYTES_MAX) {
        refuse(library, "policy %.*s...: the name is longer than %d bytes", NAME_BYTES_MAX, name,
               NAME_BYTES_MAX);
        return false;
    }
    if (strspn(name, LETTERS_DIGITS) == 0 || name[strspn(name, LETTERS_DIGITS "-_+")] != '\0') {
        refuse(library,
               "policy %s: a name begins with a letter or digit, and has only these and - _ +",
               name);
        return false;
    }
    return true;
}

static bool name_is_free(const struct library *library, const char *name)
{
    for (size_t i = 0; i < n_libraries; i++) {
        if (strcmp(libraries[i].type->name, name) == 0) {
            refuse(library, "policy %s: the name is taken by %s; change .name", name,
                   libraries[i].path);
            return false;
        }
    }
    if (policy_find(name) != NULL || strcmp(name, "all") == 0 || strcmp(name, "auto") == 0 ||
        strcmp(name, "ensemble") == 0) {
        refuse(library, "policy %s: the name is taken by tierbench; change .name", name);
        return false;
    }
    return true;
}

/* The first required function that is NULL, or NULL. */
static const char *function_missing(const struct policy_type *type)
{
    return type->create == NULL    ? "create"
           : type->destroy == NULL ? "destroy"
           : type->insert == NULL  ? "insert"
           : type->hit == NULL     ? "hit"
           : type->remove == NULL  ? "remove"
           : type->victim == NULL  ? "victim"
                                   : NULL;
}

/* The policy that the library exports, or NULL after a message. */
static const struct policy_type *policy_of(const struct library *library)
{
    const struct tiers_policy_export *exported = dlsym(library->handle, EXPORTED_SYMBOL);

    if (exported != NULL && exported->interface_version != TIERS_POLICY_INTERFACE_VERSION) {
        refuse(library,
               "built for version %u of the policy interface, but this tierbench has version %d; "
               "build it again with the tiers/policy.h of this release",
               exported->interface_version, TIERS_POLICY_INTERFACE_VERSION);
        return NULL;
    }
    if (exported == NULL || exported->type == NULL) {
        refuse(library, "exports no policy; after `const struct policy_type mine = {...};` add the "
                        "line `TIERS_POLICY_EXPORT(mine);`");
        return NULL;
    }
    const struct policy_type *type = exported->type;
    if (!name_is_fit(library, type->name) || !name_is_free(library, type->name)) {
        return NULL;
    }
    const char *missing = function_missing(type);
    if (missing != NULL) {
        refuse(library, "policy %s: %s is NULL, but every policy must have this function",
               type->name, missing);
        return NULL;
    }
    return type;
}

/* Fills in a library that has only its path. Returns it, or the same library as loaded before, or
 * NULL after a message. */
static const struct library *library_load(struct library *library, const char *path)
{
    library->handle = file_open(library, path);
    if (library->handle == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n_libraries; i++) {
        if (libraries[i].handle == library->handle) {
            return &libraries[i];
        }
    }
    const struct policy_type *type = policy_of(library);
    if (type == NULL) {
        return NULL;
    }
    library->type = n_libraries < GUARDS_MAX ? guard_new(type, library->path) : NULL;
    if (!tiers_policy_register(library->type)) {
        refuse(library, "at most %d libraries can be loaded", GUARDS_MAX);
        return NULL;
    }
    n_libraries++;
    return library;
}

const struct policy_type *plugin_load(const char *path)
{
    static struct watch_site site = {.function = "loading the library"};
    struct library *library = &libraries[n_libraries];

    if (!watch_install()) {
        return NULL;
    }
    snprintf(library->path, sizeof(library->path), "%s", path);
    mask_controls(library->path);
    /* Its constructors run now, and its pointers may be wild. */
    site.subject = library->path;
    watch_enter(&site);
    const struct library *loaded = library_load(library, path);
    watch_leave();
    watch_thread_end();
    return loaded != NULL ? loaded->type : NULL;
}
