#include "lib/test.h"

#include "config_fixture.h"
#include "runtime/settings/config_name.h"
#include "runtime/settings/config_value.h"

/* ----------------------------------------------------------------------------------- precedence */

TEST_GROUP(make_file_path, remove_file)

TEST(nothing_given_leaves_the_defaults)
{
    struct loaded loaded = LOAD();
    assert_loads(&loaded);
    assert_int_equal(loaded.action, CONFIG_RUN);
    assert_string_equal(loaded.config.data_dir, "/d");
    assert_string_equal(loaded.config.http_listen, "127.0.0.1:8091");
    assert_string_equal(loaded.config.join, "");
    assert_int_equal(loaded.config.max_value_bytes, 1536 << 10);
    assert_int_equal(loaded.config.request_timeout, 10000);
    assert_true(loaded.config.warm_map_bytes == UINT64_C(1) << 40);
    assert_true(loaded.config.direct_io);
    assert_int_equal(loaded.config.sources[CONFIG_SETTING_join], CONFIG_FROM_DEFAULT);
    assert_int_equal(loaded.config.sources[CONFIG_SETTING_data_dir], CONFIG_FROM_FLAG);
    config_close(&loaded.config);
}

TEST(a_flag_beats_the_environment_which_beats_the_file)
{
    const char *path = file_with("hot_bytes: 1GiB\nheartbeat: 10ms\nnode_id: from-file\n");
    setenv("TIERKV_HEARTBEAT", "20ms", 1);
    setenv("TIERKV_NODE_ID", "from-environment", 1);
    struct loaded loaded = LOAD("--config", path, "--node-id", "from-flag");
    unsetenv("TIERKV_HEARTBEAT");
    unsetenv("TIERKV_NODE_ID");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.hot_bytes, 1 << 30);
    assert_int_equal(loaded.config.heartbeat, 20);
    assert_string_equal(loaded.config.node_id, "from-flag");
    assert_int_equal(loaded.config.sources[CONFIG_SETTING_hot_bytes], CONFIG_FROM_FILE);
    assert_int_equal(loaded.config.sources[CONFIG_SETTING_heartbeat], CONFIG_FROM_ENVIRONMENT);
    assert_int_equal(loaded.config.sources[CONFIG_SETTING_node_id], CONFIG_FROM_FLAG);
    config_close(&loaded.config);
}

static void assert_data_dir(const char *state_directory, const char *file, const char *expected)
{
    char *argv[] = {(char[]){"tierkvd"}, (char[]){"--print-config"}};
    struct loaded loaded = {0};
    setenv("STATE_DIRECTORY", state_directory, 1);
    setenv("TIERKV_CONFIG", file_with(file), 1);
    loaded.result = config_load(&loaded.config, 2, argv, &loaded.action, loaded.error_text,
                                sizeof(loaded.error_text));
    unsetenv("STATE_DIRECTORY");
    unsetenv("TIERKV_CONFIG");
    assert_loads(&loaded);
    assert_string_equal(loaded.config.data_dir, expected);
    config_close(&loaded.config);
}

TEST(one_state_directory_is_the_default_of_data_dir)
{
    assert_data_dir("/state", "", "/state");
    assert_data_dir("/state", "data_dir: /ssd\n", "/ssd");
    assert_data_dir("/one:/two", "", "");
}

TEST(an_empty_environment_variable_counts_as_not_set)
{
    setenv("TIERKV_HEARTBEAT", "", 1);
    struct loaded loaded = LOAD();
    unsetenv("TIERKV_HEARTBEAT");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.heartbeat, 100);
    config_close(&loaded.config);
}

TEST(the_file_may_be_named_in_the_environment)
{
    setenv("TIERKV_CONFIG", file_with("http_loops: 3\n"), 1);
    struct loaded loaded = LOAD();
    unsetenv("TIERKV_CONFIG");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.http_loops, 3);
    config_close(&loaded.config);
}

