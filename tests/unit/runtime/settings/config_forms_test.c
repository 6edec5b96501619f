/* Settings as people, editors and other programs write them. */
#include "lib/test.h"

#include "config_fixture.h"

/* A file with these bytes. */
static const char *file_of(const void *bytes, size_t size)
{
    whole_file_write(file_path, bytes, size);
    return file_path;
}

/* ---------------------------------------------------------------------------------- the file */

static const char plain[] = "data_dir: /tmp/h\xc3\xa9\nhot_bytes: 512MiB\ncurve: false\n";

static void assert_plain(struct loaded loaded)
{
    assert_loads(&loaded);
    assert_int_equal(loaded.config.hot_bytes, 512 << 20);
    assert_false(loaded.config.curve);
    config_close(&loaded.config);
}

TEST_GROUP(make_file_path, remove_file)

TEST(a_file_may_have_any_mark_and_line_end)
{
    static const char *const ends[] = {"\n", "\r\n", "\r"};
    static const char *const marks[] = {"", "\xef\xbb\xbf"};
    for (size_t i = 0; i < 6; i++) {
        char text[256];
        const char *end = ends[i % 3];
        const int length = snprintf(text, sizeof(text), "%shot_bytes: 512MiB  %s%scurve: false%s",
                                    marks[i / 3], end, end, end);
        assert_plain(LOAD("--config", file_of(text, (size_t)length)));
    }
}

TEST(a_file_may_be_utf16_only_with_a_mark)
{
    for (size_t i = 0; i < 4; i++) {
        const bool big = i % 2 == 1, marked = i / 2 == 1;
        unsigned char bytes[256];
        size_t size = 0;
        if (marked) {
            bytes[size++] = big ? 0xfe : 0xff;
            bytes[size++] = big ? 0xff : 0xfe;
        }
        for (const char *at = strstr(plain, "hot_bytes"); *at != '\0'; at++) {
            bytes[size++] = big ? 0 : (unsigned char)*at;
            bytes[size++] = big ? (unsigned char)*at : 0;
        }
        if (marked) {
            assert_plain(LOAD("--config", file_of(bytes, size)));
        } else {
            REFUSED(LOAD("--config", file_of(bytes, size)), "line 1, column ", "not UTF-8");
        }
    }
}

TEST(another_encoding_is_named_with_its_line)
{
    REFUSED(LOAD("--config", file_with("node_id: a\ncold_dir: /tmp/h\xe9\n")), file_path,
            "line 2, column 17", "not UTF-8");
}

TEST(names_may_be_written_as_flags_are)
{
    static const char *const names[] = {"hot_bytes", "hot-bytes", "Hot_Bytes", "hotBytes"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char text[64];
        snprintf(text, sizeof(text), "%s: 512MiB\ncurve: No\n", names[i]);
        assert_plain(LOAD("--config", file_with(text)));
        snprintf(text, sizeof(text), "--%s=512MiB", names[i]);
        assert_plain(LOAD(text, "--curve=No"));
    }
}

TEST(a_share_may_be_a_decimal_number_or_per_cent)
{
    struct loaded forms[] = {LOAD("--access-trace-sample=0.025"),
                             LOAD("--access-trace-sample", "2.5 %"),
                             LOAD("--config", file_with("access_trace_sample: 0.025\n"))};
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        assert_loads(&forms[i]);
        assert_int_equal(forms[i].config.access_trace_sample, 25000);
        config_close(&forms[i].config);
    }
    REFUSED(LOAD("--access-trace-sample=0"), "a share from 0.000001 to 1");
    REFUSED(LOAD("--access-trace-sample=10"), "such as 0.01 or 1%");
    REFUSED(LOAD("--access-trace-sample=1/100"), "a share");
    REFUSED(LOAD("--access-trace=/a", "--audit-log=/a"), "must not be the file of audit_log");
}

