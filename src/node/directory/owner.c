/* Reads and writes the file "tierkv-owner", which marks a folder as a node's own. owner.h describes
 * the format. */
#include "node/directory/owner.h"

#include "base/file.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define BEGINNING  OWNER_NAME " 1"
#define TEXT_BYTES 192

static const char *path_make(const char *folder, char ret_path[PATH_MAX])
{
    snprintf(ret_path, PATH_MAX, "%s/" OWNER_NAME, folder);
    return ret_path;
}

int owner_read(const char *folder, struct owner *ret_owner)
{
    char path[PATH_MAX], text[TEXT_BYTES];
    struct owner owner = {0};
    if (file_load(AT_FDCWD, path_make(folder, path), text, sizeof(text)) < 0) {
        *ret_owner = owner;
        return errno == ENOENT || errno == ENOTDIR ? 0 : -1;
    }
    const int n = sscanf(text,
                         BEGINNING " %16" SCNx64 " %20" SCNu64 " %16" SCNx64 " %16" SCNx64
                                   " %16" SCNx64 " %16" SCNx64 " %64s",
                         &owner.id, &owner.state, &owner.start, &owner.start_before, &owner.place,
                         &owner.cluster_id, owner.name);
    *ret_owner = n >= 6 ? owner : (struct owner){0};
    return 0;
}

static int text_print(const struct owner *owner, char ret_text[TEXT_BYTES])
{
    return snprintf(ret_text, TEXT_BYTES,
                    BEGINNING "\n%016" PRIx64 "\n%" PRIu64 "\n%016" PRIx64 "\n%016" PRIx64
                              "\n%016" PRIx64 "\n%016" PRIx64 "\n%s\n",
                    owner->id, owner->state, owner->start, owner->start_before, owner->place,
                    owner->cluster_id, owner->name);
}

int owner_write(const char *folder, const struct owner *owner)
{
    char path[PATH_MAX], text[TEXT_BYTES], former[TEXT_BYTES] = "";
    struct owner found;
    const int n = text_print(owner, text);
    if (owner_read(folder, &found) == 0) {
        text_print(&found, former);
    }
    if (strcmp(text, former) == 0) {
        return 0;
    }
    return file_replace(path_make(folder, path), text, (size_t)n);
}

uint64_t owner_place(const char *folder)
{
    struct stat status;
    return stat(folder, &status) == 0 ? (uint64_t)status.st_dev << 40 ^ status.st_ino : 0;
}
