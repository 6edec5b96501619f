/* Lists the names of a key, and the prefixes that a secret rule reaches. See secrecy.h. */
#include "document/schema/secrecy.h"

#include "base/text.h"
#include "document/flat/syntax.h"

#include <ctype.h>
#include <stdlib.h>

#define DOCUMENT_MARK "---" /* The start of a further document's folder */

/* Whether a document's folder may begin at byte `at`. Such a folder follows the prefix of an import,
 * which is empty or ends with punctuation. */
static bool may_begin_document(const char *key, size_t at)
{
    return at == 0 || !isalnum((unsigned char)key[at - 1]);
}

/* Returns the length of the document's folder, such as ---2/, that begins at byte `at`, or 0. */
static size_t document_folder_len(const char *key, size_t key_len, size_t at)
{
    if (key[at] != DOCUMENT_MARK[0] || !may_begin_document(key, at)) {
        return 0;
    }
    const char *slash = memchr(key + at, '/', key_len - at);
    if (slash == NULL) {
        return 0;
    }
    const size_t n = (size_t)(slash - key) - at;
    return syntax_document(key + at, n) != 0 ? n + 1 : 0;
}

/* Tests the key as it is, and without each document's folder in turn. */
static bool any_document(const char *key, size_t key_len, secrecy_test *test, const void *context)
{
    struct text first = {0};
    bool holds = test(context, key, key_len);

    for (size_t at = 0; at < key_len && !holds; at++) {
        const size_t n = document_folder_len(key, key_len, at);
        if (n == 0 || n == key_len) {
            continue;
        }
        first.n = 0;
        text_add(&first, key, at);
        text_add(&first, key + at + n, key_len - at - n);
        holds = first.failed || test(context, first.bytes, first.n);
    }
    free(first.bytes);
    return holds;
}

bool secrecy_any_name(const char *key, size_t key_len, secrecy_test *test, const void *context)
{
    if (any_document(key, key_len, test, context)) {
        return true;
    }
    return text_begins(key, key_len, DOCUMENT_STAGE) &&
           any_document(key + DOCUMENT_STAGE_BYTES, key_len - DOCUMENT_STAGE_BYTES, test, context);
}

/* Tests a prefix that follows DOCUMENT_STAGE in `staged`, with and without DOCUMENT_STAGE. */
static bool any_stage(const struct text *staged, secrecy_test *test, const void *context)
{
    return staged->failed ||
           test(context, staged->bytes + DOCUMENT_STAGE_BYTES, staged->n - DOCUMENT_STAGE_BYTES) ||
           test(context, staged->bytes, staged->n);
}

bool secrecy_any_prefix(const char *prefix, size_t prefix_len, secrecy_test *test,
                        const void *context)
{
    struct text staged = {0};

    text_add_string(&staged, DOCUMENT_STAGE);
    text_add(&staged, prefix, prefix_len);
    bool holds = any_stage(&staged, test, context);
    for (size_t at = 0; at < prefix_len && !holds; at++) {
        if (may_begin_document(prefix, at)) {
            staged.n = DOCUMENT_STAGE_BYTES;
            text_add(&staged, prefix, at);
            text_add_string(&staged, DOCUMENT_MARK);
            holds = any_stage(&staged, test, context);
        }
    }
    free(staged.bytes);
    return holds;
}
