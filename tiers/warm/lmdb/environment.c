/* Locks the directory of a warm index, and creates and maps the files of its LMDB environment. See
 * warm/lmdb/environment.h. */
#include "warm/lmdb/environment.h"

#include "base/error_text.h"
#include "base/file.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/extents.h"
#include "warm/lmdb/page_size.h"
#include "warm/lmdb/reader_table.h"
#include "warm/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The smallest map to try. The address space may be limited (ulimit -v, containers, some
 * processors, sanitizers). */
#define MAP_BYTES_LEAST (64ull << 20)
#define READERS_MAX     1024
/* Room for LMDB's reader table: its header, and a cache line per slot. */
#define READER_TABLE_BYTES (READERS_MAX * 64 + 4096)

static int named_open(const char *directory, const char *name, char *error_text,
                      size_t error_text_size, int *ret_fd)
{
    char path[WARM_PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path)) {
        error_text_print(error_text, error_text_size, "the path of %s is too long", directory);
        return TIERS_INVALID;
    }
    int fd = file_open(AT_FDCWD, path, O_RDWR | O_CREAT, WARM_FILE_MODE);
    if (fd < 0) {
        return warm_error(error_text_errno(error_text, error_text_size, "cannot open %s", path));
    }
    *ret_fd = fd;
    return 0;
}

int warm_directory_lock(const char *directory, int *ret_fd, char *error_text,
                        size_t error_text_size)
{
    int error = named_open(directory, "LOCK", error_text, error_text_size, ret_fd);
    if (error) {
        return error;
    }
    if (flock(*ret_fd, LOCK_EX | LOCK_NB) != 0) {
        int cause = errno;
        if (cause == EWOULDBLOCK) {
            error_text_print(error_text, error_text_size, "another process uses %s", directory);
            return TIERS_LOCKED;
        }
        error_text_print(error_text, error_text_size, "cannot lock %s/LOCK: %s", directory,
                         strerror(cause));
        return warm_error(cause);
    }
    return 0;
}

/* Whether a store into a mapping of the reader table may find no space, although the file has its
 * blocks. btrfs reserves new ones for each store. */