TEST(a_mistake_is_named_with_its_place)
{
    static const struct {
        const char *text, *line, *message;
    } slips[] = {
        {"hot_bytes:512MiB\n", "line 1, column 1", "of the form \"name: value\""},
        {"node_id: a\nhot_bytes:512MiB\n", "line 3", "simple key that begins in line 2"},
        {"\ufeffnode_id: é\r\ncurve: a: b\r\n", "line 2, column 9", "(at ':')"},
        {"node_id: a\njoin:\n\t- a:1\n", "line 3, column 1", "(at U+0009)"},
        {"node_id: a\r\n\x1a", "line 2, column 1", "(at U+001A)"},
        {"```yaml\nnode_id: a\n```\n", "line 1, column 1", "(at '`')"},
        {"node_id: a\njoin:\n  - 10.0.0.1: 8091\n", "line 3", "join: "},
        {"hot_bytes: [1MiB]\n", "line 1", "hot_bytes takes one value, not a list"},
        {"node_id: a\nhot_bytes: 1MiB\ncurve: true\nhot-bytes: 2MiB\n", "line 4",
         "hot_bytes is already set in line 2"},
        {"tierkv:\n  node_id: a\n", "line 1", "unknown setting tierkv"},
        {"\n\nhot_bytes: 1\n", "line 3", "hot_bytes"},
        {"node_id: b\nheartbeat: 600ms\n", "line 2", "half of election_timeout"},
    };
    for (size_t i = 0; i < sizeof(slips) / sizeof(slips[0]); i++) {
        REFUSED(LOAD("--config", file_with(slips[i].text)), file_path, slips[i].line,
                slips[i].message);
    }
}

TEST(an_alias_in_the_file_stands_for_its_text)
{
    struct loaded loaded = LOAD("--config", file_with("node_id: &a x\ncold_dir: *a\n"));
    assert_loads(&loaded);
    assert_string_equal(loaded.config.cold_dir, "x");
    config_close(&loaded.config);
}

/* -------------------------------------------------------------------------------------- values */

TEST(lists_may_be_written_in_many_ways)
{
    static const char *const files[] = {"join: a:1,b:2\n",
                                        "join: a:1, b:2\n",
                                        "join: [a:1, b:2]\n",
                                        "join: \"a:1 b:2 \"\n",
                                        "join:\n- a:1\n- \"b:2\"\n",
                                        "join: >\n  a:1,\n  b:2\n",
                                        "{\"join\": [\"a:1\",\"b:2\"]}"};
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct loaded loaded = LOAD("--config", file_with(files[i]));
        assert_loads(&loaded);
        assert_string_equal(loaded.config.join, "a:1,b:2");
        config_close(&loaded.config);
    }
    struct loaded loaded = LOAD("--join=a:1", "--join", "b:2", "--tier-prices=1, 2, 3",
                                "--tier-prices", "3 2 1", "--node-id=a", "--node-id=b");
    assert_loads(&loaded);
    assert_string_equal(loaded.config.join, "a:1,b:2");
    assert_string_equal(loaded.config.tier_prices, "3,2,1");
    assert_string_equal(loaded.config.node_id, "b");
    config_close(&loaded.config);
    loaded = LOAD("--config", file_with("tier_prices: [4, 0.1, 0.02]\njoin: []\n"));
    assert_loads(&loaded);
    assert_string_equal(loaded.config.tier_prices, "4,0.1,0.02");
    assert_string_equal(loaded.config.join, "");
    config_close(&loaded.config);
}

