/* Hints between replicas. */
#include "unit/cluster/replica/nodes_fixture.h"

/* Reads the key on each voter, so that whoever leads has a hint. Returns how many have received some. */
static unsigned read_and_count(struct fixture *fixture)
{
    unsigned n = 0;
    for (int i = 0; i < VOTERS; i++) {
        struct tiers *tiers = fixture->nodes[i].tiers;
        struct tiers_reader *reader = NULL;
        const struct tiers_record *record = NULL;
        struct tiers_stats stats;
        assert_int_equal(tiers_reader_open(tiers, &reader), 0);
        assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, "used", 4, &record), 0);
        tiers_record_release(record);
        tiers_reader_close(reader);
        tiers_stats(tiers, &stats);
        n += stats.hints_received > 0;
    }
    return n;
}

NODES_TEST(the_followers_get_the_leaders_hints)
{
    struct fixture *fixture = *test_state;
    three_nodes(fixture);
    put_settled(fixture, "used", "1");
    wait_for_agreement(fixture);
    REPEAT_UNTIL(read_and_count(fixture) >= VOTERS - 1);
}
