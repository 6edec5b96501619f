/* See damage.h. It knows the names of a node's files, and as much of LMDB's pages as leads to a block. */
#include "lib/damage.h"

#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/packs.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/* Patterns for glob(), below the data directory and below the cold one. */
static const struct {
    const char *name, *data, *cold;
} kinds[DAMAGE_KINDS] = {
    [DAMAGE_WARM] = {"warm index", "state/*/warm/data.mdb", NULL},
    [DAMAGE_SEGMENTS] = {"segments", NULL, "*[0-9]/*.seg"},
    [DAMAGE_HISTORY] = {"history", NULL,
                        "history/{,*/,*/*/}{*.history,ends,lacks,resumes,wanted,erased}"},
    [DAMAGE_HEAT] = {"heat", "state/*/warm/heat", NULL},
    [DAMAGE_VITAL] = {"vital pages", "state/*/warm/vital", NULL},
    [DAMAGE_LOG] = {"log", "log/[0-9]*.log", NULL},
    [DAMAGE_VOTE] = {"vote", "log/vote", NULL},
    [DAMAGE_IDENTITY] = {"identity", "node", NULL},
    [DAMAGE_CURRENT] = {"CURRENT", "state/CURRENT", NULL},
    [DAMAGE_OWNERS] = {"owner files", "{tierkv-owner,state/*/tierkv-owner,state/*/warm/.store}",
                       "{tierkv-owner,*/tierkv-owner,*/.store}"},
};

const char *damage_kind_name(enum damage_kind kind)
{
    return kinds[kind].name;
}

struct damage_node damage_node_of(const struct cluster *cluster, size_t index)
{
    return (struct damage_node){
        .directory = cluster_directory(cluster, index),
        .pid = cluster_node_running(cluster, index) ? cluster_node_pid(cluster, index) : 0};
}

static bool stops_soon(pid_t pid)
{
    const uint64_t end_ms = clock_now_ms() + 1000;
    siginfo_t info = {0};
    kill(pid, SIGSTOP);
    while (waitid(P_PID, (id_t)pid, &info, WSTOPPED | WEXITED | WNOWAIT | WNOHANG) == 0 &&
           info.si_pid == 0) {
        if (clock_now_ms() > end_ms) {
            kill(pid, SIGCONT);
            return false;
        }
        usleep(200);
    }
    return true;
}

/* A thread that ends waits for its workers of io_uring. If those have stopped first, the process never stops as a whole. */
void damage_pause(struct damage_node node)
{
    WAIT_UNTIL(node.pid == 0 || stops_soon(node.pid));
}

void damage_resume(struct damage_node node)
{
    if (node.pid != 0) {
        kill(node.pid, SIGCONT);
    }
}

glob_t damage_files(struct damage_node node, enum damage_kind kind)
{
    char pattern[PATH_MAX];
    glob_t files = {0};
    int flags = GLOB_BRACE | GLOB_MARK;

    if (kinds[kind].data != NULL) {
        snprintf(pattern, sizeof(pattern), "%s/%s", node.directory, kinds[kind].data);
        glob(pattern, flags, NULL, &files);
        flags |= GLOB_APPEND;
    }
    if (kinds[kind].cold != NULL) {
        snprintf(pattern, sizeof(pattern), node.cold_directory != NULL ? "%s/%s" : "%s/cold/%s",
                 node.cold_directory != NULL ? node.cold_directory : node.directory,
                 kinds[kind].cold);
        glob(pattern, flags, NULL, &files);
    }
    return files;
}

size_t damage_place(const char *path, size_t offset, enum damage_way way)
{
    static const unsigned char zeros[DAMAGE_SECTOR_BYTES];
    unsigned char sector[DAMAGE_SECTOR_BYTES];
    const size_t within = offset % DAMAGE_SECTOR_BYTES;
    size_t hits = 0;

    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    ssize_t n = pread(fd, sector, sizeof(sector), (off_t)(offset - within));
    if (n > (ssize_t)within && way == DAMAGE_FLIP) {
        sector[within] ^= (unsigned char)(1U << offset % 8);
        hits = pwrite(fd, &sector[within], 1, (off_t)offset) == 1;
    } else if (n > (ssize_t)within && memcmp(sector, zeros, (size_t)n) != 0) {
        hits = pwrite(fd, zeros, (size_t)n, (off_t)(offset - within)) == n;
    }
    close(fd);
    return hits;
}

