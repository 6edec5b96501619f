/* Builds the error messages for a request body that is not valid JSON. The messages name the usual
 * mistakes of people, shells, editors and libraries. See body_fault.h. */
#include "base/json/body_fault.h"

#include "base/text.h"
#include "base/utf8.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define SEND_OBJECT "send a JSON object"

#define NO_COMMENTS "JSON has no comments; remove this one"

/* A row in a table of messages. cause_of() picks the first row whose `begin` matches the input at
 * the error. The last row has an empty `begin`, which matches everything. */
struct cause {
    const char *begin;
    const char *message;
};

static const char *cause_of(const struct cause *causes, const char *body, size_t n)
{
    while (!text_begins(body, n, causes->begin)) {
        causes++;
    }
    return causes->message;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

/* ---- Line and column of an error ---- */

struct body_place body_fault_place(const char *body, size_t n, size_t at)
{
    struct body_place place = {1, 1};

    for (size_t i = 0; i < at; i++) {
        bool ends_line =
            body[i] == '\n' || (body[i] == '\r' && (i + 1 == n || body[i + 1] != '\n'));
        if (ends_line) {
            place = (struct body_place){place.line + 1, 1};
        } else if (((unsigned char)body[i] & 0xc0) != 0x80) {
            place.column++;
        }
    }
    return place;
}

/* ---- Bodies that are not JSON ---- */

/* Recognises UTF-16 and UTF-32 by a byte-order mark, or by NULs among the first four bytes: JSON
 * begins with ASCII characters, which have zero bytes in these encodings. The mark alone is enough,
 * because `curl -d @FILE` removes the NULs but leaves the mark. */
const char *body_fault_wide_encoding(const char *body, size_t n)
{
    bool is_marked = text_begins(body, n, "\xff\xfe") || text_begins(body, n, "\xfe\xff");
    size_t zeros = 0;

    for (size_t i = 0; i < 4 && i < n; i++) {
        zeros += body[i] == '\0';
    }
    if (zeros == 3 || (is_marked && zeros == 2) ||
        (n > 3 && memcmp(body, "\0\0\xfe\xff", 4) == 0)) {
        return "UTF-32";
    }
    return is_marked || zeros > 0 ? "UTF-16" : NULL;
}

bool body_fault_tell_form(const char *body, size_t n, struct body_error *ret_error)
{
    static const struct cause causes[] = {
        {"[object ",
         "the body is the text [object Object]; in JavaScript send JSON.stringify(object)"},
        {"[", "the body is an array; " SEND_OBJECT},
        {"\"",
         "the body is a JSON text, perhaps of an object that was encoded twice; " SEND_OBJECT},
        {"'", "the body begins with a single quote, which cmd on Windows does not remove; write "
              "-d \"{\\\"key\\\":\\\"value\\\"}\" there"},
        {"%7B", "the body is percent-encoded; send the object as it is, with curl by -d instead of "
                "--data-urlencode"},
        {"//", NO_COMMENTS},
        {"/*", NO_COMMENTS},
        {"#", NO_COMMENTS},
        {"```", "the body begins with a fence of Markdown; send only the JSON object"},
        {"--", "the body is a form in several parts; " SEND_OBJECT},
        {"", "the body is not a JSON object; " SEND_OBJECT},
    };
    const char *encoding = body_fault_wide_encoding(body, n);
    size_t good = utf8_prefix(body, n), first = 0;

    if (encoding != NULL) {
        return body_refuse(ret_error, 400, "invalid_body", "the body is %s; send UTF-8", encoding);
    }
    if (text_begins(body, n, "\x1f\x8b")) {
        return body_refuse(ret_error, 400, "invalid_body",
                           "the body is compressed by gzip; send it uncompressed");
    }
    if (good < n) {
        struct body_place place = body_fault_place(body, n, good);
        return body_refuse(
            ret_error, 400, "invalid_body",
            "the body is not UTF-8: the byte 0x%02x at line %zu, column %zu looks like "
            "Latin-1 or another code page; save the text as UTF-8",
            (unsigned char)body[good], place.line, place.column);
    }
    while (first < n && is_space(body[first])) {
        first++;
    }
    if (first == n) {
        return body_refuse(ret_error, 400, "invalid_body", "the body is empty; " SEND_OBJECT);
    }
    if (isalnum((unsigned char)body[first]) && memchr(body, '=', n) != NULL) {
        return body_refuse(ret_error, 400, "invalid_body",
                           "the body is a form such as key=value; " SEND_OBJECT);
    }
    return body_refuse(ret_error, 400, "invalid_body", "%s",
                       cause_of(causes, body + first, n - first));
}

void body_fault_add_example(struct body_error *error, const char *example)
{
    size_t n = strlen(error->message), n_wish = strlen(SEND_OBJECT);

    if (n >= n_wish && memcmp(error->message + n - n_wish, SEND_OBJECT, n_wish) == 0) {
        snprintf(error->message + n, sizeof(error->message) - n, " such as %s", example);
    }
}

/* ---- Syntax errors within the object ---- */

/* Table rows for characters that are wrong anywhere outside a string. */
#define CAUSES_ANYWHERE                                                                            \
    {"'", "write double quotes instead of single ones"}, {"//", NO_COMMENTS}, {"/*", NO_COMMENTS}, \
        {"#", NO_COMMENTS}, {"\xe2\x80\x98", "this quote is a typographic one; write \" instead"}, \
        {"\xe2\x80\x99", "this quote is a typographic one; write \" instead"},                     \
        {"\xe2\x80\x9c", "this quote is a typographic one; write \" instead"},                     \
        {"\xe2\x80\x9d", "this quote is a typographic one; write \" instead"},                     \
        {"\xe2\x80\x9e", "this quote is a typographic one; write \" instead"},                     \
        {"\xc2\xa0", "there is a no-break space; write a blank instead"},                          \
        {"\xe2\x80\x8b", "there is an invisible character (U+200B); remove it"},                   \
    {                                                                                              \
        "\xef\xbb\xbf", "there is an invisible character (a byte-order mark); remove it"           \
    }

#define TEXT_ENDS "the body ends here; a closing brace, bracket or quote is missing"

static const struct cause name_causes[] = {
    CAUSES_ANYWHERE,
    {",", "there is a comma too many"},
    {"", "a name needs double quotes; some shells remove them: with curl, -d @FILE sends a file"},
};

static const struct cause colon_causes[] = {
    CAUSES_ANYWHERE,
    {"", "a colon must stand between a name and its value"},
};

static const struct cause value_causes[] = {
    CAUSES_ANYWHERE,
    {",", "a value is missing before this comma"},
    {"}", "a value is missing before this brace"},
    {"]", "a value is missing before this bracket"},
    {"", "a text needs double quotes; only numbers, true, false and null stand without"},
};

static const struct cause separator_causes[] = {
    CAUSES_ANYWHERE,
    {"\"", "a comma is missing before this"},
    {"", "a comma or the end must follow a value; a quote within a text is written \\\""},
};

static const struct cause control_causes[] = {
    {"\n", "a closing quote is missing, or a line break within a text, which is written \\n"},
    {"\r", "a closing quote is missing, or a line break within a text, which is written \\n"},
    {"\t", "a tab within a text is written \\t"},
    {"", "a control character within a text is written \\u and four hexadecimal digits"},
};

static const struct cause rest_causes[] = {
    CAUSES_ANYWHERE,
    {"{", "a second object follows; send one object with all keys, or one request for each"},
    {"", "the object has ended; remove what follows it"},
};

static const struct cause number_causes[] = {
    {"", "this is no number as JSON writes it; in double quotes it is kept as it is"}};
static const struct cause escape_causes[] = {{"", "a backslash within a text is written \\\\"}};
static const struct cause surrogate_causes[] = {
    {"", "this is half a character; the other \\u escape of its pair is missing"}};
static const struct cause depth_causes[] = {
    {"", "too many objects and arrays stand within each other"}};
static const struct cause duplicate_causes[] = {
    {"", "this name stands in the object already; remove one of the two"}};

static const struct cause *const causes_of[] = {
    [BODY_FAULT_NAME] = name_causes,           [BODY_FAULT_COLON] = colon_causes,
    [BODY_FAULT_VALUE] = value_causes,         [BODY_FAULT_NUMBER] = number_causes,
    [BODY_FAULT_SEPARATOR] = separator_causes, [BODY_FAULT_CONTROL] = control_causes,
    [BODY_FAULT_ESCAPE] = escape_causes,       [BODY_FAULT_SURROGATE] = surrogate_causes,
    [BODY_FAULT_DEPTH] = depth_causes,         [BODY_FAULT_DUPLICATE] = duplicate_causes,
    [BODY_FAULT_REST] = rest_causes,
};

/* Whether a closing brace or bracket follows a comma. */
static bool is_behind_comma(const char *body, size_t n, size_t at)
{
    if (at == n || (body[at] != '}' && body[at] != ']')) {
        return false;
    }
    while (at > 0 && is_space(body[at - 1])) {
        at--;
    }
    return at > 0 && body[at - 1] == ',';
}

const char *body_fault_cause(const char *body, size_t n, size_t at, enum body_fault fault)
{
    if ((fault == BODY_FAULT_NAME || fault == BODY_FAULT_VALUE) && is_behind_comma(body, n, at)) {
        return "remove the comma before this";
    }
    return cause_of(causes_of[fault], body + at, n - at);
}

bool body_fault_tell(const char *body, size_t n, size_t at, enum body_fault fault,
                     struct body_error *ret_error)
{
    struct body_place place = body_fault_place(body, n, at);
    const char *message = at == n ? TEXT_ENDS : body_fault_cause(body, n, at, fault);

    return body_refuse(ret_error, 400, "invalid_body",
                       "the body is not valid JSON at line %zu, column %zu: %s", place.line,
                       place.column, message);
}
