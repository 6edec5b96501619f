/* Configuration files: what each reader makes of a file, why it refuses one, and what each writer emits. */
#include "lib/test.h"

#include "base/text.h"
#include "client/cli/overlays/overlay_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* `expected` has NAME=VALUE| for each setting. */
static void reads_bytes(const char *format, const void *bytes, size_t n, const char *expected)
{
    struct settings settings = {0};
    struct settings_format_error error = {0};
    struct text found = {0};

    overlay_format_read(overlay_format_named(format), bytes, n, &settings, &error);
    assert_string_equal(error.message, "");
    for (size_t i = 0; i < settings.n; i++) {
        text_add_string(&found, settings.list[i].name);
        text_add_string(&found, "=");
        text_add_string(&found, settings.list[i].value);
        text_add_string(&found, "|");
    }
    text_add(&found, "", 1);
    assert_string_equal(found.bytes, expected);
    free(found.bytes);
    settings_free(&settings);
}

static void reads(const char *format, const char *file, const char *expected)
{
    reads_bytes(format, file, strlen(file), expected);
}

static void error_check(const struct settings_format_error *error, size_t line, const char *cause)
{
    if (error->line != line || strstr(error->message, cause) == NULL) {
        fail_msg("expected %zu: %s, found %zu: %s", line, cause, error->line, error->message);
    }
}

static void refuses_bytes(const char *format, const void *bytes, size_t n, size_t line,
                          const char *cause)
{
    struct settings settings;
    struct settings_format_error error;

    assert_false(overlay_format_read(overlay_format_named(format), bytes, n, &settings, &error));
    error_check(&error, line, cause);
}

static void refuses(const char *format, const char *file, size_t line, const char *cause)
{
    refuses_bytes(format, file, strlen(file), line, cause);
}

/* Takes NAME=VALUE| for each setting. NULL: refused. */
static char *written(const char *format, const char *pairs, struct settings_format_error *ret_error)
{
    struct settings settings = {0};
    char *file = NULL;
    size_t n;

    for (; *pairs != '\0'; pairs += strcspn(pairs, "|") + 1) {
        const char *value = pairs + strcspn(pairs, "=") + 1;
        assert_non_null(
            settings_add(&settings, pairs, strcspn(pairs, "="), value, strcspn(value, "|")));
    }
    overlay_format_write(overlay_format_named(format), &settings, &file, &n, ret_error);
    settings_free(&settings);
    return file;
}

/* With `expected` NULL, any file will do that reads back. */
static void writes(const char *format, const char *pairs, const char *expected)
{
    struct settings_format_error error;
    char *file = written(format, pairs, &error);

    assert_non_null(file);
    if (expected != NULL) {
        assert_string_equal(file, expected);
    }
    reads(format, file, pairs);
    free(file);
}

static void cannot_write(const char *format, const char *pairs, const char *cause)
{
    struct settings_format_error error;

    assert_null(written(format, pairs, &error));
    error_check(&error, 0, cause);
}

TEST(the_file_name_tells_the_format)
{
    assert_ptr_equal(overlay_format_of_path("a/APP.YML"), overlay_format_named("yaml"));
    assert_ptr_equal(overlay_format_of_path(".env"), overlay_format_named("env"));
    assert_ptr_equal(overlay_format_of_path("a/.env.production"), overlay_format_named("env"));
    assert_ptr_equal(overlay_format_of_path(".env.json"), overlay_format_named("json"));
    assert_null(overlay_format_of_path(".env.d/app"));
    assert_null(overlay_format_of_path("app.toml"));
    assert_null(overlay_format_of_path("app.env.toml"));
}

TEST(a_leading_mark_and_line_endings_change_nothing)
{
    reads("env", "\ufeffa='1\r\n2'\r\nb=2\rc=3", "a=1\n2|b=2|c=3|");
    reads("yaml", "\ufeffa: é😀\r\n", "a=é😀|");
    refuses("env", "a=1\n\ufeffb=2", 2, "U+FEFF");
}

TEST(only_properties_may_have_another_encoding_than_utf8)
{
    static const char *const formats[] = {"json", "yaml", "env", "properties"};
    static const uint16_t utf16[] = u"\ufeffa: é😀\r\n";

    reads("properties", "a=\xe9 \x80 \x9f", "a=é € Ÿ|");
    refuses("properties", "a=é\nb=\xe9", 2, "not UTF-8");
    refuses("env", "a=1\nb=\xe9", 2, "not UTF-8");
    refuses_bytes("env", "a=1\nb\0=\0", 8, 2, "NUL");
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        refuses_bytes(formats[i], utf16, sizeof(utf16) - 2, 1, "not UTF-8");
        refuses_bytes(formats[i], utf16 + 1, sizeof(utf16) - 4, 1, "not UTF-8");
    }
}

