/* Finds a struct from a pointer to one of its members. */
#ifndef TIERKV_BASE_CONTAINER_H
#define TIERKV_BASE_CONTAINER_H

#include <stddef.h>

/* Returns the `type` whose `member` is at `pointer`, which must not be NULL. The result points to
 * const if `pointer` does. A pointer to another type than that of the member does not compile.
 *
 *     struct log_writer *writer = container_of(job, struct log_writer, job);
 */
#define container_of(pointer, type, member)                                                        \
    ((CONTAINER_POINTER(type, pointer, type, member))(                                             \
        (CONTAINER_POINTER(char, pointer, type, member))(pointer)-offsetof(type, member)))

/* The type `target *`, or `const target *` if `pointer` points to const. */
/* clang-format off */
#define CONTAINER_POINTER(target, pointer, type, member)                                           \
    typeof(_Generic((pointer),                                                                     \
                    typeof(((type *)0)->member) *: (target *)0,                                    \
                    const typeof(((type *)0)->member) *: (const target *)0))
/* clang-format on */

#endif