/* Without a way it only counts. */
static size_t copies_visit(struct damage_node node, enum damage_kind kind,
                           const enum damage_way *way, const void *value, size_t length)
{
    glob_t files = damage_files(node, kind);
    size_t hits = 0;

    for (size_t i = 0; i < files.gl_pathc; i++) {
        size_t size;
        char *bytes = whole_file_read(files.gl_pathv[i], &size);
        for (char *at = bytes;
             (at = memmem(at, size - (size_t)(at - bytes), value, length)) != NULL; at += length) {
            size_t middle = (size_t)(at - bytes) + length / 2;
            hits += way == NULL ? 1 : damage_place(files.gl_pathv[i], middle, *way);
        }
        free(bytes);
    }
    globfree(&files);
    return hits;
}

/* LMDB's table of readers has the writer's mutex there. Its first word is 0 while it is free. */
static bool is_in_transaction(struct damage_node node)
{
    enum { WRITER_MUTEX_AT = 64 };
    char path[64], line[PATH_MAX + 128];
    uint32_t word = 0;

    snprintf(path, sizeof(path), "/proc/%d/maps", node.pid);
    FILE *maps = fopen(path, "re");
    snprintf(path, sizeof(path), "/proc/%d/mem", node.pid);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    while (maps != NULL && word == 0 && fgets(line, sizeof(line), maps) != NULL) {
        const off_t at = (off_t)strtoull(line, NULL, 16) + WRITER_MUTEX_AT;
        if (strstr(line, "lock.mdb") == NULL ||
            pread(fd, &word, sizeof(word), at) != sizeof(word)) {
            word = 0;
        }
    }
    if (maps != NULL) {
        fclose(maps);
    }
    if (fd >= 0) {
        close(fd);
    }
    return word != 0;
}

size_t damage_value(struct damage_node node, enum damage_kind kind, enum damage_way way,
                    const void *value, size_t length)
{
    damage_pause(node);
    /* A merge that is under way may have a good copy in memory, which its commit would bring back. */
    for (int i = 0; i < 500 && kind == DAMAGE_WARM && node.pid != 0 && is_in_transaction(node);
         i++) {
        damage_resume(node);
        test_sleep_ms(5);
        damage_pause(node);
    }
    size_t hits = copies_visit(node, kind, &way, value, length);
    damage_resume(node);
    return hits;
}

size_t damage_value_count(struct damage_node node, enum damage_kind kind, const void *value,
                          size_t length)
{
    return copies_visit(node, kind, NULL, value, length);
}

/* Chooses a place in a file's bytes by a random number. Returns false if the file has none. */
typedef bool (*place_chooser)(const char *bytes, size_t size, enum damage_way way, uint64_t number,
                              size_t *ret_at);

static size_t chosen_damage(struct damage_node node, enum damage_kind kind, enum damage_way way,
                            place_chooser choose, struct random *random,
                            struct damage_spot *ret_spot)
{
    size_t hits = 0;

    damage_pause(node);
    glob_t files = damage_files(node, kind);
    const uint64_t first = random_next(random) >> 1, number = random_next(random);
    for (size_t i = 0; i < files.gl_pathc && hits == 0; i++) {
        const char *path = files.gl_pathv[(first + i) % files.gl_pathc];
        size_t size, at = 0;
        char *bytes = whole_file_read(path, &size);
        if (choose(bytes, size, way, number, &at)) {
            hits = damage_place(path, at, way);
        }
        free(bytes);
        if (hits > 0 && ret_spot != NULL) {
            snprintf(ret_spot->path, sizeof(ret_spot->path), "%s", path);
            ret_spot->offset = at;
        }
    }
    globfree(&files);
    damage_resume(node);
    return hits;
}

static bool used_byte_choose(const char *bytes, size_t size, enum damage_way way, uint64_t number,
                             size_t *ret_at)
{
    size_t n_used = 0, at = 0;

    for (size_t i = 0; i < size; i++) {
        n_used += bytes[i] != 0;
    }
    if (n_used == 0) {
        return false;
    }
    for (size_t left = number % n_used; bytes[at] == 0 || left-- > 0;) {
        at++;
    }
    *ret_at = at;
    return true;
}

size_t damage_anywhere(struct damage_node node, enum damage_kind kind, enum damage_way way,
                       struct random *random, struct damage_spot *ret_spot)
{
    return chosen_damage(node, kind, way, used_byte_choose, random, ret_spot);
}