TEST(a_file_of_comments_only_changes_nothing)
{
    struct loaded loaded = LOAD("--config", file_with("# nothing yet\n"));
    assert_loads(&loaded);
    config_close(&loaded.config);
}

/* --------------------------------------------------------------------------------------- values */

TEST(sizes_times_and_flags_take_their_units)
{
    struct loaded loaded =
        LOAD("--hot-bytes=3MiB", "--warm-bytes", "2TiB", "--warm-map-bytes=4TiB",
             "--max-value-bytes=4096", "--idle-timeout=2m", "--request-timeout=1500ms",
             "--drain-timeout=0", "--direct-io=false");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.hot_bytes, 3 << 20);
    assert_true(loaded.config.warm_bytes == UINT64_C(2) << 40);
    assert_int_equal(loaded.config.max_value_bytes, 4096);
    assert_int_equal(loaded.config.idle_timeout, 120000);
    assert_int_equal(loaded.config.request_timeout, 1500);
    assert_int_equal(loaded.config.drain_timeout, 0);
    assert_false(loaded.config.direct_io);
    config_close(&loaded.config);
    loaded = LOAD("--direct-io");
    assert_loads(&loaded);
    assert_true(loaded.config.direct_io);
    config_close(&loaded.config);
}

TEST(only_the_default_idle_timeout_gets_a_grace)
{
    struct loaded loaded = LOAD("--direct-io");
    assert_loads(&loaded);
    assert_int_equal(loaded.config.idle_timeout + config_idle_grace_ms(&loaded.config), 75000);
    config_close(&loaded.config);
    loaded = LOAD("--idle-timeout=60s");
    assert_loads(&loaded);
    assert_int_equal(config_idle_grace_ms(&loaded.config), 0);
    config_close(&loaded.config);
}

TEST(a_bad_number_names_setting_source_and_range)
{
    static const char *const bad[] = {"",    "x",    "-1",  "+1",   "1.5",
                                      "1,0", "0x10", "257", "1KiB", "18446744073709551617"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        REFUSED(LOAD("--http-loops", bad[i]), "http_loops", "flag --http-loops", bad[i],
                "from 0 to 256");
    }
}

TEST(a_bad_size_names_setting_source_and_range)
{
    static const char *const bad[] = {"0",           "17MiB",  "MiB", "16777215TiB",
                                      "20000000TiB", "1,5MiB", "1 2", "1MiB1"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        setenv("TIERKV_MAX_VALUE_BYTES", bad[i], 1);
        struct loaded loaded = LOAD();
        unsetenv("TIERKV_MAX_VALUE_BYTES");
        REFUSED(loaded, "max_value_bytes", "environment variable TIERKV_MAX_VALUE_BYTES", bad[i],
                "from 1 to 16MiB");
    }
}

TEST(a_bad_time_names_setting_source_and_range)
{
    static const char *const bad[] = {"4ms", "11m", "1d", "ms", "-5s"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        char text[64];
        snprintf(text, sizeof(text), "heartbeat: \"%s\"\n", bad[i]);
        REFUSED(LOAD("--config", file_with(text)), "heartbeat", "file ", file_path, bad[i],
                "from 5ms to 10s");
    }
}

TEST(a_bad_flag_or_choice_names_what_is_allowed)
{
    REFUSED(LOAD("--direct-io=maybe"), "direct_io", "--direct-io", "maybe", "true or false");
    REFUSED(LOAD("--log-level=loud"), "log_level", "--log-level", "loud",
            "one of debug,info,warning,error");
    REFUSED(LOAD("--log-level=inf"), "log_level");
    REFUSED(LOAD("--log-level=debug,info"), "log_level");
    REFUSED(LOAD("--policy="), "policy", "one of lru");
}