static bool reader_table_lacks_space(int fd)
{
    enum { FREE_BYTES_MIN = 2 << 20 };
    struct statvfs disk;
    return warm_extents_on_btrfs(fd) && fstatvfs(fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN;
}

int warm_environment_allocate_readers(const char *directory, char *error_text,
                                      size_t error_text_size)
{
    int fd = -1;
    int error = named_open(directory, "lock.mdb", error_text, error_text_size, &fd);
    if (error) {
        return error;
    }
    int cause = file_reserve(fd, 0, READER_TABLE_BYTES) == 0 ? 0 : errno;
    if (reader_table_lacks_space(fd)) {
        cause = ENOSPC;
    }
    close(fd);
    if (cause != 0 && cause != EOPNOTSUPP && cause != EINVAL) {
        error_text_print(error_text, error_text_size, "cannot allocate %s/lock.mdb: %s", directory,
                         strerror(cause));
        return warm_error(cause);
    }
    return 0;
}

static int environment_create(struct warm *warm, const char *directory, uint64_t map_bytes)
{
    MDB_env *env = NULL;
    int rc = mdb_env_create(&env);
    if (rc != 0) {
        return rc;
    }
    if ((rc = mdb_env_set_mapsize(env, map_bytes)) != 0 ||
        (rc = mdb_env_set_maxreaders(env, READERS_MAX)) != 0 ||
        (rc = mdb_env_set_maxdbs(env, 8)) != 0 || (rc = warm_cursors_guard(env)) != 0 ||
        (rc = mdb_env_open(env, directory, MDB_NOTLS | MDB_NORDAHEAD, WARM_FILE_MODE)) != 0 ||
        (rc = mdb_env_get_fd(env, &warm->fd)) != 0 ||
        (rc = mdb_env_get_path(env, &warm->directory)) != 0) {
        mdb_env_close(env);
        return rc;
    }
    warm->env = env;
    warm->map_bytes = map_bytes;
    return 0;
}

/* Extends the file to the length that its meta page states. Reading a page beyond the end would
 * crash the process; zeros only count as damage. Even a healthy file may lack pages at its end, if
 * one transaction took and freed them. */
static int file_pad(struct warm *warm, const char *directory, char *error_text,
                    size_t error_text_size)
{
    MDB_envinfo info;
    MDB_stat stat;
    int rc = mdb_env_info(warm->env, &info);
    if (rc != 0 || (rc = mdb_env_stat(warm->env, &stat)) != 0) {
        return warm_error(rc);
    }
    warm->page_bytes = stat.ms_psize;
    warm->moves_extents = warm_extents_move(warm->fd);
    off_t bytes = (off_t)(((uint64_t)info.me_last_pgno + 1) * stat.ms_psize);
    struct stat file;
    if (fstat(warm->fd, &file) != 0 ||
        (file.st_size < bytes && file_truncate(warm->fd, (uint64_t)bytes) != 0)) {
        return warm_error(
            error_text_errno(error_text, error_text_size, "cannot extend %s/data.mdb", directory));
    }
    return 0;
}

/* Creates the file of a new environment. LMDB does not survive a crash during the first write to
 * its file, so the file gets its name only when it is complete. Returns an error of LMDB. */
static int environment_make(const char *directory)
{
    const struct file_path path = file_path_of("%s/data.mdb", directory);
    const struct file_path new_path = file_path_of("%s/new.mdb", directory);
    if (access(path.text, F_OK) == 0) {
        return 0;
    }
    /* Create the file only if it is certainly absent. A new file must not replace one that merely
     * could not be accessed. */
    if (errno != ENOENT || (file_unlink(AT_FDCWD, new_path.text) != 0 && errno != ENOENT)) {
        return errno;
    }
    MDB_env *env = NULL;
    int rc = mdb_env_create(&env);
    if (rc != 0) {
        return rc;
    }
    rc = mdb_env_open(env, new_path.text, MDB_NOSUBDIR | MDB_NOLOCK, WARM_FILE_MODE);
    mdb_filehandle_t fd = -1;
    if (rc == 0) {
        rc = mdb_env_get_fd(env, &fd);
    }
    if (rc == 0) {
        rc = warm_page_size_set(fd, WARM_PAGE_SIZE_BYTES);
    }
    if (rc == 0) {
        rc = mdb_env_sync(env, 1);
    }
    mdb_env_close(env);
    if (rc != 0) {
        return rc;
    }
    return file_rename(AT_FDCWD, new_path.text, path.text) == 0 ? 0 : errno;
}

static bool address_space_has(uint64_t bytes)
{
    void *range = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return range != MAP_FAILED && munmap(range, bytes) == 0;
}

/* Returns the default map size, halved until twice that size fits into the address space. */
static uint64_t map_bytes_fitting(void)
{
    uint64_t bytes = WARM_MAP_BYTES_DEFAULT;
    while (bytes > MAP_BYTES_LEAST && !address_space_has(2 * bytes)) {
        bytes /= 2;
    }
    return bytes;
}

int warm_environment_open(struct warm *warm, const char *directory, uint64_t map_bytes,
                          char *error_text, size_t error_text_size)
{
    int rc = environment_make(directory);
    if (rc == 0) {
        if (map_bytes == 0) {
            map_bytes = map_bytes_fitting();
        }
        rc = environment_create(warm, directory, map_bytes);
    }
    if (rc == ENOMEM) {
        error_text_print(
            error_text, error_text_size,
            "cannot open %s/data.mdb: the address space has no room for warm_map_bytes (%llu): "
            "lower it, or raise the limit (ulimit -v)",
            directory, (unsigned long long)map_bytes);
        return warm_error(rc);
    }
    if (rc != 0) {
        error_text_print(error_text, error_text_size, "cannot open %s/data.mdb: %s", directory,
                         mdb_strerror(rc));
        return warm_error(rc);
    }
    int dead;
    /* Free the reader slots of a killed process, which would pin old pages for ever. */
    rc = mdb_reader_check(warm->env, &dead);
    if (rc != 0) {
        error_text_print(error_text, error_text_size, "cannot clear the readers of %s/lock.mdb: %s",
                         directory, mdb_strerror(rc));
        return warm_error(rc);
    }
    warm_reader_table_detach(directory);
    return file_pad(warm, directory, error_text, error_text_size);
}

int warm_environment_sync_names(const char *directory, char *error_text, size_t error_text_size)
{
    if (file_path_sync(directory) != 0) {
        return warm_error(error_text_errno(error_text, error_text_size,
                                           "cannot sync the directory %s", directory));
    }
    return 0;
}
