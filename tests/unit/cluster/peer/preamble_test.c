/* How connections between peers begin. */
#include "lib/test.h"

#include "base/cluster_version_table.h"
#include "cluster/peer/preamble.h"
#include "lib/random.h"

#include <string.h>

static struct preamble example(void)
{
    return (struct preamble){.kind = PREAMBLE_RAFT,
                             .cluster_id = 0x0123456789abcdef,
                             .source = 17,
                             .destination = UINT64_C(1) << 61,
                             .incarnation = 42,
                             .address = "[::1]:8089"};
}

TEST(what_was_said_is_understood)
{
    const struct preamble said = example();
    unsigned char bytes[PREAMBLE_BYTES];
    struct preamble heard;
    preamble_encode(&said, bytes);
    assert_true(preamble_decode(bytes, &heard));
    assert_int_equal(heard.kind, said.kind);
    assert_true(heard.cluster_id == said.cluster_id && heard.source == said.source);
    assert_true(heard.destination == said.destination && heard.incarnation == said.incarnation);
    assert_string_equal(heard.address, said.address);
    assert_true(heard.confirmed_term == 0 && heard.confirmed_index == 0);
}

TEST(what_is_confirmed_stands_behind_an_address_that_leaves_room)
{
    struct preamble said = example(), heard;
    unsigned char bytes[PREAMBLE_BYTES];
    said.confirmed_term = 7;
    said.confirmed_index = UINT64_C(1) << 40;
    preamble_encode(&said, bytes);
    assert_memory_equal(bytes + 280, "TKVPCONF\7\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0", 24);
    assert_true(preamble_decode(bytes, &heard));
    assert_true(heard.confirmed_term == 7 && heard.confirmed_index == said.confirmed_index);
    assert_string_equal(heard.address, said.address);
    for (size_t length = 200; length < PREAMBLE_ADDRESS_BYTES; length++) {
        memset(said.address, 'a', length);
        preamble_encode(&said, bytes);
        assert_true(preamble_decode(bytes, &heard));
        assert_string_equal(heard.address, said.address);
        assert_int_equal(heard.cluster_version, CLUSTER_VERSION_NOW);
        assert_int_equal(heard.confirmed_term, length < 232 ? 7 : 0);
    }
}

TEST(the_bytes_are_the_documented_ones)
{
    struct preamble said = example();
    unsigned char bytes[PREAMBLE_BYTES];
    said.is_probe = true;
    preamble_encode(&said, bytes);
    assert_memory_equal(bytes, "TKVP\1\0\1\0\xef\xcd\xab\x89\x67\x45\x23\x01\x11", 17);
    assert_memory_equal(bytes + 40, "\12\0\0\0\0\0\0\0[::1]:8089", 18);
    assert_int_equal(bytes[58], CLUSTER_VERSION_NOW);
    said.version_needed = 7; /* Release 0.8 reads only version 1, and 0.9 also version 2 */
    preamble_encode(&said, bytes);
    assert_memory_equal(bytes, "TKVP\2\0", 6);
    said.version_needed = 8;
    preamble_encode(&said, bytes);
    assert_memory_equal(bytes, "TKVP\3\0", 6);
}

static void assert_refused_with(size_t at, unsigned char value)
{
    const struct preamble said = example();
    unsigned char bytes[PREAMBLE_BYTES];
    struct preamble heard;
    preamble_encode(&said, bytes);
    bytes[at] = value;
    assert_false(preamble_decode(bytes, &heard));
}

TEST(another_protocol_version_or_kind_is_refused)
{
    assert_refused_with(0, 'G');
    assert_refused_with(4, 2);
    assert_refused_with(6, 3);
}

TEST(a_preamble_that_needs_a_later_release_is_refused)
{
    struct preamble said = example(), heard;
    unsigned char bytes[PREAMBLE_BYTES];
    said.version_needed = CLUSTER_VERSION_NOW;
    preamble_encode(&said, bytes);
    assert_true(preamble_decode(bytes, &heard));
    assert_int_equal(heard.version_needed, CLUSTER_VERSION_NOW);
    said.version_needed++;
    preamble_encode(&said, bytes);
    assert_false(preamble_decode(bytes, &heard));
}

TEST(an_address_must_be_a_text_of_its_length)
{
    assert_refused_with(40, 0);
    assert_refused_with(41, 1);
    assert_refused_with(48, 0);
}

TEST(no_bytes_do_harm)
{
    struct random random = random_new();
    unsigned char bytes[PREAMBLE_BYTES];
    struct preamble heard;
    for (int i = 0; i < 100000; i++) {
        const struct preamble said = example();
        preamble_encode(&said, bytes);
        for (int changes = 0; changes < 3; changes++) {
            bytes[random_below(&random, sizeof(bytes))] = (unsigned char)random_next(&random);
        }
        if (preamble_decode(bytes, &heard)) {
            assert_true(strlen(heard.address) < sizeof(heard.address) && heard.source != 0);
        }
    }
}
