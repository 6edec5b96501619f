/* Reads a directory tree as keys, and writes keys as a directory tree, with one file for each key.
 */
#include "client/cli/files/tree.h"

#include "base/file.h"
#include "base/text.h"
#include "client/cli/input_file.h"
#include "client/cli/output_filter.h"
#include "client/cli/rows.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAMED_MAX   100
#define ENTRIES_MAX 200000 /* The files and folders of a tree, whose names are held in memory */

/* ---- Reading a directory tree as keys ---- */

/* What tells that a file is still the one that was listed. */
struct stamp {
    uint64_t inode, bytes;
    struct timespec changed;
};

static struct stamp stamp_of(const struct stat *status)
{
    return (struct stamp){status->st_ino, (uint64_t)status->st_size, status->st_mtim};
}

static int file_add(const FTSENT *entry, const char *name, struct settings *files)
{
    const struct stamp stamp = stamp_of(entry->fts_statp);
    if (stamp.bytes > input_file_bytes_max(INPUT_FILE_VALUE)) {
        return input_file_refuse(entry->fts_path, INPUT_FILE_VALUE);
    }
    if (settings_add(files, name, strlen(name), &stamp, sizeof(stamp)) == NULL) {
        return cli_no_memory();
    }
    return CLI_OK;
}

int tree_file_read(const char *root, const char *name, const void *stamp, char **ret_bytes,
                   size_t *ret_n)
{
    char *path = NULL, *bytes = NULL;
    size_t n = 0;
    struct stat status;
    if (asprintf(&path, "%s%s%s", root, root[strlen(root) - 1] == '/' ? "" : "/", name) < 0) {
        return cli_no_memory();
    }
    int code = input_file_read(path, INPUT_FILE_VALUE, &bytes, &n);
    if (code != CLI_OK) {
        goto done;
    }
    if (stat(path, &status) != 0) {
        code = cli_report_errno(path);
        goto done;
    }
    const struct stamp now = stamp_of(&status);
    if (memcmp(&now, stamp, sizeof(now)) != 0) {
        code = cli_file_fail(path, "has changed while it was read");
        goto done;
    }
    *ret_bytes = bytes;
    *ret_n = n;
    bytes = NULL;
done:
    free(bytes);
    free(path);
    return code;
}

/* Adds a folder's entries to *n_entries, and fails if the tree at `root` has too many. This precedes
 * the walk, because fts_read() holds all entries of a folder in memory. */
static int entries_count(const char *root, const char *folder, size_t *n_entries)
{
    DIR *entries = opendir(folder);
    if (entries == NULL) {
        return cli_report_errno(folder);
    }
    for (const struct dirent *one; *n_entries <= ENTRIES_MAX && (one = readdir(entries)) != NULL;) {
        *n_entries += strcmp(one->d_name, ".") != 0 && strcmp(one->d_name, "..") != 0;
    }
    closedir(entries);
    if (*n_entries > ENTRIES_MAX) {
        (void)cli_file_fail(root,
                            "has more than %d files and folders, the limit for a folder. Take its "
                            "subfolders one by one, or a dump",
                            ENTRIES_MAX);
        return CLI_REFUSED;
    }
    return CLI_OK;
}

static int skipped_add(const char *name, struct settings *skipped)
{
    if (settings_add(skipped, name, strlen(name), "", 0) == NULL) {
        return cli_no_memory();
    }
    return CLI_OK;
}

bool tree_belongs_to_git(const char *name)
{
    static const char *const own[] = {".git", ".gitattributes", ".gitignore", ".gitkeep",
                                      ".gitmodules"};
    for (const char *part = name; *part != '\0'; part += strspn(part, "/")) {
        const size_t n = strcspn(part, "/");
        for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++) {
            if (n == strlen(own[i]) && strncasecmp(part, own[i], n) == 0) {
                return true;
            }
        }
        part += n;
    }
    return false;
}

