/* Adds bytes to a jansson object, as text or in Base64. See bytes_json.h. */
#include "security/bytes_json.h"

#include "base/base64.h"

#include <stdio.h>
#include <stdlib.h>

int bytes_json_set(json_t *object, const char *name, const void *bytes, size_t n)
{
    json_t *string = json_stringn(bytes, n);
    if (string != NULL) {
        return json_object_set_new(object, name, string);
    }
    char encoded_name[32];
    char *encoded = base64_string(bytes, n);
    snprintf(encoded_name, sizeof(encoded_name), "%s_base64", name);
    const int result = json_object_set_new(object, encoded_name, json_string(encoded));
    free(encoded);
    return result;
}
