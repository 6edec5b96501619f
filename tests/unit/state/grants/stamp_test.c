/* The stamp of users and roles keeps the encoding that nodes have stored. */
#include "state/grants/stamp.h"

#include "lib/test.h"

TEST(a_stamp_has_the_stored_encoding)
{
    assert_int_equal(grants_stamp_encode((struct grants_stamp){.version = 21}), 42);
    assert_int_equal(grants_stamp_encode((struct grants_stamp){.version = 21, .enabled = true}),
                     43);
    assert_int_equal(grants_stamp_decode(43).version, 21);
    assert_true(grants_stamp_decode(43).enabled);
    assert_false(grants_stamp_decode(42).enabled);
}