/* Whether macOS, Windows or the file system has put the entry into its folder. */
static bool belongs_to_system(const char *name)
{
    static const char *const patterns[] = {
        ".DS_Store",       "._*",         ".AppleDouble", ".fseventsd",        ".localized",
        ".Spotlight-V100", ".Trashes",    "Icon\r",       "__MACOSX",          "Thumbs.db",
        "ehthumbs.db",     "desktop.ini", "$RECYCLE.BIN", "*:Zone.Identifier", "lost+found"};
    for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++) {
        if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0) {
            return true;
        }
    }
    return false;
}

/* Kubernetes keeps the files of a volume in a folder ..TIME. The link ..data leads there, and each
 * file or subfolder has a link NAME to ..data/NAME. Only these last links give keys. */
static bool is_volume_storage(const char *name)
{
    return strcmp(name, "..data") == 0 || strcmp(name, "..data_tmp") == 0 ||
           fnmatch("..[0-9][0-9][0-9][0-9]_*", name, 0) == 0;
}

/* Whether the link really ends in a folder ..TIME beside it. Any other link could publish a file
 * from outside of the tree. */
static bool is_volume_link(const FTSENT *link)
{
    char *parent = strndup(link->fts_path, (size_t)(link->fts_pathlen - link->fts_namelen));
    char folder[PATH_MAX], target[PATH_MAX];
    const bool is_resolved = parent != NULL && realpath(parent, folder) != NULL &&
                             realpath(link->fts_path, target) != NULL;
    free(parent);
    return is_resolved && text_begins(target, strlen(target), folder) &&
           target[strlen(folder)] == '/' && is_volume_storage(target + strlen(folder) + 1);
}

/* Returns why the entry is not read, or NULL if it is. */
static const char *obstacle_of(const FTSENT *entry, struct tree_choice choice)
{
    if (entry->fts_name[0] == '.' && !choice.takes_hidden) {
        return "is a dot file, which only --include-hidden reads";
    }
    switch (entry->fts_info) {
    case FTS_SL:
        return "is a link, which only --include-links follows";
    case FTS_SLNONE:
        return "is a link to nothing";
    case FTS_DC:
        return "is a link to a folder above it";
    case FTS_DEFAULT:
        return "is no regular file";
    default:
        return NULL;
    }
}

static void obstacle_tell(const FTSENT *entry, const char *obstacle, bool is_left_out)
{
    fprintf(stderr, "%s%s %s\n",
            is_left_out ? "tierkv: left out: " : "tierkv: ", cli_line_of(entry->fts_path).text,
            obstacle);
}

/* Whether the entry is left out, which is then said. Counts in *n_obstacles each entry that needs
 * choice.skips for that. */
static bool leave_out(const FTSENT *entry, struct tree_choice choice, size_t *n_obstacles)
{
    if (entry->fts_level == 0) {
        return false;
    }
    if (tree_belongs_to_git(entry->fts_name)) {
        return true;
    }
    if (belongs_to_system(entry->fts_name)) {
        obstacle_tell(entry, "belongs to an operating system", true);
        return true;
    }
    const char *obstacle = obstacle_of(entry, choice);
    if (obstacle != NULL && ++*n_obstacles <= NAMED_MAX) {
        obstacle_tell(entry, obstacle, choice.skips);
    }
    return obstacle != NULL;
}

