/* Removes the old trees of tierkv sync (each is a folder with one file for each key), but keeps
 * files that others have put there. Each finished tree has a list file with the names of the files
 * that sync wrote, each name followed by a NUL. Only those files are removed. A tree that was never
 * put into use is a "draft". It has an empty marker file instead (the draft mark), and is removed
 * completely. */
#include "client/cli/delivery/tree_cleanup.h"

#include "base/file.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/output_filter.h"

#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TREE_PATTERN "+([0-9]).??????"

static FTS *walk_open(char *tree)
{
    return fts_open((char *[]){tree, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
}

/* Returns the entry's path relative to the tree, or NULL if the entry is a folder. */
static const char *file_name(const FTSENT *entry, const char *tree)
{
    const int kind = entry->fts_info;
    return entry->fts_level > 0 && (kind == FTS_F || kind == FTS_SL || kind == FTS_DEFAULT)
               ? entry->fts_path + strlen(tree) + 1
               : NULL;
}

/* Creates the file that marks the tree as a draft. It needs no fsync: if the mark is lost, the tree
 * is merely kept. */
bool tree_cleanup_begin(const char *tree)
{
    char path[PATH_MAX];
    if (!disk_name_alike(tree, "draft", path)) {
        return false;
    }
    const int fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600);
    return fd >= 0 && close(fd) == 0;
}

static bool mark_remove(const char *tree, const char *kind)
{
    char path[PATH_MAX];
    return disk_name_alike(tree, kind, path) &&
           (file_unlink(AT_FDCWD, path) == 0 || errno == ENOENT);
}

static bool is_key(const FTSENT *entry, const char *name, const struct settings *keys)
{
    const struct setting *key = settings_find(keys, name, strlen(name));
    return key != NULL && disk_file_is(AT_FDCWD, entry->fts_path, key->value, key->value_len, 0);
}

/* Writes the tree's list file, and removes its draft mark. Lists only the files whose name and
 * content match one of `keys`, or all files if `keys` is NULL. */
static bool list_write(char *tree, const struct settings *keys)
{
    char path[PATH_MAX], *text = NULL;
    size_t n = 0;
    FILE *list = open_memstream(&text, &n);
    if (list == NULL) {
        return false;
    }
    FTS *walk = walk_open(tree);
    bool is_good = walk != NULL;
    for (const FTSENT *entry; is_good && (entry = fts_read(walk)) != NULL;) {
        const char *name = file_name(entry, tree);
        is_good = name == NULL || (keys != NULL && !is_key(entry, name, keys)) ||
                  fwrite(name, strlen(name) + 1, 1, list) == 1;
    }
    if (walk != NULL) {
        fts_close(walk);
    }
    const bool is_listed = fclose(list) == 0 && is_good;
    const bool is_written = is_listed && disk_name_alike(tree, "files", path) &&
                            disk_create(path, text, n, 0600) && mark_remove(tree, "draft");
    free(text);
    return is_written;
}

bool tree_cleanup_note(char *tree)
{
    return list_write(tree, NULL);
}

bool tree_cleanup_adopt(char *tree, const struct settings *keys)
{
    return list_write(tree, keys);
}

static bool mark_exists(const char *tree, const char *kind)
{
    char path[PATH_MAX];
    struct stat status;
    return disk_name_alike(tree, kind, path) && lstat(path, &status) == 0;
}

static bool is_tree(const char *path, const struct stat *status)
{
    return S_ISDIR(status->st_mode) && fnmatch(TREE_PATTERN, basename(path), FNM_EXTMATCH) == 0;
}

bool tree_cleanup_is_unknown(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && is_tree(path, &status) && !mark_exists(path, "files") &&
           !mark_exists(path, "draft");
}

static bool list_read(FILE *list, struct settings *names)
{
    char *name = NULL;
    size_t capacity = 0;
    bool is_good = true;
    while (is_good && getdelim(&name, &capacity, '\0', list) > 0) {
        is_good = settings_add(names, name, strlen(name), "", 0) != NULL;
    }
    free(name);
    settings_sort(names);
    return is_good && ferror(list) == 0;
}

/* Reads the tree's list file into `names`. A missing list counts as empty. */
static bool list_load(const char *tree, struct settings *names)
{
    char path[PATH_MAX];
    if (!disk_name_alike(tree, "files", path)) {
        return false;
    }
    FILE *list = fopen(path, "re");
    if (list == NULL) {
        return errno == ENOENT;
    }
    const bool is_read = list_read(list, names);
    fclose(list);
    return is_read;
}

/* Deletes the tree's files that are in `names`, or all files if `names` is NULL. Also deletes empty
 * folders. */
static bool files_remove(char *tree, const struct settings *names)
{
    FTS *walk = walk_open(tree);
    bool is_good = walk != NULL;
    for (const FTSENT *entry; is_good && (entry = fts_read(walk)) != NULL;) {
        const char *name = file_name(entry, tree);
        if (entry->fts_info == FTS_DP) {
            (void)file_folder_remove(entry->fts_path);
        } else if (name != NULL &&
                   (names == NULL || settings_find(names, name, strlen(name)) != NULL)) {
            is_good = file_unlink(AT_FDCWD, entry->fts_path) == 0;
        }
    }
    if (walk != NULL) {
        const int error = errno;
        fts_close(walk);
        errno = error;
    }
    return is_good;
}

static bool rest_keep(const char *tree)
{
    const char *name = basename(tree);
    char kept[PATH_MAX + 8];
    snprintf(kept, sizeof(kept), "%.*skept.%s", (int)(name - tree), tree, name);
    if (file_rename(AT_FDCWD, tree, kept) != 0) {
        return errno == ENOENT;
    }
    fprintf(stderr,
            "tierkv: warning: files that sync is not known to have written are kept in %s\n", kept);
    return true;
}

bool tree_cleanup_run(char *path)
{
    struct stat status;
    if (lstat(path, &status) != 0) {
        return errno == ENOENT;
    }
    if (S_ISLNK(status.st_mode) && strcmp(basename(path), TREE_CLEANUP_LINK) == 0) {
        return file_unlink(AT_FDCWD, path) == 0;
    }
    if (!is_tree(path, &status)) {
        return true;
    }
    const bool is_draft = mark_exists(path, "draft");
    struct settings names = {0};
    const bool is_done = list_load(path, &names) && files_remove(path, is_draft ? NULL : &names) &&
                         rest_keep(path) && mark_remove(path, "files") &&
                         mark_remove(path, "draft");
    settings_free(&names);
    return is_done;
}
