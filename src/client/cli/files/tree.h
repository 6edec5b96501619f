/* Reads and writes settings (pairs of a name and a value) as a directory tree. A file's path is the
 * name, and its bytes are the value. Functions of type int return an exit code, and print their
 * errors. */
#ifndef TIERKV_CLIENT_CLI_FILES_TREE_H
#define TIERKV_CLIENT_CLI_FILES_TREE_H

#include "document/flat/settings.h"

#include <sys/types.h>

/* What to do with the entries of a tree that are not ordinary files or folders. */
struct tree_choice {
    bool takes_hidden;  /* Read dot files */
    bool follows_links; /* Follow all symbolic links, not only those of a Kubernetes volume */
    bool skips;         /* Leave out what is not read, instead of failing */
};

/* Adds the names of the files below `path` to `files`, unsorted, and reads none of them. Each name's
 * value is a "stamp" for tree_file_read(). Adds the names of the entries that are left out to
 * `skipped`, sorted. Only the files of git and of operating systems are left out without choice.skips. */
int tree_list(const char *path, struct tree_choice choice, struct settings *files,
              struct settings *skipped);
/* Reads a file that tree_list() has found below `root`. Fails if it has changed since. The caller
 * frees *ret_bytes. */
int tree_file_read(const char *root, const char *name, const void *stamp, char **ret_bytes,
                   size_t *ret_n);
/* Whether a part of the relative path is one of git's own files, such as .git or .gitignore. */
bool tree_belongs_to_git(const char *name);
/* Checks that the sorted settings can be files: no name may lead out of the tree, or be both a file
 * and a folder. */
int tree_check(const struct settings *settings);
/* Writes settings that have passed tree_check() into an empty directory, without fsync. Files get
 * `mode`. An empty value whose name ends with a slash becomes a folder, as in Consul. */
int tree_write(const char *path, const struct settings *settings, mode_t mode);
/* Returns the mode for a folder, so that everybody who may read files with `file_mode` may enter
 * it. */
mode_t tree_folder_mode(mode_t file_mode);

#endif
