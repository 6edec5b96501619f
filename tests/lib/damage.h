/* Damages the files of a node, as a bad disk does. Each function that searches returns the number of
 * places that it hit. Assert on it: a test without damage proves nothing. */
#ifndef TIERKV_TESTS_DAMAGE_H
#define TIERKV_TESTS_DAMAGE_H

#include "lib/random.h"

#include <glob.h>
#include <limits.h>
#include <stddef.h>
#include <sys/types.h>

#define DAMAGE_SECTOR_BYTES 512

struct cluster;

struct damage_node {
    const char *directory;
    const char *cold_directory; /* NULL: the default, in `directory` */
    pid_t pid; /* A child that is paused meanwhile, so that no byte moves; 0: it writes nothing */
};

enum damage_kind {
    DAMAGE_WARM,
    DAMAGE_SEGMENTS,
    DAMAGE_HISTORY,
    DAMAGE_HEAT,
    DAMAGE_VITAL,
    DAMAGE_LOG,
    DAMAGE_VOTE,
    DAMAGE_IDENTITY,
    DAMAGE_CURRENT,
    DAMAGE_OWNERS,
    DAMAGE_KINDS,
};

enum damage_way {
    DAMAGE_FLIP, /* One bit */
    DAMAGE_ZERO, /* The sector, with the neighbours in it */
};

struct damage_spot {
    char path[PATH_MAX];
    size_t offset;
};

/* A node of lib/cluster.h with the default `cold-dir`, running or stopped. Valid until it starts or stops. */
struct damage_node damage_node_of(const struct cluster *cluster, size_t index);

/* Damages the middle of every copy of these bytes in the files of that kind, dead copies too. The value must
 * not compress: take it from random_fill(). Returns 0 while it is not there, as before a flush.
 * Where a copy has a flipped bit, the value is not found again, so a later result above 0 shows a new copy.
 * DAMAGE_ZERO also hits the neighbours, or the index, if the value has less than 1,024 bytes.
 * In the index, either way costs the whole block if a user's value has less than 64 bytes. */
size_t damage_value(struct damage_node node, enum damage_kind kind, enum damage_way way,
                    const void *value, size_t length);
/* How many intact copies the files of that kind have. */
size_t damage_value_count(struct damage_node node, enum damage_kind kind, const void *value,
                          size_t length);
/* Damages the directory of one live block of the warm index. Returns 0 before the first flush. */
size_t damage_index(struct damage_node node, enum damage_way way, struct random *random);
/* Whether each live block has an intact directory. After damage_index() it proves that the block has been replaced. */
bool damage_index_is_gone(struct damage_node node);
/* Finds a text in the live blocks of a warm file, and so skips its copies on pages that are free again.
 * Returns the number of copies, and the offsets of the first two. */
size_t damage_live_copies(const char *path, const char *text, size_t ret_offsets[static 2]);
/* Damages a random byte that is not zero, in a random file of that kind. It may be a dead one.
 * `ret_spot` may be NULL. */
size_t damage_anywhere(struct damage_node node, enum damage_kind kind, enum damage_way way,
                       struct random *random, struct damage_spot *ret_spot);
/* Damages a random pack of a random segment, and nothing outside that pack. It may be a dead one. */
size_t damage_pack(struct damage_node node, enum damage_way way, struct random *random,
                   struct damage_spot *ret_spot);

/* For tests that choose their own places. */
const char *damage_kind_name(enum damage_kind kind);
/* The caller calls globfree(). */
glob_t damage_files(struct damage_node node, enum damage_kind kind);
/* Returns 0 if no byte has changed, or the file is gone. */
size_t damage_place(const char *path, size_t offset, enum damage_way way);
void damage_pause(struct damage_node node);
void damage_resume(struct damage_node node);

#endif