TEST(env_is_read_as_people_write_it)
{
    reads("env", "# c\n\n export A = 007 # c\nB=#f00\nC= # c\nexport =x y ",
          "A=007|B=#f00|C=|export=x y|");
    reads("env", "A=$B `c`\nB='\\n #'\nC=\"\\n\\\"\\$\" # c", "A=$B `c`|B=\\n #|C=\n\"$|");
    reads("env", "A='it'\\''s';\nB=it's", "A=it's|B=it's|");
    reads("env", "A=-a \\\n-b=1\nB=\"x\\\ny\"", "A=-a -b=1|B=xy|");
    reads("env", "A=\"C:\\dir\"\nB=C:\\new\\\n", "A=C:\\dir|B=C:\\new\\|");
    refuses("env", "A=C:\\dir\\\nB=1", 1, "last backslash");
    refuses("env", "A=\"C:\\new\"", 1, "part of a path");
    refuses("env", "A='\n'\nB='x\n", 3, "never closed");
    refuses("env", "A=\"x\nB=\"y\"", 1, "closing quote in line 2");
    refuses("env", "A=1\nB", 2, "NAME=value");
    refuses("env", "A=`x y`", 1, "backtick");
    refuses("env", "A+=1", 1, "NAME=value");
    refuses("env", "=1", 1, "no name");
    refuses("env", "A=1\n\nA=2", 3, "duplicate name \"A\": line 1");
}

TEST(properties_are_read_as_java_does)
{
    reads("properties", "! c\\\n a.b = 1.10\nb:'x' # y \nc d\nd", "a.b=1.10|b='x' # y |c=d|d=|");
    reads("properties", "a\\ \\:=1,\\\r\n  #2\\\\\nb=\\t\\u00e9\\uD83D\\uDE00\\",
          "a :=1,#2\\|b=\té😀|");
    refuses("properties", "a=\\\n1\nb=\\users", 3, "hexadecimal");
    refuses("properties", "a=C:\\temp", 1, "backslashes");
    reads("properties", "a=C:\\\\temp\n#---\nb=2", "a=C:\\temp|b=2|");
    refuses("properties", "a=1\n[db]\nb=2", 2, "INI");
    refuses("properties", "<<<<<<< HEAD\n", 1, "merge conflict");
}

TEST(json_scalars_stay_as_typed)
{
    reads("json", "{\"a\":{\"b\":1.10,\"c\":9007199254740993},\"d\":null,\"e\":{}}",
          "a/b=1.10|a/c=9007199254740993|d=null|e={}|");
    reads("json", "// c\n{\"a\": [1e3, /* c */ {\"b\": \"\\u00e9//\"},],}",
          "a=[1e3,{\"b\":\"é//\"}]|");
    refuses("json", "{\"a\":{\"b\":1},\n\"a\":{\"c\":1}}", 2, "duplicate name \"a\"");
    refuses("json", "{\"a\":{\"b\":1},\n\"a/b\":1}", 2, "duplicate name \"a/b\"");
    refuses("json", "{\"a\":1\n\"b\":2}", 2, "comma");
    refuses("json", "{\"a\":007}", 1, "JSON value");
    refuses("json", "{\"a\":\"\\ud800\"}", 1, "of a character");
    refuses("json", "{\"a\":1,", 1, "the file ends");
    refuses("json", "{}\n{}", 2, "one JSON value");
    refuses("json", "\n[1]", 2, "an array");
}