/* Takes the first pack behind a random offset. */
static bool pack_byte_choose(const char *bytes, size_t size, enum damage_way way, uint64_t number,
                             size_t *ret_at)
{
    const size_t margin = way == DAMAGE_ZERO ? DAMAGE_SECTOR_BYTES : 0;
    size_t at = size > 0 ? number % size : 0;
    const size_t pack_bytes = packs_find(bytes, size, &at);

    if (pack_bytes <= 2 * margin) {
        return false;
    }
    *ret_at = at + margin + random_hash(number) % (pack_bytes - 2 * margin);
    return true;
}

size_t damage_pack(struct damage_node node, enum damage_way way, struct random *random,
                   struct damage_spot *ret_spot)
{
    return chosen_damage(node, DAMAGE_SEGMENTS, way, pack_byte_choose, random, ret_spot);
}

/* ---- LMDB's file ---- */

enum {
    PAGE_FLAGS_AT = 10,
    PAGE_LOWER_AT = 12,
    PAGE_HEADER_BYTES = 16,
    PAGE_BRANCH = 1,
    META_PAGE_BYTES_AT = 40,
    META_ROOT_AT = 128,
    META_TRANSACTION_AT = 144,
    ROW_FLAGS_AT = 4,
    ROW_KEY_BYTES_AT = 6,
    ROW_HEADER_BYTES = 8,
    ROW_OVERFLOWS = 1,
    TREE_ROOT_AT = 40,
    TREE_DEPTH_MAX = 8,
    BLOCK_CHECK_BYTES = 8,
    COLUMN_BLOCK_DIRECTORY_BYTES_AT = 8,
    ITEM_BLOCK_DIRECTORY_BYTES_AT = 12, /* A column block has 0 there */
    BLOCK_DIRECTORY_AT = 14,
};

struct image {
    char *bytes;
    size_t size, page_bytes;
};

/* Outside the file all is zero. */
static size_t number_at(const struct image *image, size_t at, size_t length)
{
    uint64_t number = 0;
    if (at < image->size && length <= image->size - at) {
        memcpy(&number, image->bytes + at, length);
    }
    return number;
}

/* The caller frees its bytes. */
static struct image image_read(const char *path)
{
    struct image image = {0};
    image.bytes = whole_file_read(path, &image.size);
    image.page_bytes = number_at(&image, META_PAGE_BYTES_AT, 4);
    return image;
}

static size_t rows_count(const struct image *image, size_t page)
{
    size_t lower = number_at(image, page + PAGE_LOWER_AT, 2);
    return lower > PAGE_HEADER_BYTES ? (lower - PAGE_HEADER_BYTES) / 2 : 0;
}

static size_t row_at(const struct image *image, size_t page, size_t index)
{
    return page + number_at(image, page + PAGE_HEADER_BYTES + 2 * index, 2);
}

static size_t row_data_at(const struct image *image, size_t row)
{
    size_t at = row + ROW_HEADER_BYTES + number_at(image, row + ROW_KEY_BYTES_AT, 2);
    return number_at(image, row + ROW_FLAGS_AT, 2) & ROW_OVERFLOWS
               ? number_at(image, at, 8) * image->page_bytes + PAGE_HEADER_BYTES
               : at;
}

/* Where the newest transaction has the root page of its blocks. */
static size_t root_find(const struct image *image)
{
    const size_t second = image->page_bytes;
    const size_t meta =
        number_at(image, second + META_TRANSACTION_AT, 8) > number_at(image, META_TRANSACTION_AT, 8)
            ? second
            : 0;
    const size_t trees = number_at(image, meta + META_ROOT_AT, 8) * image->page_bytes;
    size_t page = 0, name = 0;

    memcpy(&name, "blocks", 6);
    for (size_t i = 0; i < rows_count(image, trees); i++) {
        size_t row = row_at(image, trees, i);
        if (number_at(image, row + ROW_HEADER_BYTES, 6) == name) {
            page = number_at(image, row_data_at(image, row) + TREE_ROOT_AT, 8) * image->page_bytes;
        }
    }
    return page;
}

/* Where a random live block begins, or 0. */
static size_t block_choose(const struct image *image, struct random *random)
{
    size_t page = root_find(image);

    for (int depth = 0; depth < TREE_DEPTH_MAX && rows_count(image, page) > 0; depth++) {
        size_t row = row_at(image, page, random_below(random, rows_count(image, page)));
        if (!(number_at(image, page + PAGE_FLAGS_AT, 2) & PAGE_BRANCH)) {
            return row_data_at(image, row);
        }
        page = number_at(image, row, 6) * image->page_bytes;
    }
    return 0;
}