TEST(a_bad_text_names_what_is_allowed)
{
    char long_text[70];
    memset(long_text, 'n', sizeof(long_text));
    long_text[65] = '\0';
    REFUSED(LOAD("--node-id", long_text), "node_id", "--node-id", "0 to 64 bytes");
    REFUSED(LOAD("--cold-dir", "a\nb"), "cold_dir", "printable UTF-8");
    REFUSED(LOAD("--cold-dir", "\xff"), "cold_dir", "printable UTF-8");
    REFUSED(LOAD("--node-id", "a b"), "node_id", "--node-id", "letters");
}

TEST(addresses_are_checked_before_anything_starts)
{
    static const char *const bad[] = {"localhost", "8091",  ":8091", "a:b",   "a:70000",   "a:",
                                      "::1:8091",  "[::1]", "[x]:1", "a b:1", "http://a:1"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        REFUSED(LOAD("--http-listen", bad[i]), "http_listen", "--http-listen", "HOST:PORT");
        REFUSED(LOAD("--raft-listen", bad[i]), "raft_listen", "--raft-listen", "HOST:PORT");
        REFUSED(LOAD("--http-address", bad[i]), "http_address", "HOST:PORT");
        REFUSED(LOAD("--join", bad[i]), "join", "HOST:PORT");
    }
    REFUSED(LOAD("--join", "a:1,,b:2"), "join", "commas");
    REFUSED(LOAD("--join", "a:1,"), "join", "commas");
    struct loaded loaded = LOAD("--http-listen=[::1]:0", "--raft-listen=node-1.example:1",
                                "--join=a:1,[::1]:2,https://1.2.3.4:3");
    assert_loads(&loaded);
    config_close(&loaded.config);
}

TEST(a_wildcard_needs_an_address_for_others)
{
    REFUSED(LOAD("--http-listen=0.0.0.0:8091"), "http_listen", "set http_address");
    REFUSED(LOAD("--http-listen=[::]:8091"), "http_listen", "set http_address");
    REFUSED(LOAD("--raft-listen=0.0.0.0:8089"), "raft_listen", "set raft_address");
    REFUSED(LOAD("--http-address=0.0.0.0:8091"), "http_address");
    struct loaded loaded = LOAD("--http-listen=0.0.0.0:8091", "--http-address=node1:8091");
    assert_loads(&loaded);
    config_close(&loaded.config);
}

TEST(settings_that_contradict_each_other_are_refused)
{
    REFUSED(LOAD("--heartbeat=600ms"), "heartbeat", "half of election_timeout", "1000ms");
    REFUSED(LOAD("--operations-bytes-max=1MiB"), "operations_bytes_max", "max_body_bytes");
    REFUSED(LOAD("--warm-map-bytes=1GiB"), "warm_map_bytes", "warm_bytes");
}

TEST(the_version_of_etcd_is_three_numbers)
{
    REFUSED(LOAD("--etcd-version=3.5.26-rc"), "etcd_version", "3.MINOR.PATCH");
    REFUSED(LOAD("--etcd-version=v3.5.26"), "etcd_version", "3.MINOR.PATCH");
    REFUSED(LOAD("--etcd-version=3.526"), "etcd_version", "3.MINOR.PATCH");
}

TEST(operations_have_room_for_the_largest_write)
{
    struct loaded loaded =
        LOAD("--max-body-bytes=974832", "--max-value-bytes=1048025", "--operations-bytes-max=1MiB");
    assert_loads(&loaded);
    config_close(&loaded.config);
    REFUSED(LOAD("--max-body-bytes=974833", "--operations-bytes-max=1MiB", "--max-value-bytes=1"),
            "operations_bytes_max", "at least 1048577", "max_body_bytes (974833)");
    REFUSED(LOAD("--max-body-bytes=64", "--operations-bytes-max=1MiB", "--max-value-bytes=1048026"),
            "operations_bytes_max", "at least 1048577", "max_value_bytes (1048026)");
    loaded = LOAD("--max-body-bytes=64MiB"); /* Then the room is made */
    assert_loads(&loaded);
    assert_int_equal(loaded.config.operations_bytes_max, 0);
    config_close(&loaded.config);
}

