/* Writes and reads the files node.wrong and node.differs, which keep a node with the wrong data
 * from serving after a restart. See wrong_data.h. */
#include "cluster/replica/members/wrong_data.h"

#include "cluster/replica/replica_private.h"

#include "base/file.h"
#include "runtime/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define REASON_BYTES 1024

static void path_make(const struct replica_options *options, char ret_path[static PATH_MAX])
{
    snprintf(ret_path, PATH_MAX, "%s.wrong", options->identity_path);
}

static void difference_path_make(const struct replica_options *options,
                                 char ret_path[static PATH_MAX])
{
    snprintf(ret_path, PATH_MAX, "%s.differs", options->identity_path);
}

static bool note_write(const char *path, const char *text)
{
    if (file_replace(path, text, strlen(text)) != 0) {
        log_error("the next start will not know that the data is wrong", LOG_TEXT("file", path),
                  LOG_TEXT("reason", strerror(errno)));
        return false;
    }
    return true;
}

void replica_wrong_data_found(const struct replica *replica, const char *reason)
{
    wrong_data_note(&replica->options, reason);
}

void wrong_data_note(const struct replica_options *options, const char *reason)
{
    char path[PATH_MAX];
    path_make(options, path);
    (void)note_write(path, reason);
}

void wrong_data_note_difference(const struct replica_options *options, const char *reason)
{
    char path[PATH_MAX];
    difference_path_make(options, path);
    if (note_write(path, "")) {
        /* Write node.wrong only once node.differs exists. With node.wrong alone, a start with the
         * setting `rejoin` would treat the data as an outdated copy, and delete it. */
        wrong_data_note(options, reason);
    }
}

int wrong_data_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    char path[PATH_MAX], difference_path[PATH_MAX], reason[REASON_BYTES];
    path_make(&replica->options, path);
    difference_path_make(&replica->options, difference_path);
    const int differs = file_exists(difference_path, error_text, error_text_size);
    if (differs < 0) {
        return -1;
    }
    if (file_load(AT_FDCWD, path, reason, sizeof(reason)) < 0) {
        if (errno != ENOENT) {
            return file_explain("read", path, error_text, error_text_size);
        }
        if (differs > 0) {
            /* The operator has removed node.wrong to continue with this data, so remove
             * node.differs too. */
            (void)file_unlink(AT_FDCWD, difference_path);
        }
        return 0;
    }
    replica->has_other_state = differs > 0;
    replica->has_wrong_data = true;
    log_error("this node serves nothing", LOG_TEXT("reason", reason),
              LOG_TEXT("otherwise", "to go on with this node's data, stop the other nodes for "
                                    "good, remove the file, and restart this node"),
              LOG_TEXT("file", path));
    return 0;
}

bool replica_has_wrong_data(const struct replica *replica)
{
    return replica->has_wrong_data;
}