TEST(yaml_scalars_stay_as_typed)
{
    reads("yaml", "---\na: {b: 1.10, c: 007}\nd:\ne: |\n x\non: no\n---\n",
          "a/b=1.10|a/c=007|d=|e=x\n|on=no|");
    reads("yaml", "a: [1.10, '1', !!str 2, 007, no, True, ~]",
          "a=[1.10,\"1\",\"2\",\"007\" ,\"no\" ,true,null]|");
    reads("yaml", "# c", "");
    refuses("yaml", "a: {b: 1}\na: {c: 1}", 2, "duplicate name");
    refuses("yaml", "a:\n\tb: 1", 2, "U+0009");
    refuses("yaml", "a: 1\nb: c: d", 2, "mapping values are not allowed");
    reads("yaml", "a: 1\n---\n---\na: 2", "---2/a=2|a=1|");
    refuses("yaml", "a: 1\n---\n- 2", 3, "an array");
    refuses("yaml", "a: 1\n'---2': 2", 2, "reserved");
    reads("yaml", "a: !!float 1.0", "a=1.0|");
    refuses("yaml", "a: !!float 1", 1, "would lose the tag");
    refuses("yaml", "a: @version@", 1, "(at '@')");
    refuses("yaml", "a:1", 1, "needs a space");
    refuses("yaml", "a: !vault x", 1, "tag");
    refuses("yaml", "a: {{ b }}", 1, "{{");
}

TEST(a_merge_is_shallow_and_yields_to_own_and_earlier_names)
{
    reads("yaml", "a: &a {x: 1, y: {p: 1}}\nb: {y: {q: 2}, <<: [*a, {x: 3, z: 3}]}",
          "a/x=1|a/y/p=1|b/x=1|b/y/q=2|b/z=3|");
    reads("yaml", "a: [{<<: {x: 1}, x: 2}]\n'<<': 1", "<<=1|a=[{\"x\":2}]|");
    reads("yaml", "a: [{<<: {z: 1, x: 1}, w: 3, z: 2}]", "a=[{\"z\":2,\"x\":1,\"w\":3}]|");
    reads("yaml", "a: &x 1\nb: &x 2\nc: *x", "a=1|b=2|c=2|");
    refuses("yaml", "<<: 1", 1, "takes a mapping");
    refuses("yaml", "<<: {}\n<<: {}", 2, "duplicate merge key");
    refuses("yaml", "a: *b", 1, "no anchor");
    refuses("yaml", "a: &a [*a]", 1, "contains it");
}

TEST(what_pasting_leaves_behind_is_named)
{
    refuses("env", "A=\u00a0x", 1, "no-break space");
    refuses("properties", "a\u00a0=x", 1, "no-break space");
    refuses("properties", "a=\u00a0x", 1, "no-break space");
    refuses("yaml", "a:\n\u00a0 b: x", 2, "no-break space");
    refuses("yaml", "a:\n b:\u00a0x", 2, "no-break space");
    refuses("yaml", "```yaml\na: 1\n```", 1, "(at '`')");
    refuses("json", "```json\n{}\n```", 1, "(at '`')");
    writes("properties", "```=<<<<<<< x|a=\u00a0|b:```=1|", NULL);
}

TEST(expansion_and_depth_are_limited)
{
    char file[8192];

    for (int is_wide = 0; is_wide < 2; is_wide++) {
        char *end = stpcpy(file, "0: &0 x\n");
        for (int i = 1; i < 200; i++) {
            end += sprintf(end, "%d: &%d [*%d, *%d]\n", i, i, i - 1, is_wide ? i - 1 : 0);
        }
        refuses("yaml", file, is_wide ? 19 : 129, is_wide ? "expand beyond" : "levels");
    }
    memset(file, '[', sizeof(file));
    refuses_bytes("json", file, sizeof(file), 1, "levels");
    refuses_bytes("yaml", file, sizeof(file), 1, "levels");
}

TEST(a_long_name_counts_for_each_key_below_it)
{
    struct text file = {0};
    char member[32];

    text_add_string(&file, "{\"");
    for (int i = 0; i < 100000; i++) {
        text_add_string(&file, "n");
    }
    text_add_string(&file, "\": {\"a\": 1");
    for (int i = 0; i < 1000; i++) {
        text_add(&file, member, (size_t)sprintf(member, ",\"%d\": 1", i));
    }
    text_add_string(&file, "}}");
    refuses_bytes("json", file.bytes, file.n, 1, "expand beyond");
    free(file.bytes);
}

TEST(json_may_have_as_many_names_as_other_files)
{
    struct text file = {0};
    struct settings settings;
    struct settings_format_error error;
    char member[32];

    text_add_string(&file, "{\"list\":[{\"a\":1,\"b\":2}]");
    for (int i = 1; i <= 200000; i++) {
        text_add(&file, member, (size_t)sprintf(member, ",\"%d\":{\"a\":1}", i));
    }
    text_add_string(&file, "}");
    assert_true(
        overlay_format_read(overlay_format_named("json"), file.bytes, file.n, &settings, &error));
    assert_int_equal(settings.n, 200001);
    settings_free(&settings);
    for (int i = 200001; i <= SETTINGS_NAMES_MAX; i++) {
        file.n--;
        text_add(&file, member, (size_t)sprintf(member, ",\"%d\":1}", i));
    }
    refuses_bytes("json", file.bytes, file.n - 1, 1, "more than 1000000 names");
    free(file.bytes);
}

