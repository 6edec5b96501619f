/* Settings as a directory tree: each file is one value, byte for byte. Functions return an exit code, and report
 * failures. */
#ifndef TIERKV_CLIENT_CLI_FILES_TREE_H
#define TIERKV_CLIENT_CLI_FILES_TREE_H

#include "base/syntax/settings.h"

#include <sys/types.h>

/* Adds the files below `path`, unsorted. The names of dot files, links and special files go to `skipped`, sorted. */
int tree_read(const char *path, struct settings *settings, struct settings *skipped);
/* Why one of the sorted settings cannot be a file. NULL: it can. */
const char *tree_name_fault(const struct settings *settings, const struct setting *setting);
/* Whether the sorted settings can be files: no name leaves the tree, or is both a file and a folder. */
int tree_check(const struct settings *settings);
/* Writes checked settings into an empty directory, without a sync. Files get `mode`. An empty value whose name ends
 * with a slash is a folder, as in Consul. */
int tree_write(const char *path, const struct settings *settings, mode_t mode);
/* Lets those enter a folder who may read its files. */
mode_t tree_folder_mode(mode_t file_mode);

#endif
