/* Detects and deletes the unusable data of a node, for a rejoin (rejoin.h). */
#ifndef TIERKV_NODE_DIRECTORY_DATA_LOSS_H
#define TIERKV_NODE_DIRECTORY_DATA_LOSS_H

#include "node/directory/datadir.h"

#include <stddef.h>

/* Returns why the data in the two directories is unusable, for example because one disk is lost.
 * Returns NULL if the data is complete, is absent from both, or cannot be read. The directories
 * must not be open. */
const char *data_loss_find(const char *directory, const char *cold_directory);
/* Checks that `member` may delete the data in the cold directory, and that both directories can be
 * created, locked and written. Returns 0, or -1 with error_text. */
int data_loss_member_check(const char *directory, const char *cold_directory,
                           const struct datadir_member *member, char *error_text,
                           size_t error_text_size);
/* Removes the member's identity and data, after checking again that the member may do so. Cold data
 * without an owner file is moved aside instead. If the call is interrupted, data_loss_find() still
 * reports the data as unusable. Returns 0, or -1 with error_text. */
int data_loss_empty(const char *directory, const char *cold_directory,
                    const struct datadir_member *member, char *error_text, size_t error_text_size);

#endif
