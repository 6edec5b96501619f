/* See foreign.h. */
#include "chaos/foreign.h"

#include "base/clock.h"
#include "chaos/client.h"
#include "chaos/report.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/whole_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES     (TEMP_FOLDER_PATH_BYTES + 160)
#define CONTENTS_BYTES 5000

/* A file lies in a folder of the node, or in a new one there. If that name is taken, the file waits.
 * States are numbered from 1, so that the node will want the small numbers. */
static const struct {
    enum disk_kind disk;
    const char *parent, *folder, *name;
} files[] = {
    {DISK_DATA, ".", NULL, "node.bak"},
    {DISK_DATA, ".", NULL, "17"},
    {DISK_DATA, ".", "2024", "report"},
    {DISK_DATA, ".", "log.old", "0000000000000001.log"},
    {DISK_DATA, "log", NULL, "0000000000000001.log.bak"},
    {DISK_DATA, "log", NULL, "notes.log"},
    {DISK_DATA, "state", NULL, "CURRENT.bak"},
    {DISK_DATA, "state", "3", "notes"},
    {DISK_DATA, "state", "2024", "manifest"},
    {DISK_DATA, "state", "1.old", "data.mdb"},
    {DISK_COLD, ".", NULL, "lock.txt"},
    {DISK_COLD, ".", NULL, "4"},
    {DISK_COLD, ".", "2", "photo.jpg"},
    {DISK_COLD, ".", "001", "photo.jpg"},
    {DISK_COLD, ".", "2024", "photo.jpg"},
    {DISK_COLD, ".", "1.bak", "0000000000000001.seg"},
    {DISK_COLD, ".", "history.old", "0000000000000001.history"},
    {DISK_COLD, "history", NULL, "0000000000000001.history.bak"},
    {DISK_COLD, "history", "quiet-notes", "notes"},
};
#define FILES_N (sizeof(files) / sizeof(files[0]))

/* The file system that got the file: see disk_generation(). 0: none. */
static uint64_t planted[HOSTS_MAX][FILES_N];
static bool has_begun;

/* Of the file's folder. */
static void path_make(size_t node, size_t i, char ret_path[PATH_BYTES])
{
    snprintf(ret_path, PATH_BYTES, "%s/node/%s/%s", disk_folder(disk_of(node, files[i].disk)),
             files[i].parent, files[i].folder != NULL ? files[i].folder : ".");
}

static bool is_planted(size_t node, size_t i)
{
    return planted[node][i] == disk_generation(disk_of(node, files[i].disk));
}

/* The node may make and remove its folders meanwhile. */
static void plant(size_t node, size_t i)
{
    char path[PATH_BYTES], contents[CONTENTS_BYTES];

    snprintf(path, sizeof(path), "%s/node", disk_folder(disk_of(node, files[i].disk)));
    assert_true(mkdir(path, 0700) == 0 || errno == EEXIST);
    path_make(node, i, path);
    if (files[i].folder != NULL && mkdir(path, 0755) != 0) {
        return;
    }
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) {
        return;
    }
    const int fd = openat(folder, files[i].name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd >= 0) {
        random_text(i, contents, sizeof(contents));
        assert_int_equal(write(fd, contents, sizeof(contents)), sizeof(contents));
        assert_int_equal(fsync(fd), 0); /* On ext4 that covers new folders, too */
        close(fd);
        planted[node][i] = disk_generation(disk_of(node, files[i].disk));
    }
    close(folder);
}

void foreign_begin(void)
{
    has_begun = true;
}

void foreign_plant(size_t node)
{
    for (size_t i = 0; i < FILES_N && has_begun; i++) {
        if (!is_planted(node, i)) {
            plant(node, i);
        }
    }
}

static void judge(size_t node, size_t i)
{
    char folder[PATH_BYTES], path[PATH_BYTES + 64], contents[CONTENTS_BYTES];
    size_t n = 0;

    path_make(node, i, folder);
    snprintf(path, sizeof(path), "%s/%s", folder, files[i].name);
    random_text(i, contents, sizeof(contents));
    char *found = whole_file_read(path, &n);
    if (n != sizeof(contents) || memcmp(found, contents, n) != 0) {
        report_finding("an operator's file is destroyed", "%s %s by %.3f s", path,
                       access(path, F_OK) == 0 ? "has changed" : "is gone",
                       report_seconds(clock_now_us()));
        planted[node][i] = 0;
    }
    report_count(SECTION_JUDGED, "looks at an operator's files", 1);
    free(found);
}

void foreign_judge(void)
{
    for (size_t node = 0; node < hosts_count(); node++) {
        for (size_t i = 0; i < FILES_N; i++) {
            if (is_planted(node, i)) {
                judge(node, i);
            }
        }
    }
}