TEST(true_and_false_have_many_words)
{
    static const char *const words[][2] = {{"false", "true"}, {"FALSE", "TRUE"}, {"no", "Yes"},
                                           {"Off", "on"},     {"0", "1"},        {"n", "Y"}};
    for (size_t i = 0; i < 2 * sizeof(words) / sizeof(words[0]); i++) {
        const char *word = words[i / 2][i % 2];
        char text[64];
        snprintf(text, sizeof(text), "curve: %s\n", word);
        /* The default is true for one and false for the other. */
        struct loaded loaded = LOAD("--config", file_with(text), "--force-new-cluster", word);
        assert_loads(&loaded);
        assert_int_equal(loaded.config.curve, i % 2);
        assert_int_equal(loaded.config.force_new_cluster, i % 2);
        config_close(&loaded.config);
    }
}

TEST(sizes_are_read_as_people_write_them)
{
    static const char *const texts[] = {"512MiB",     "512M",      "512 MB",      "512mb",
                                        "512 Mi",     "0.5G",      "0.5 GiB",     "524288K",
                                        "0.50g",      "524_288 k", "536_870_912", "5.36870912e+08",
                                        "536870912b", " 512M ",    "536870912\r", "512\xc2\xa0MB"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        setenv("TIERKV_HOT_BYTES", texts[i], 1);
        struct loaded loaded = LOAD();
        unsetenv("TIERKV_HOT_BYTES");
        assert_loads(&loaded);
        assert_int_equal(loaded.config.hot_bytes, 512 << 20);
        config_close(&loaded.config);
    }
}

TEST(times_and_numbers_are_read_as_people_write_them)
{
    static const char *const texts[] = {"90s",   "90 sec",   "1.5m",      "1.5 min", "90000ms",
                                        "1m30s", "1 M 30 S", "90_000 ms", "0.025h",  "9e4ms"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct loaded loaded = LOAD("--idle-timeout", texts[i]);
        assert_loads(&loaded);
        assert_int_equal(loaded.config.idle_timeout, 90000);
        config_close(&loaded.config);
    }
    struct loaded loaded = LOAD("--connections-max=1e+05", "--scrub-interval=7d");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.connections_max, 100000);
    assert_int_equal(loaded.config.scrub_interval, 7 * 86400000);
    config_close(&loaded.config);
}

TEST(a_number_with_two_meanings_is_refused)
{
    REFUSED(LOAD("--connections-max=10.000"), "connections_max", "10.000");
    REFUSED(LOAD("--warm-map-bytes=1.024TiB"), "warm_map_bytes", "1.024TiB");
    REFUSED(LOAD("--idle-timeout=1m30"), "idle_timeout", "1m30");
    struct loaded loaded = LOAD("--hot-bytes=0.125G");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.hot_bytes, 128 << 20);
    config_close(&loaded.config);
}

TEST(choices_may_be_in_any_letter_case)
{
    struct loaded loaded = LOAD("--log-level=WARN", "--policy", "LRU", "--log-format=Json");
    assert_loads(&loaded);
    assert_string_equal(loaded.config.log_level, "warning");
    assert_string_equal(loaded.config.policy, "lru");
    assert_string_equal(loaded.config.log_format, "json");
    config_close(&loaded.config);
}

TEST(quotes_around_a_variable_are_no_part_of_it)
{
    setenv("TIERKV_NODE_ID", "\"a\"", 1);
    setenv("TIERKV_COLD_DIR", "'/tmp/a b'\r", 1);
    setenv("TIERKV_HOT_BYTES", "\"512M\"", 1);
    struct loaded loaded = LOAD();
    unsetenv("TIERKV_NODE_ID");
    unsetenv("TIERKV_COLD_DIR");
    unsetenv("TIERKV_HOT_BYTES");
    assert_loads(&loaded);
    assert_string_equal(loaded.config.node_id, "a");
    assert_string_equal(loaded.config.cold_dir, "/tmp/a b");
    assert_int_equal(loaded.config.hot_bytes, 512 << 20);
    config_close(&loaded.config);
}

TEST(a_tilde_that_no_shell_replaced_is_refused)
{
    REFUSED(LOAD("--config", file_with("cold_dir: ~/cold\n")), "cold_dir",
            "only a shell replaces ~", "/cold");
}
