/* Which watchers an erasure sends to the history. */
#include "lib/test.h"

#include "core/watch/erased.h"

#include <string.h>

static struct erased erased = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static struct range_keys keys_of(const char *from, const char *to)
{
    return (struct range_keys){(const unsigned char *)from, (const unsigned char *)to, strlen(from),
                               strlen(to)};
}

static bool touches(const char *from, const char *to, uint64_t after)
{
    const struct range_keys keys = keys_of(from, to);
    return erased_touches(&erased, &keys, after);
}

TEST(only_those_behind_it_who_watch_its_keys_until_it_leaves_the_ring)
{
    const struct range_keys keys = keys_of("c", "e"), others = keys_of("x", "");
    assert_false(touches("", "", 0));
    erased_add(&erased, 10, &keys);
    assert_true(touches("", "", 9) && touches("a", "d", 9) && touches("d", "f", 0));
    assert_false(touches("", "", 10) || touches("a", "c", 9) || touches("e", "", 9));

    for (int i = 1; i < ERASED_MAX; i++) {
        erased_add(&erased, 20, &others);
    }
    assert_true(touches("c", "d", 9) && touches("y", "z", 19));
    assert_false(touches("a", "c", 9) || touches("c", "d", 10));
    erased_add(&erased, 20, &others);
    assert_true(touches("c", "d", 9) && touches("a", "c", 9));
    assert_false(touches("c", "d", 10));
}
