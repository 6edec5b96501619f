/* The plain format of release 0.1.0, without and with a header. */
#include "unit/bench/tierbench/trace/formats/fixture.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static void size_and_operation_may_be_left_out(void **state)
{
    assert_reads("a\nb 7\nc\t9  W\nb,,delete\n a , +0 , Put ,\nc 4294967295 get # why\nb",
                 "plain: A r, B r 7, C w 9, B d, A w 0, C r 4294967295, B r");
    assert_true(got.traits.plain);
    assert_true(got.traits.sample_share == 1);
}

static void a_key_has_the_hash_of_its_text(void **state)
{
    char key[80], text[200];

    /* Each length, because lines are split in blocks. */
    for (size_t length = 1; length < sizeof(key); length++) {
        memset(key, 'k', length);
        snprintf(text, sizeof(text), "%.*s\n%.*s 5", (int)length, key, (int)length, key);
        assert_reads(text, "plain: A r, A r 5");
        assert_int_equal(got.records[0].key_hash, XXH3_64bits(key, length));
    }
    assert_reads("size,key\n1, two words \n", "plain: A r 1");
    assert_int_equal(got.records[0].key_hash, XXH3_64bits("two words", 9));
}

static void comments_empty_lines_and_carriage_returns_are_no_requests(void **state)
{
    assert_reads("\xef\xbb\xbf# a b c\r\n\r\n  \na 1 r\r\n\na\r\n", "plain: A r 1, A r");
}

static void odd_keys_are_keys(void **state)
{
    assert_reads("{user1}:a 5\n[::1] 6\n<a> 7\n\"q 8\n\xe4 9\n*\n",
                 "plain: A r 5, B r 6, C r 7, D r 8, E r 9, F r");
    assert_reads("a\x01x\nb\x01y\n", "plain: A r, B r");
    assert_reads("key|1\nkey|2\n", "plain: A r, B r");
    assert_reads("u|1|a 5\nu|2|a 6\n", "plain: A r 5, B r 6");
    assert_reads("u;1\nu;2\nu;1\n", "plain: A r, B r, A r");
    assert_reads("u|1|a\n", "plain: A r");
    assert_reads("1;2 5\n3;4\n", "plain: A r 5, B r");
    assert_reads("1700000000 1\n1700000001 2\n1700000002 3\n", "plain: A r 1, B r 2, C r 3");
    assert_reads("/a;v=1\n/b;v=2\n", "plain: A r, B r");
    assert_reads("1700000000 4096\n1700000001 4096\n1700000002 4096\n",
                 "plain: A r 4096, B r 4096, C r 4096");
    assert_reads("a 5 w more\n", "plain: A w 5");
    assert_reads_with(OPTIONS("plain", NULL), "{\"a\":1} 5 w more\n", "plain: A w 5");
}

static void what_is_no_request_is_refused_with_its_line(void **state)
{
    assert_refused("a 1 r\na x r\n", ":2: the size");
    assert_refused("a -1\n", ":1: the size");
    assert_refused("a 1:\n", ":1: the size");
    assert_refused("a 4294967296\n", ":1: the size");
    assert_refused("a 18446744073709551617\n", ":1: the size");
    assert_refused("a 1 x\n", ":1: the operation");
    assert_refused("a,1\n,1\n", ":2: no key");
    whole_file_write(path, "a 1\nb\0 1\n", 9);
    assert_file_refused(NO_OPTIONS, ":2: not text");
}

static void a_line_has_a_limit(void **state)
{
    write_repeated("", "a", 6000, "");
    assert_file_refused(NO_OPTIONS, ":1: the line is too long");
    write_repeated("a\n", "0123456789", 130000, "\n");
    assert_file_refused(NO_OPTIONS, ":2: the line is too long");
    write_repeated("key,size,note\na,5,", "x,", 200000, "\nb,6\n");
    read_file(NO_OPTIONS);
    assert_got("plain: A r 5, B r 6");
}

static void a_last_line_that_lacks_fields_is_cut(void **state)
{
    write_repeated("", "a 512 w\n", 30000, "b 51");
    assert_file_refused(NO_OPTIONS, ":30001: the line has fewer fields than all before it (the "
                                    "file ends inside this line and may be cut): 'b 51'");
    write_repeated("key,size,op\n", "a,512,w\n", 10, "b,51");
    assert_file_refused(NO_OPTIONS, ":12: the line has fewer fields");
    write_repeated("", "a 512 w\n", 10, "b 51\n");
    read_file(NO_OPTIONS);
}

static void a_first_line_names_the_columns(void **state)
{
    assert_reads("# note\nx,Op,Key,size\n1,get,k one,10\n2,SET,k two\n3,delete,k one,\n",
                 "plain: A r 10, B w, A d");
    assert_true(got.traits.plain);
    assert_false(got.traits.times);
    assert_reads("key size\na 5\na,6\n", "plain: A r 5, A r 6");
    assert_reads("key,size\na 5\n\"a,6\n", "plain: A r 5, B r 6");
    assert_reads("key\t\tsize\nlong\t5\n", "plain: A r 5");
    assert_reads("key\tsize\top\na b\t\tw\nc 5\n", "plain: A w, B r 5");
    assert_reads("\"key\";\"size\"\na;5\n\"a\";6\n", "plain: A r 5, A r 6");
    assert_reads("key\nkey\n", "plain: A r");
}

static void a_header_gives_time_and_ttl_where_they_are_usable(void **state)
{
    assert_reads("time,key,ttl\n1.5,a,\n2,b,60\nsoon,a,long\n",
                 "plain: A r @1.500000, B r @2 ~60, A r @2");
    assert_true(got.traits.times && got.traits.ttls);
    assert_reads("key,time_ms\na,1500\n", "plain: A r @1.500000");
    assert_reads("timestamp,key,ttl\nnoon,a,1h\n5,b,60\n", "plain: A r, B r");
    assert_false(got.traits.times || got.traits.ttls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(size_and_operation_may_be_left_out),
        cmocka_unit_test(a_key_has_the_hash_of_its_text),
        cmocka_unit_test(comments_empty_lines_and_carriage_returns_are_no_requests),
        cmocka_unit_test(odd_keys_are_keys),
        cmocka_unit_test(what_is_no_request_is_refused_with_its_line),
        cmocka_unit_test(a_line_has_a_limit),
        cmocka_unit_test(a_last_line_that_lacks_fields_is_cut),
        cmocka_unit_test(a_first_line_names_the_columns),
        cmocka_unit_test(a_header_gives_time_and_ttl_where_they_are_usable),
    };
    return cmocka_run_group_tests(tests, set_up, temp_folder_tear_down);
}