/* Checks a file of `head`, `n` times `line`, and `tail`. The count does not look for duplicates. */
static bool names_fit(const char *format, const char *head, const char *line, size_t n,
                      const char *tail)
{
    struct text file = {0};
    struct settings_format_error error;

    text_add_string(&file, head);
    for (size_t i = 0; i < n; i++) {
        text_add_string(&file, line);
    }
    text_add(&file, tail, strlen(tail) + 1);
    const bool fits =
        overlay_format_names_check(overlay_format_named(format), file.bytes, file.n - 1, &error);
    free(file.bytes);
    return fits;
}

TEST(the_count_of_names_lets_the_largest_file_pass)
{
    const size_t n = SETTINGS_NAMES_MAX - 1;

    assert_true(names_fit("env", "b='\nc=1\n'\n#d=1\n", "a=\n", n, ""));
    assert_true(names_fit("properties", "b=\xe9\\\r\nc\r\n", "a\n", n, ""));
    assert_false(names_fit("properties", "b=\xe9\rc\r", "a\n", n, ""));
    assert_true(names_fit("json", "{\"b\":{\"c\":[{\"d\":1},2]},", "\"a\":1,", n, "}"));
    assert_true(names_fit("yaml", "b:\n  c: [{d: 1}, 2]\n---\n", "a:\n", n, ""));
    assert_false(names_fit("yaml", "b: &b {c: 1}\n<<: *b\n", "a:\n", n, ""));
}

TEST(writers_quote_what_other_readers_would_change)
{
    writes("env", "A=1.10|B=$x y|C=it's|D=|E=~|", "A=1.10\nB='$x y'\nC=\"it's\"\nD=\nE='~'\n");
    writes("properties", "#a b= é😀\\\n |", "\\#a\\ b=\\ \\u00E9\\uD83D\\uDE00\\\\\\n\\u0020\n");
    writes("json", "a/b=1e3|a/c=[true]|d=[1, 2]|e=007|",
           "{\n  \"a\": {\n    \"b\": 1e3,\n    \"c\": [true]\n  },\n  \"d\": \"[1, 2]\",\n  "
           "\"e\": \"007\"\n}\n");
    writes("yaml", "a/b=1.10|a/c=[true]|d=1e3|e3=1:30|f=db:80|on=No|",
           "a:\n  b: 1.10\n  c: [true]\nd: \"1e3\"\n\"e3\": \"1:30\"\nf: db:80\n\"on\": \"No\"\n");
    writes("yaml", "<<={\"a\":1}|", "\"<<\": \"{\\\"a\\\":1}\"\n");
    writes("yaml", "a=[1e-05]|", "a: [1e-05]\n");
    writes("properties", "a=C:é|", NULL);
    writes("properties", "---2/a=2|---2/spring.config.activate.on-profile=dev|a=1|",
           "a=1\n#---\na=2\nspring.config.activate.on-profile=dev\n");
    writes("env", "A=it's$ecret|", "A=\"it's\\$ecret\"\n");
    writes("json", "", "{}\n");
}

TEST(long_and_deep_names_read_back)
{
    char pairs[2048];

    memset(pairs, 'a', 2000);
    memcpy(pairs + 2000, "/b=1|", 6);
    writes("json", pairs, NULL);
    writes("yaml", pairs, NULL);
    memset(pairs + 1940, '/', 60);
    writes("json", pairs, NULL);
    writes("yaml", pairs, NULL);
}

TEST(a_name_with_more_slashes_than_the_flags_can_record_is_refused)
{
    refuses("yaml", "'/////////////////////////': 1", 1, "nested too deeply");
}

TEST(a_key_that_a_format_cannot_express_is_named)
{
    cannot_write("env", "db/host=x|", "\"db/host\": a name");
    cannot_write("env", "A=\r|", "carriage return");
    cannot_write("json", "a=1|a-b=2|a/b=3|", "\"a\": it has both");
    cannot_write("yaml", "a\x1b=\xff|", "\"a?\": its name or value is not UTF-8");
    cannot_write("properties", "=1|", "no name");
}