size_t damage_index(struct damage_node node, enum damage_way way, struct random *random)
{
    size_t hits = 0;

    damage_pause(node);
    glob_t files = damage_files(node, DAMAGE_WARM);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        const struct image image = image_read(files.gl_pathv[i]);
        size_t block = block_choose(&image, random);
        hits +=
            block == 0 ? 0 : damage_place(files.gl_pathv[i], block + BLOCK_DIRECTORY_AT + 2, way);
        free(image.bytes);
    }
    globfree(&files);
    damage_resume(node);
    return hits;
}

struct live_copies {
    const char *text;
    size_t *offsets;
    size_t n;
};

static void block_search(const struct image *image, size_t row, struct live_copies *copies)
{
    const size_t block = row_data_at(image, row), end = block + number_at(image, row, 4);
    const size_t length = strlen(copies->text);

    for (size_t at = block; at + length <= end && end <= image->size; at++) {
        if (memcmp(image->bytes + at, copies->text, length) != 0) {
            continue;
        }
        if (copies->n < 2) {
            copies->offsets[copies->n] = at;
        }
        copies->n++;
    }
}

static void tree_search(const struct image *image, size_t page, int depth,
                        struct live_copies *copies)
{
    for (size_t i = 0; depth < TREE_DEPTH_MAX && i < rows_count(image, page); i++) {
        const size_t row = row_at(image, page, i);
        if (number_at(image, page + PAGE_FLAGS_AT, 2) & PAGE_BRANCH) {
            tree_search(image, number_at(image, row, 6) * image->page_bytes, depth + 1, copies);
        } else {
            block_search(image, row, copies);
        }
    }
}

size_t damage_live_copies(const char *path, const char *text, size_t ret_offsets[static 2])
{
    const struct image image = image_read(path);
    struct live_copies copies = {.text = text, .offsets = ret_offsets};
    tree_search(&image, root_find(&image), 0, &copies);
    free(image.bytes);
    return copies.n;
}

static size_t directory_bytes(const struct image *image, size_t block)
{
    const size_t of_items = number_at(image, block + ITEM_BLOCK_DIRECTORY_BYTES_AT, 2);
    return of_items > 0 ? of_items : number_at(image, block + COLUMN_BLOCK_DIRECTORY_BYTES_AT, 2);
}

/* Computes the check of tiers/warm/block/block_layout.h without the engine, which may be at fault. */
static bool block_is_intact(const struct image *image, size_t row)
{
    const size_t name = row + ROW_HEADER_BYTES,
                 name_bytes = number_at(image, row + ROW_KEY_BYTES_AT, 2);
    const size_t block = row_data_at(image, row), checked = block + BLOCK_CHECK_BYTES;
    const size_t end = block + BLOCK_DIRECTORY_AT + directory_bytes(image, block);

    if (name + name_bytes > image->size || block > image->size || end > image->size) {
        return false;
    }
    const uint64_t seed = XXH3_64bits(image->bytes + name, name_bytes) + number_at(image, row, 4);
    return number_at(image, block, BLOCK_CHECK_BYTES) ==
           XXH3_64bits_withSeed(image->bytes + checked, end - checked, seed);
}

static bool tree_is_intact(const struct image *image, size_t page, int depth)
{
    const bool is_branch = number_at(image, page + PAGE_FLAGS_AT, 2) & PAGE_BRANCH;
    bool is_intact = depth < TREE_DEPTH_MAX && rows_count(image, page) > 0;

    for (size_t i = 0; is_intact && i < rows_count(image, page); i++) {
        const size_t row = row_at(image, page, i);
        is_intact = is_branch ? tree_is_intact(image, number_at(image, row, 6) * image->page_bytes,
                                               depth + 1)
                              : block_is_intact(image, row);
    }
    return is_intact;
}

/* The block's place would prove nothing: LMDB copies a leaf with its damage. */
bool damage_index_is_gone(struct damage_node node)
{
    damage_pause(node);
    glob_t files = damage_files(node, DAMAGE_WARM);
    bool is_gone = files.gl_pathc > 0;
    for (size_t i = 0; is_gone && i < files.gl_pathc; i++) {
        const struct image image = image_read(files.gl_pathv[i]);
        is_gone = tree_is_intact(&image, root_find(&image), 0);
        free(image.bytes);
    }
    globfree(&files);
    damage_resume(node);
    return is_gone;
}
