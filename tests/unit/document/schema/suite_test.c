/* Runs the draft-07 cases of Debian's package json-schema-test-suite. Only a remote $ref may be refused. */
#include "document/json/body_value.h"
#include "document/schema/document.h"
#include "lib/test.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CASES "/usr/share/json-schema-test-suite/tests/draft7/"

struct counts {
    size_t passed, remote, failed;
};

/* As written, so that no number is rounded. */
static struct body_range member(const char *object, const char *quoted_name)
{
    struct body_item item;

    for (const char *at = object + 1; body_item_next(at, true, &item);) {
        at = body_value_end(item.value);
        if (strncmp(item.name.at, quoted_name, strlen(quoted_name)) == 0) {
            return (struct body_range){item.value, at};
        }
    }
    abort();
}

static void group_run(const char *path, const char *group, struct counts *counts)
{
    const struct body_range text = member(group, "\"schema\"");
    struct document_schema *schema = NULL;
    struct document_fault fault = {0};
    struct body_item item;

    document_schema_new(text.at, body_range_bytes(text), &schema, &fault);
    for (const char *at = member(group, "\"tests\"").at + 1; body_item_next(at, false, &item);
         at = body_value_end(item.value)) {
        const struct body_range data = member(item.value, "\"data\"");
        const enum document_result wanted =
            *member(item.value, "\"valid\"").at == 't' ? DOCUMENT_FITS : DOCUMENT_BROKEN;
        if (schema == NULL && strstr(path, "refRemote") != NULL &&
            strstr(fault.message, "is remote") != NULL) {
            counts->remote++;
        } else if (schema != NULL &&
                   document_text_check(DOCUMENT_JSON, schema, data.at, body_range_bytes(data),
                                       &fault) == wanted) {
            counts->passed++;
        } else {
            const struct body_range name = member(item.value, "\"description\"");
            print_error("%s: %.*s: %s\n", path, (int)body_range_bytes(name), name.at,
                        fault.message);
            counts->failed++;
        }
    }
    document_schema_free(schema);
}

static struct counts files_run(const char *pattern)
{
    static char text[1 << 20];
    struct counts counts = {0};
    glob_t files;

    if (glob(pattern, GLOB_BRACE, NULL, &files) != 0) {
        fail_msg("json-schema-test-suite is missing; run deploy/install check");
    }
    for (size_t i = 0; i < files.gl_pathc; i++) {
        FILE *file = fopen(files.gl_pathv[i], "re");
        struct body_item item;
        assert_non_null(file);
        text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
        fclose(file);
        for (const char *at = text + strcspn(text, "[") + 1; body_item_next(at, false, &item);
             at = body_value_end(item.value)) {
            group_run(files.gl_pathv[i], item.value, &counts);
        }
    }
    globfree(&files);
    print_message("%zu passed, %zu refused as remote, %zu failed\n", counts.passed, counts.remote,
                  counts.failed);
    return counts;
}

TEST(the_required_cases_pass)
{
    const struct counts counts = files_run(CASES "*.json");

    assert_int_equal(counts.failed, 0);
    assert_true(counts.passed >= 400);
}

TEST(the_optional_cases_on_numbers_pass)
{
    const struct counts counts = files_run(CASES "optional/{bignum,zeroTerminatedFloats}.json");

    assert_int_equal(counts.failed, 0);
    assert_true(counts.passed > 0);
}
