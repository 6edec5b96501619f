/* Makes the folder for a new index, and moves the finished index in place of the damaged one. See
 * recover/draft.h. */
#include "recover/draft.h"

#include "base/file.h"
#include "warm/lmdb/vital.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define FOLDER       "salvage"
#define DAMAGED_FILE "data.mdb.damaged"

static void folder_remove(const struct recover_draft *draft)
{
    assert(draft->fd >= 0);
    (void)file_unlink(draft->fd, FOLDER "/data.mdb");
    (void)file_unlink(draft->fd, FOLDER "/new.mdb");
    (void)file_unlink(draft->fd, FOLDER "/lock.mdb");
    (void)file_unlink(draft->fd, FOLDER "/LOCK");
    (void)file_folder_remove(draft->path);
}

int recover_draft_begin(struct recover_draft *draft, const char *directory)
{
    snprintf(draft->path, sizeof(draft->path), "%s/" FOLDER, directory);
    if ((draft->fd = file_folder_open(directory)) < 0) {
        return warm_error(errno);
    }
    folder_remove(draft); /* An interrupted attempt may have left the folder behind */
    return file_folder_make(draft->fd, FOLDER, 0700) != 0 ? warm_error(errno) : 0;
}

void recover_draft_remove_damaged(const struct recover_draft *draft)
{
    assert(draft->fd >= 0);
    (void)file_unlink(draft->fd, DAMAGED_FILE);
}

/* Durably renames the new index over the old one. */
static int install_index(const struct recover_draft *draft, bool keeps_old)
{
    /* An existing data.mdb.damaged is not replaced: the oldest such file has the most data. */
    if (keeps_old && linkat(draft->fd, "data.mdb", draft->fd, DAMAGED_FILE, 0) != 0 &&
        errno != EEXIST) {
        return warm_error(errno);
    }
    if (file_unlink(draft->fd, WARM_VITAL_FILE) != 0 && errno != ENOENT) {
        return warm_error(errno);
    }
    if (file_rename(draft->fd, FOLDER "/data.mdb", "data.mdb") != 0 || file_sync(draft->fd) != 0) {
        return warm_error(errno);
    }
    return 0;
}

/* Installs the new index unless `error` is set, and removes the folder in any case. */
int recover_draft_end(struct recover_draft *draft, int error, bool keeps_old)
{
    if (draft->fd < 0) {
        return error;
    }
    if (error == 0) {
        error = install_index(draft, keeps_old);
    }
    folder_remove(draft);
    (void)close(draft->fd);
    return error;
}
