/* Removes the old trees of tierkv sync, but nothing that others have put there. A tree is a folder
 * named REVISION.XXXXXX. A hidden file beside the tree decides what is removed:
 *
 * - A delivered tree has a list of the files that sync wrote. Only these files are removed. If
 *   other files remain, the folder is renamed to kept.REVISION.XXXXXX, and the user must remove it.
 * - A tree that was never delivered has a draft mark, and is removed completely.
 * - A tree with neither file, as release 0.3 wrote it, is kept completely, unless
 *   tree_cleanup_adopt() gives it a list first.
 *
 * No symbolic link is followed, and no other file system is entered. On failure the functions
 * return false, and set errno.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_TREE_CLEANUP_H
#define TIERKV_CLIENT_CLI_DELIVERY_TREE_CLEANUP_H

#include "document/flat/settings.h"

/* The name of a temporary symbolic link to a new tree, created beside the trees. `tierkv sync`
 * renames the link to the destination path that the user has given. That switches readers to the
 * new tree atomically. */
#define TREE_CLEANUP_LINK "link"

/* Marks a new tree as a draft. */
bool tree_cleanup_begin(const char *tree);
/* Writes the file list of a new tree. Call this before other programs can see the tree. */
bool tree_cleanup_note(char *tree);
/* Returns whether the path is a tree that has neither a list of its files nor a draft mark, as
 * release 0.3 wrote it. */
bool tree_cleanup_is_unknown(const char *path);
/* Writes a file list for a tree that has none. Lists the files whose name and content match one of
 * `keys`. */
bool tree_cleanup_adopt(char *tree, const struct settings *keys);
/* Removes a tree, or the link TREE_CLEANUP_LINK. Does nothing if the path names anything else. */
bool tree_cleanup_run(char *path);

#endif