TEST(prices_and_latencies_are_three_numbers)
{
    static const char *const bad[] = {"a,b,c",   "1,2,",    "1,2,3,4",  "1,-2,3",
                                      "1,2,nan", "1,2,0x3", "1,2.3.4,5"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        REFUSED(LOAD("--print-config", "--tier-prices", bad[i]),
                "tier_prices (flag --tier-prices): ");
        REFUSED(LOAD("--tier-latencies", bad[i]), "tier_latencies (flag --tier-latencies): ");
    }
    REFUSED(LOAD("--tier-latencies=9,8,7"), "tier_latencies", "\"9,8,7\" must be three rising");
    struct loaded loaded = LOAD("--tier-prices=9,8.5,.7", "--tier-latencies=1,1,1");
    assert_loads(&loaded);
    config_close(&loaded.config);
}

/* ------------------------------------------------------------------------------------- mistakes */

TEST(an_unknown_name_is_named_with_a_suggestion)
{
    REFUSED(LOAD("--hot-byts=1MiB"), "unknown flag --hot-byts", "--hot-bytes?");
    REFUSED(LOAD("--confg=x"), "unknown flag --confg", "--config?");
    REFUSED(LOAD("--frobnicate"), "unknown flag --frobnicate", "--help");
    REFUSED(LOAD("--config", file_with("hot_bite: 1\n")), file_path, "line 1",
            "unknown setting hot_bite", "hot_bytes?");
    REFUSED(LOAD("--config", file_with("frobnicate: 1\n")), "unknown setting frobnicate");
    setenv("TIERKV_HOT_BYTE", "1MiB", 1);
    struct loaded loaded = LOAD();
    unsetenv("TIERKV_HOT_BYTE");
    REFUSED(loaded, "TIERKV_HOT_BYTE;", "TIERKV_HOT_BYTES?");
}

TEST(variables_of_others_are_left_alone)
{
    setenv("TIERKV_SERVICE_HOST", "10.0.0.1", 1);
    setenv("TIERKV_PORT_8091_TCP_ADDR", "10.0.0.1", 1);
    setenv("TIERKV_ENDPOINTS", "a:1", 1);
    struct loaded loaded = LOAD();
    unsetenv("TIERKV_SERVICE_HOST");
    unsetenv("TIERKV_PORT_8091_TCP_ADDR");
    unsetenv("TIERKV_ENDPOINTS");
    assert_loads(&loaded);
    config_close(&loaded.config);
}

TEST(arguments_that_are_no_flags_are_refused)
{
    REFUSED(LOAD("start"), "unexpected argument start");
    REFUSED(LOAD("--"), "unexpected argument --");
    REFUSED(LOAD("--hot-bytes"), "--hot-bytes needs a value");
    REFUSED(LOAD("--config"), "--config needs a value");
}

TEST(a_file_that_is_no_mapping_is_refused)
{
    static const char *const bad[] = {"- a\n", "just text\n", "node_id: a\nhot_bytes: \"1\n"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        REFUSED(LOAD("--config", file_with(bad[i])), file_path, "line ", "column ",
                i < 2 ? "of the form \"name: value\"" : "quoted scalar that begins in line 2");
    }
}

TEST(an_unquoted_null_in_the_file_counts_as_not_set)
{
    static const char *const nulls[] = {"~", "null", "Null", "NULL", "", "# nothing"};
    for (size_t i = 0; i < sizeof(nulls) / sizeof(nulls[0]); i++) {
        char text[128];
        snprintf(text, sizeof(text), "heartbeat: 50ms\nnode_id: %s\nhttp_loops: %s\n", nulls[i],
                 nulls[i]);
        struct loaded loaded = LOAD("--config", file_with(text));
        assert_loads(&loaded);
        assert_string_equal(loaded.config.node_id, "");
        assert_int_equal(loaded.config.sources[CONFIG_SETTING_node_id], CONFIG_FROM_DEFAULT);
        assert_int_equal(loaded.config.sources[CONFIG_SETTING_http_loops], CONFIG_FROM_DEFAULT);
        assert_int_equal(loaded.config.heartbeat, 50);
        config_close(&loaded.config);
    }
    struct loaded loaded = LOAD("--config", file_with("node_id: \"null\"\ncold_dir: '~'\n"));
    assert_loads(&loaded);
    assert_string_equal(loaded.config.node_id, "null");
    assert_string_equal(loaded.config.cold_dir, "~");
    config_close(&loaded.config);
    REFUSED(LOAD("--config", file_with("frobnicate: ~\n")), "unknown setting frobnicate");
}

