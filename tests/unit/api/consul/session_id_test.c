/* Ids of sessions and the numbers of their leases. */
#include "api/consul/session_id.h"

#include "lib/test.h"
#include "state/catalog/item.h"

#include <string.h>

TEST(an_id_names_its_lease)
{
    char id[SESSION_ID_BYTES];

    for (unsigned i = 0; i < 1000; i++) {
        uint64_t lease = session_lease_new();
        session_id_print(lease, id);
        assert_int_equal(strlen(id), SESSION_ID_BYTES - 1);
        assert_int_equal(session_id_read(id, strlen(id)), lease);
        assert_true(lease > 0 && lease <= INT64_MAX);
    }
}

TEST(other_ids_name_none)
{
    static const char *const ids[] = {"", "x", "adf4238a-882b-9ddc-4a9d-5b6758e4159e",
                                      "00000000-0000-0000-0000-000000000000",
                                      "zzzzzzzz-zzzz-zzzz-zzzz-zzzzzzzzzzzz"};

    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        assert_int_equal(session_id_read(ids[i], strlen(ids[i])), 0);
    }
}

TEST(no_id_names_the_timer_of_a_check)
{
    char id[SESSION_ID_BYTES];

    session_id_print(CATALOG_TIMER_FIRST + 1, id);
    assert_int_equal(session_id_read(id, strlen(id)), 0);
}
