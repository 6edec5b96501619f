/* Which files count as an ID token. */
#include "client/library/id_token.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/whole_file.h"

#include <stdio.h>
#include <string.h>

static char token[ID_TOKEN_BYTES];

static const char *bytes_read(const char *bytes, size_t n)
{
    char path[TEMP_FOLDER_PATH_BYTES + 8];
    snprintf(path, sizeof(path), "%s/jwt", temp_folder);
    whole_file_write(path, bytes, n);
    return id_token_read(path, token);
}

IN_FOLDER(white_space_and_a_byte_order_mark_are_dropped)
{
    static const char *const texts[] = {"x.y-_.z", "x.y-_.z\n", "\xef\xbb\xbf \nx.y-_.z \r\n\n"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_null(bytes_read(texts[i], strlen(texts[i])));
        assert_string_equal(token, "x.y-_.z");
    }
}

IN_FOLDER(other_encodings_are_refused)
{
    assert_non_null(
        strstr(bytes_read("\xff\xfex\0.\0y\0", 8), "line 1, column 1: this is not UTF-8"));
    assert_non_null(strstr(bytes_read("x\0.\0z\0", 6), "line 1, column 2: this is not UTF-8"));
    assert_string_equal(token, "");
}

IN_FOLDER(other_contents_are_refused_with_their_cause)
{
    static const char *const texts[] = {"{\"value\":\"x.y.z\"}", "x.y.z\nx.y.z", "Bearer x.y.z"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_string_equal(bytes_read(texts[i], strlen(texts[i])),
                            "it must contain a JWT and nothing else");
        assert_string_equal(token, "");
    }
    assert_non_null(bytes_read("x.y\0z", 5));
    assert_string_equal(bytes_read(" \n", 2), "it is empty");
    assert_string_equal(id_token_read(temp_folder, token), "Is a directory");
    static char large[ID_TOKEN_BYTES];
    memset(large, 'x', sizeof(large));
    assert_string_equal(
        bytes_read(large, sizeof(large)),
        "it is too long for a token, which has less than 16 KiB. Name a file with only the JWT");
    assert_null(bytes_read(large, sizeof(large) - 2));
}
