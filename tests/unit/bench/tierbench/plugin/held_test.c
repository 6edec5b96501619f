/* The set of held nodes, compared with an array of flags. */
#include "lib/test.h"

#include "lib/random.h"
#include "tierbench/plugin/held.h"

#include <errno.h>

#define N_NODES 3000

static void the_set_agrees_with_flags_while_it_grows_and_shrinks(void **state)
{
    static struct policy_node nodes[N_NODES];
    bool inside[N_NODES] = {0};
    struct random random = random_new();
    struct held held;
    size_t n = 0;

    assert_true(held_open(&held));
    for (unsigned step = 0; step < 200000; step++) {
        size_t i = random_below(&random, 1 + step % N_NODES);
        enum held_state expected = inside[i] ? HELD_INTACT : HELD_ABSENT;
        assert_int_equal(held_find(&held, &nodes[i]), expected);
        n -= inside[i];
        if (random_below(&random, 3) == 0) {
            assert_int_equal(held_remove(&held, &nodes[i]), expected);
            inside[i] = false;
            nodes[i].key_hash = random_next(&random);
        } else {
            assert_int_equal(held_add(&held, &nodes[i]), inside[i] ? -EEXIST : 0);
            inside[i] = true;
        }
        n += inside[i];
        assert_int_equal(held.n, n);
    }
    held_close(&held);
}

static void a_changed_node_and_a_wild_pointer_are_told_apart(void **state)
{
    struct policy_node node = {.key_hash = 7, .size = 100};
    struct held held;

    assert_true(held_open(&held));
    assert_int_equal(held_add(&held, &node), 0);
    assert_int_equal(held_find(&held, (void *)8), HELD_ABSENT);
    assert_int_equal(held_find(&held, (void *)((uintptr_t)&node | 1ULL << 60)), HELD_ABSENT);
    node.size++;
    assert_int_equal(held_find(&held, &node), HELD_CHANGED);
    node = (struct policy_node){.key_hash = 8, .size = 100};
    assert_int_equal(held_remove(&held, &node), HELD_CHANGED);
    assert_int_equal(held_find(&held, &node), HELD_ABSENT);
    held_close(&held);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_set_agrees_with_flags_while_it_grows_and_shrinks),
        cmocka_unit_test(a_changed_node_and_a_wild_pointer_are_told_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