TEST(a_second_document_in_the_file_is_refused)
{
    REFUSED(LOAD("--config", file_with("---\nnode_id: a\n---\nnode_id: b\n")), file_path, "line 3",
            "second document");
    struct loaded loaded = LOAD("--config", file_with("---\nnode_id: a\n...\n"));
    assert_loads(&loaded);
    assert_string_equal(loaded.config.node_id, "a");
    config_close(&loaded.config);
}

TEST(a_nul_byte_in_the_file_is_refused)
{
    REFUSED(LOAD("--config", file_with("node_id: a\ncold_dir: \"/tmp/a\\0b\"\n")), "cold_dir",
            file_path, "line 2", "NUL byte");
    REFUSED(LOAD("--config", file_with("\"cold_dir\\0x\": /tmp\n")), file_path, "NUL byte");
}

TEST(a_file_that_cannot_be_read_is_named_with_the_cause)
{
    REFUSED(LOAD("--config", "/nonexistent/x.yaml"), "/nonexistent/x.yaml",
            "No such file or directory");
    REFUSED(LOAD("--config", "/tmp"), "/tmp", "Is a directory");
}

TEST(running_without_a_data_directory_is_refused)
{
    REFUSED(LOAD("--data-dir="), "data_dir is not set", "--data-dir", "TIERKV_DATA_DIR");
}

/* --------------------------------------------------------------------------------------- output */

static char *output_of(void (*print)(const struct config *config, FILE *out),
                       const struct config *config)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    assert_non_null(out);
    print(config, out);
    fclose(out);
    return text;
}

