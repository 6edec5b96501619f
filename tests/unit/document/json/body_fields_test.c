/* Reading JSON objects into structs by a table of fields. */
#include "document/json/body_fields.h"

#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

struct sample {
    bool flag;
    uint64_t count, id, ttl_ms;
    const char *name;
    struct body_slice key, value, tags;
};

static const struct body_field fields[] = {
    {BODY_FIELD("flag", BODY_AS_FLAG, struct sample, flag), .is_nullable = true},
    {BODY_FIELD("count", BODY_AS_INTEGER, struct sample, count), .min = 1, .max = 9,
     .allowed = "1 to 9"},
    {BODY_FIELD("id", BODY_AS_DIGITS, struct sample, id), .code = "invalid_id"},
    {BODY_FIELD("ttl", BODY_AS_DURATION, struct sample, ttl_ms)},
    {BODY_FIELD("name", BODY_AS_STRING, struct sample, name), .max = 3},
    {BODY_FIELD("key", BODY_AS_BYTES, struct sample, key), .max = 3, .allowed = "short"},
    {BODY_FIELD("value", BODY_AS_VALUE, struct sample, value)},
    {BODY_FIELD("tags", BODY_AS_STRINGS, struct sample, tags), .max = 3},
    {.name = "list"},
    {0}};

static struct sample sample;
static struct body_error error;
static char *buffer;

static bool element_read(struct body_reader *reader, const struct body_object *element, void *n)
{
    ++*(size_t *)n;
    return body_fields_read(reader, fields, element, &sample);
}

/* Reads a body that is written with single quotes. The buffer has exactly the body's size, and the
 * object is freed, so that the sanitizers see any string that does not fit or is not copied. */
static bool read_with(struct body_reader reader, const struct body_field *table, const char *body,
                      size_t *ret_n_elements)
{
    char *text = strdup(body);
    struct body_object object;

    assert_non_null(text);
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    free(buffer);
    reader.buffer_bytes = strlen(text);
    reader.buffer = buffer = malloc(reader.buffer_bytes);
    reader.error = &error;
    sample = (struct sample){.count = 7};
    assert_true(body_object_read(text, strlen(text), BODY_FIELDS_MAX, &object, &error));
    const bool is_valid = body_fields_read(&reader, table, &object, &sample) &&
                          body_elements_read(&reader, body_object_find(&object, "list"),
                                             element_read, ret_n_elements);
    body_object_free(&object);
    free(text);
    return is_valid;
}

static bool read_strictly(const char *body)
{
    return read_with((struct body_reader){0}, fields, body, &(size_t){0});
}

TEST(each_type_is_stored_and_an_absent_field_keeps_its_default)
{
    assert_true(
        read_strictly("{'flag':true,'id':'18446744073709551615','ttl':1.5,'name':'a\\nb',"
                      "'key_base64':'AP8=','value':{'a': [1.10]},'tags':['x','','\\u0079']}"));
    assert_true(sample.flag);
    assert_int_equal(sample.count, 7);
    assert_int_equal(sample.id, UINT64_MAX);
    assert_int_equal(sample.ttl_ms, 1500);
    assert_string_equal(sample.name, "a\nb");
    assert_int_equal(sample.key.n, 2);
    assert_memory_equal(sample.key.at, "\0\xff", 3);
    assert_string_equal(sample.value.at, "{\"a\":[1.10]}");
    assert_int_equal(sample.tags.n, 3);
    assert_memory_equal(sample.tags.at, "x\0\0y", 5);

    assert_true(read_strictly("{'flag':null,'count':9,'key':''}"));
    assert_false(sample.flag);
    assert_int_equal(sample.count, 9);
    assert_non_null(sample.key.at);
    assert_null(sample.value.at);
}

TEST(a_refusal_names_the_member_and_what_it_may_be)
{
    static const char *const cases[][2] = {
        {"{'flag':'true'}", "flag must be true or false"},
        {"{'count':0}", "count must be 1 to 9"},
        {"{'count':10}", "count must be 1 to 9"},
        {"{'count':'5'}", "count must be 1 to 9"},
        {"{'count':1.0}", "count must be 1 to 9"},
        {"{'count':null}", "count must be 1 to 9"},
        {"{'id':-1}", "id must be a whole number from 0 on"},
        {"{'id':''}", "id must be a whole number from 0 on"},
        {"{'id':18446744073709551616}", "id must be a whole number from 0 on"},
        {"{'ttl':'soon'}", "ttl must be a duration such as \"30s\""},
        {"{'name':'a\\u0000'}", "name must be a text without NUL"},
        {"{'key':'abcd'}", "key must be short"},
        {"{'key_base64':'YWJjZA=='}", "key_base64 must be short"},
        {"{'key_base64':'?'}", "key_base64 must be base64"},
        {"{'value_base64':1234}", "value_base64 must be base64"},
        {"{'key':'a','key_base64':'YQ=='}", "key is given twice, as text and as base64"},
        {"{'value':null}", "value must not be null"},
        {"{'tags':'[]'}", "tags must be a list of texts"},
        {"{'tags':['a',1]}", "tags must be a list of texts"},
        {"{'tags':['a\\u0000b']}", "tags must be a list of texts"},
        {"{'tags':['a','b','c','d']}", "tags must be a list of texts"},
        {"{'count':0,'Flag':true}", "unknown member \"Flag\"; known are flag, count, id, ttl, "
                                    "name, key, value, tags, list"},
        {"{'list':'[]'}", "list: must be an array"},
        {"{'list':[{},1]}", "list[1]: must be an object"},
        {"{'list':[{},{},{'count':0}]}", "list[2]: count must be 1 to 9"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_false(read_strictly(cases[i][0]));
        assert_int_equal(error.status, 400);
        assert_string_equal(error.message, cases[i][1]);
        assert_string_equal(error.code,
                            strncmp(cases[i][1], "id ", 3) == 0 ? "invalid_id" : "invalid_body");
    }
    assert_string_equal(error.place, "list[2]");
}

TEST(a_required_field_must_be_given)
{
    static const struct body_field table[] = {
        {BODY_FIELD("id", BODY_AS_DIGITS, struct sample, id), .is_required = true}, {0}};

    assert_false(read_with((struct body_reader){.place = "here"}, table, "{}", NULL));
    assert_string_equal(error.message, "here: id is missing");
    assert_true(read_with((struct body_reader){0}, table, "{'id':0}", NULL));
}

TEST(every_element_of_a_list_is_read)
{
    size_t n = 0;

    assert_true(read_with((struct body_reader){0}, fields,
                          "{'list':[{'name':'],'}, {'value':[{}]}, {'id':3}]}", &n));
    assert_int_equal(n, 3);
    assert_string_equal(sample.name, "],");
    assert_int_equal(sample.id, 3);
}

TEST(a_lenient_reader_follows_the_rules_of_consul)
{
    const struct body_reader lenient = {.skips_unknown = true, .is_lenient = true};

    assert_true(read_with(lenient, fields, "{'NAME':'a','Name':'a','name':null,'other':1}", NULL));
    assert_string_equal(sample.name, "a");
    assert_false(read_with(lenient, fields, "{'NAME':'a','name':'b'}", NULL));
    assert_string_equal(error.message, "name is given twice, with different values");
}
