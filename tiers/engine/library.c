/* Loads a policy from a shared library (tiers/library.h).
 *
 * The file is checked before the dynamic linker sees it. The linker would report a library for
 * another processor as "No such file", and would crash on a truncated file.
 */
#include "tiers/library.h"

#include "base/error_text.h"
#include "base/file.h"

#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_BYTES_MAX 31

static const char no_library[] =
    "not a shared library; build one with: cc -shared -fPIC -o mine.so mine.c";

/* Checks the file's ELF header. Returns why this program cannot load the file, or NULL. */
static const char *contents_problem(int fd)
{
    ElfW(Ehdr) header = {0};
    struct stat status;
    Dl_info program;

    if (fstat(fd, &status) != 0 || file_read(fd, &header, sizeof(header), 0) < 0) {
        return strerror(errno);
    }
    if (memcmp(header.e_ident, ELFMAG, SELFMAG) != 0) {
        return no_library;
    }
    /* Compare with this program's own ELF header, which dladdr finds from any address in the
     * program. */
    if (dladdr(no_library, &program) != 0) {
        const ElfW(Ehdr) *own = program.dli_fbase;
        if (header.e_ident[EI_CLASS] != own->e_ident[EI_CLASS] ||
            header.e_machine != own->e_machine) {
            return "built for another processor architecture; build it again on this machine";
        }
    }
    if (header.e_type != ET_DYN) {
        return no_library;
    }
    /* Detect a truncated file by its section table, which linkers put at the end. */
    if (header.e_shoff > (uint64_t)status.st_size) {
        return "the file is incomplete; copy or build it again";
    }
    return NULL;
}

/* Why the file cannot be a library for this program, or NULL. */
static const char *file_problem(const char *path)
{
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);

    if (fd < 0) {
        return strerror(errno);
    }
    const char *problem = contents_problem(fd);
    close(fd);
    return problem;
}

void *tiers_library_open(const char *path, char *error_text, size_t error_text_size)
{
    const char *problem = file_problem(path);

    if (problem != NULL) {
        error_text_print(error_text, error_text_size, "%s", problem);
        return NULL;
    }
    /* Without a slash, dlopen would search the folders of the system. */
    const struct file_path relative =
        file_path_of("%s%s", strchr(path, '/') == NULL ? "./" : "", path);
    void *handle = dlopen(relative.text, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        const char *reason = dlerror();
        size_t n = strlen(relative.text);
        bool repeats_path =
            strncmp(reason, relative.text, n) == 0 && strncmp(reason + n, ": ", 2) == 0;
        error_text_print(error_text, error_text_size, "cannot be loaded: %s",
                         repeats_path ? reason + n + 2 : reason);
    }
    return handle;
}

bool tiers_library_name_is_fit(const char *kind, const char *name, char *error_text,
                               size_t error_text_size)
{
    if (name == NULL || name[0] == '\0') {
        error_text_print(error_text, error_text_size, "the %s has no name; set .name", kind);
        return false;
    }
    if (strnlen(name, NAME_BYTES_MAX + 1) > NAME_BYTES_MAX) {
        error_text_print(error_text, error_text_size,
                         "%s %.*s...: the name is longer than %d bytes", kind, NAME_BYTES_MAX, name,
                         NAME_BYTES_MAX);
        return false;
    }
    if (strspn(name, TIERS_LIBRARY_NAME_LETTERS) == 0 ||
        name[strspn(name, TIERS_LIBRARY_NAME_LETTERS "-_+")] != '\0') {
        error_text_print(
            error_text, error_text_size,
            "%s %s: a name begins with a letter or digit, and has only these and - _ +", kind,
            name);
        return false;
    }
    return true;
}

const struct tiers_rule *tiers_library_rule(void *handle, char *error_text, size_t error_text_size)
{
    const struct tiers_rule_export *exported = dlsym(handle, TIERS_LIBRARY_RULE_SYMBOL);

    if (exported != NULL && exported->interface_version != TIERS_RULE_INTERFACE_VERSION) {
        error_text_print(error_text, error_text_size,
                         "built for version %u of the rule interface, but this program has version "
                         "%d; build it again with the tiers/placement.h of this release",
                         exported->interface_version, TIERS_RULE_INTERFACE_VERSION);
        return NULL;
    }
    if (exported == NULL && dlsym(handle, TIERS_LIBRARY_POLICY_SYMBOL) != NULL) {
        error_text_print(error_text, error_text_size,
                         "exports an eviction policy, not a placement rule; only tierbench loads "
                         "such a library");
        return NULL;
    }
    if (exported == NULL || exported->rule == NULL) {
        error_text_print(error_text, error_text_size,
                         "exports no rule; after `const struct tiers_rule mine = {...};` add the "
                         "line `TIERS_RULE_EXPORT(mine);`");
        return NULL;
    }
    const struct tiers_rule *rule = exported->rule;
    if (!tiers_library_name_is_fit("rule", rule->name, error_text, error_text_size)) {
        return NULL;
    }
    if (rule->rank == NULL) {
        error_text_print(error_text, error_text_size,
                         "rule %s: rank is NULL, but every rule must have this function",
                         rule->name);
        return NULL;
    }
    return rule;
}