TEST(the_printed_configuration_loads_back_to_the_same)
{
    struct loaded loaded =
        LOAD("--print-config", "--data-dir", "/a \"quoted\" \\ path # with: h\xc3\xa9", "--join",
             "a:1,b:2", "--hot-bytes=1234567", "--warm-bytes=3GiB", "--idle-timeout=61s",
             "--drain-timeout=0", "--direct-io=false", "--log-format=json", "--node-id=007");
    assert_loads(&loaded);
    assert_int_equal(loaded.action, CONFIG_PRINT);
    char *text = output_of(config_print, &loaded.config);
    const char *path = file_with(text);
    free(text);
    static char program[] = "tierkvd", flag[] = "--config";
    char *argv[] = {program, flag, (char *)(uintptr_t)path};
    struct config again;
    enum config_action action;
    char error_text[512] = "";
    if (config_load(&again, 3, argv, &action, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
#define SAME_text(field)     assert_string_equal(again.field, loaded.config.field)
#define SAME_list(field)     assert_string_equal(again.field, loaded.config.field)
#define SAME_prefixes(field) assert_string_equal(again.field, loaded.config.field)
#define SAME_figures(field)  assert_string_equal(again.field, loaded.config.field)
#define SAME_choice(field)   assert_string_equal(again.field, loaded.config.field)
#define SAME_u64(field)      assert_true(again.field == loaded.config.field)
#define SAME_bytes(field)    assert_true(again.field == loaded.config.field)
#define SAME_fraction        SAME_bytes
#define SAME_ms(field)       assert_true(again.field == loaded.config.field)
#define SAME_flag(field)     assert_true(again.field == loaded.config.field)
#define X(type, field, ...)  SAME_##type(field);
    CONFIG_TABLE(X)
#undef X
    config_close(&again);
    config_close(&loaded.config);
}

TEST(the_printed_configuration_says_where_values_came_from)
{
    setenv("TIERKV_HEARTBEAT", "50ms", 1);
    struct loaded loaded = LOAD("--config", file_with("hot_bytes: 64MiB\n"), "--http-loops=2");
    unsetenv("TIERKV_HEARTBEAT");
    assert_loads(&loaded);
    char *text = output_of(config_print, &loaded.config);
    assert_non_null(strstr(text, "http_loops: 2 # flag\n"));
    assert_non_null(strstr(text, "heartbeat: 50ms # environment\n"));
    assert_non_null(strstr(text, "hot_bytes: 64MiB # file\n"));
    assert_non_null(strstr(text, "election_timeout: auto # default\n"));
    free(text);
    config_close(&loaded.config);
}

static void print_help(const struct config *config, FILE *out)
{
    config_help(out, false);
}

static void print_help_all(const struct config *config, FILE *out)
{
    config_help(out, true);
}

TEST(help_wins_over_everything_else)
{
    struct loaded loaded = LOAD("--hot-bytes=1MiB", "--help", "--nonsense");
    assert_loads(&loaded);
    assert_int_equal(loaded.action, CONFIG_HELP);
    config_close(&loaded.config);
    loaded = LOAD("--help-all", "--nonsense");
    assert_loads(&loaded);
    assert_int_equal(loaded.action, CONFIG_HELP_ALL);
    config_close(&loaded.config);
    loaded = LOAD("--version");
    assert_loads(&loaded);
    assert_int_equal(loaded.action, CONFIG_VERSION);
    config_close(&loaded.config);
}

/* Whether the text has the setting's flag, and not just a longer one that begins like it. */
static bool has_flag(const char *text, enum config_setting setting)
{
    char name[CONFIG_NAME_BYTES], flag[CONFIG_NAME_BYTES + 8];
    config_name_flag(setting, name);
    const size_t length = (size_t)snprintf(flag, sizeof(flag), "\n  --%s", name);
    const char *found = strstr(text, flag);
    while (found != NULL && strchr(" [", found[length]) == NULL) {
        found = strstr(found + length, flag);
    }
    return found != NULL;
}

TEST(help_shows_what_matters_and_help_all_every_setting)
{
    char *few = output_of(print_help, NULL), *all = output_of(print_help_all, NULL);
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        const enum config_setting setting = (enum config_setting)i;
        assert_int_equal(has_flag(few, setting), config_rows[i].audience == CONFIG_AUDIENCE_MAIN);
        assert_true(has_flag(all, setting));
    }
    assert_true(has_flag(few, CONFIG_SETTING_data_dir));
    assert_false(has_flag(few, CONFIG_SETTING_flush_bytes));
    free(few);
    free(all);
}

TEST(help_begins_with_what_most_users_set)
{
    static const char *const flags[] = {"--cold-dir ",    "--memory-bytes ",   "--http-listen ",
                                        "--etcd-listen ", "--metrics-listen ", "--tls-certificate ",
                                        "--join ",        "--log-level ",      "--print-config "};
    char *few = output_of(print_help, NULL);
    const char *rest = few;
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        rest = strstr(rest, flags[i]);
        assert_non_null(rest);
    }
    assert_false(has_flag(few, CONFIG_SETTING_access_trace));
    free(few);
}

TEST(help_fits_a_terminal_of_80_columns)
{
    char *texts[] = {output_of(print_help, NULL), output_of(print_help_all, NULL)};
    for (size_t i = 0; i < 2; i++) {
        for (const char *line = texts[i]; *line != '\0'; line += strcspn(line, "\n") + 1) {
            assert_in_range(strcspn(line, "\n"), 0, 80);
        }
        free(texts[i]);
    }
}

TEST(settings_of_one_group_stand_together)
{
    for (size_t i = 1; i < CONFIG_SETTINGS_N; i++) {
        assert_true(config_rows[i].group >= config_rows[i - 1].group);
    }
}
