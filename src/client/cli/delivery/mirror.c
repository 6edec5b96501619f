/* Creates and removes "mirrors": temporary copies of a target file's parent folders, whose other
 * entries are symbolic links to the real ones. render --check tests a new version of the target in
 * a mirror. Relative includes work there, but the application cannot pick up the untested file. */
#include "client/cli/delivery/mirror.h"

#include "base/file.h"
#include "client/cli/cli.h"
#include "client/cli/delivery/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define STEM_BYTES 64

static bool path_join(const char *folder, const char *name, char ret_path[PATH_MAX])
{
    errno = ENAMETOOLONG;
    return snprintf(ret_path, PATH_MAX, "%s/%s", strcmp(folder, "/") == 0 ? "" : folder, name) <
           PATH_MAX;
}

/* Resolves the real path of the target's folder, and builds the name prefix of its mirrors. */
static bool target_locate(const char *target, char ret_folder[PATH_MAX], char ret_stem[STEM_BYTES])
{
    const char *name = basename(target);
    char folder[PATH_MAX];
    struct stat status;
    snprintf(folder, sizeof(folder), "%.*s.", (int)(name - target), target);
    if (realpath(folder, ret_folder) == NULL || stat(ret_folder, &status) != 0) {
        return false;
    }
    snprintf(ret_stem, STEM_BYTES, "tierkv-check-%jx-%jx-%" PRIx32 ".", (uintmax_t)status.st_dev,
             (uintmax_t)status.st_ino, disk_hash(0, name, strlen(name)));
    return true;
}

/* ---- Creating a mirror ---- */

/* Creates a symbolic link in the folder `copy` for each entry of `real` that `copy` lacks. */
static bool entries_link(const char *real, const char *copy)
{
    DIR *entries = opendir(real);
    if (entries == NULL) {
        return errno == EACCES; /* A user may pass through a folder without the right to list it */
    }
    bool is_good = true;
    for (const struct dirent *entry; is_good && (entry = readdir(entries)) != NULL;) {
        char from[PATH_MAX], to[PATH_MAX];
        is_good = path_join(copy, entry->d_name, from) && path_join(real, entry->d_name, to) &&
                  (symlink(to, from) == 0 || errno == EEXIST);
    }
    closedir(entries);
    return is_good;
}

/* Fills `copy` with links, and gives it the group and permissions of `real`, because a check may
 * run as another user. Other users get no write permission. */
static bool folder_mirror(const char *real, const char *copy)
{
    struct stat status;
    if (stat(real, &status) != 0 || !entries_link(real, copy)) {
        return false;
    }
    status.st_uid = geteuid();
    status.st_mode &= ~(mode_t)(S_IWGRP | S_IWOTH | S_ISGID);
    return disk_access_keep(copy, real, &status, true);
}

bool mirror_make(const char *target, char ret_candidate[PATH_MAX])
{
    char folder[PATH_MAX], stem[STEM_BYTES], copy[PATH_MAX], next[PATH_MAX];
    if (!target_locate(target, folder, stem)) {
        return false;
    }
    const int root_len =
        snprintf(copy, sizeof(copy), "%s/%sXXXXXX", cli_variable("TMPDIR", "/tmp"), stem);
    errno = ENAMETOOLONG;
    if (root_len >= PATH_MAX || mkdtemp(copy) == NULL) {
        return false;
    }
    const char *real = "/";
    char *rest = NULL;
    for (char *name = strtok_r(folder, "/", &rest); name != NULL;
         name = strtok_r(NULL, "/", &rest)) {
        if (!path_join(copy, name, next) || file_folder_make(AT_FDCWD, next, 0700) != 0 ||
            !folder_mirror(real, copy)) {
            return false;
        }
        memcpy(copy, next, strlen(next) + 1);
        real = copy + root_len;
    }
    return folder_mirror(real, copy) && path_join(copy, basename(target), next) &&
           disk_name_alike(next, "new", ret_candidate);
}

/* ---- Removing mirrors ---- */

static void tree_remove(char *path)
{
    FTS *walk = fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    if (walk == NULL) {
        return;
    }
    for (const FTSENT *entry; (entry = fts_read(walk)) != NULL;) {
        if (entry->fts_info == FTS_DP) {
            (void)file_folder_remove(entry->fts_path);
        } else if (entry->fts_info != FTS_D) {
            (void)file_unlink(AT_FDCWD, entry->fts_path);
        }
    }
    fts_close(walk);
}

void mirrors_remove(const char *target)
{
    char path[PATH_MAX], stem[STEM_BYTES];
    if (!target_locate(target, path, stem)) {
        return;
    }
    DIR *entries = opendir(cli_variable("TMPDIR", "/tmp"));
    if (entries == NULL) {
        return;
    }
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        struct stat status;
        if (strncmp(entry->d_name, stem, strlen(stem)) == 0 &&
            path_join(cli_variable("TMPDIR", "/tmp"), entry->d_name, path) &&
            lstat(path, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid()) {
            tree_remove(path);
        }
    }
    closedir(entries);
}