int tree_list(const char *path, struct tree_choice choice, struct settings *files,
              struct settings *skipped)
{
    char *roots[] = {(char *)(uintptr_t)path, NULL};
    const int links = choice.follows_links ? FTS_LOGICAL : FTS_PHYSICAL;
    FTS *walk = fts_open(roots, links | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (walk == NULL) {
        return cli_report_errno(path);
    }
    const size_t name_at = strlen(path) + (path[strlen(path) - 1] != '/');
    size_t n_obstacles = 0, n_entries = 0;
    int code = CLI_OK;
    for (FTSENT *entry; code == CLI_OK && (entry = fts_read(walk)) != NULL;) {
        const int kind = entry->fts_info;
        if (kind == FTS_DP) {
            continue;
        }
        if (entry->fts_level > 0 && is_volume_storage(entry->fts_name)) {
            fts_set(walk, entry, FTS_SKIP);
        } else if (kind == FTS_SL && is_volume_link(entry)) {
            fts_set(walk, entry, FTS_FOLLOW);
        } else if (leave_out(entry, choice, &n_obstacles)) {
            fts_set(walk, entry, FTS_SKIP);
            code = skipped_add(entry->fts_path + name_at, skipped);
        } else if (kind == FTS_F) {
            code = file_add(entry, entry->fts_path + name_at, files);
        } else if (kind == FTS_D) {
            code = entries_count(path, entry->fts_path, &n_entries);
        } else {
            errno = entry->fts_errno;
            code = cli_report_errno(entry->fts_path);
        }
    }
    if (code == CLI_OK && errno != 0) {
        /* fts_read() sets errno to 0 at the regular end of the walk, so this is an error. */
        code = cli_report_errno(path);
    }
    fts_close(walk);
    settings_sort(skipped);
    if (code == CLI_OK && n_obstacles > 0 && !choice.skips) {
        return cli_file_fail(
            path, "%zu of its files would be missing. Add --skip to leave them out", n_obstacles);
    }
    return code;
}

/* ---- Writing keys as a directory tree ---- */

/* Returns the reason why `setting` cannot be a file, or NULL if it can. `settings` is the sorted
 * list that contains it. */
static const char *name_fault(const struct settings *settings, const struct setting *setting)
{
    if (strlen(setting->name) < setting->name_len) {
        return "it has a NUL";
    }
    for (const char *part = setting->name; *part != '\0' || setting->value_len > 0; part++) {
        const size_t n = strcspn(part, "/");
        if (n <= 2 && strspn(part, ".") == n) {
            return "a part of its name is empty, . or ..";
        }
        if (n > NAME_MAX) {
            return "a part of its name has more than 255 bytes";
        }
        part += n;
        if (*part == '\0') {
            break;
        }
        if (settings_find(settings, setting->name, (size_t)(part - setting->name)) != NULL) {
            return "one of its folders is a key, too";
        }
    }
    return NULL;
}

int tree_check(const struct settings *settings)
{
    for (size_t i = 0; i < settings->n; i++) {
        const char *fault = name_fault(settings, &settings->list[i]);
        if (fault != NULL) {
            return cli_fail(
                CLI_FAILED, "\"%s\" cannot be a file: %s",
                cli_line(settings->list[i].name, settings->list[i].name_len, SIZE_MAX).text, fault);
        }
    }
    return CLI_OK;
}

mode_t tree_folder_mode(mode_t file_mode)
{
    return S_IRWXU | file_mode | (file_mode & 0444) >> 2;
}

/* Writes one setting as a file below `root`, and creates its folders. Returns false and sets errno
 * on failure. */
static bool setting_write(int root, const struct setting *setting, mode_t mode)
{
    const char *name = setting->name, *part = name;
    for (const char *slash; (slash = strchr(part, '/')) != NULL; part = slash + 1) {
        char folder[PATH_MAX];
        snprintf(folder, sizeof(folder), "%.*s", (int)(slash - name), name);
        if (file_folder_make(root, folder, tree_folder_mode(mode)) != 0 && errno != EEXIST) {
            return false;
        }
    }
    if (*part == '\0') {
        return true;
    }
    const int fd = file_open(root, name, O_WRONLY | O_CREAT | O_EXCL, mode);
    return fd >= 0 && file_close(fd, file_write(fd, setting->value, setting->value_len, 0)) == 0;
}

int tree_write(const char *path, const struct settings *settings, mode_t mode)
{
    const int root = file_open(AT_FDCWD, path, O_DIRECTORY, 0);
    if (root < 0) {
        return cli_report_errno(path);
    }
    const mode_t mask = umask(0);
    size_t i = 0;
    while (i < settings->n && setting_write(root, &settings->list[i], mode)) {
        i++;
    }
    if (i < settings->n) {
        const char *cause = strerror(errno);
        fprintf(stderr, "tierkv: %s/%s: %s\n", path,
                cli_line(settings->list[i].name, settings->list[i].name_len, SIZE_MAX).text, cause);
    }
    umask(mask);
    close(root);
    return i == settings->n ? CLI_OK : CLI_FAILED;
}
