/* One body serves etcd's JSON and gRPC: see generators.h. */
#include "generators.h"

#include "lib/test.h"

#include <arpa/inet.h>
#include <jansson.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WIRE_NUMBER = 0, WIRE_BYTES = 2, HEAD_BYTES = 5 };

void etcd_body_to_json(char *body)
{
    char *to = body;

    for (const char *at = body; *at != '\0';) {
        const bool begins_name = *at == '"' && (at[-1] == '{' || at[-1] == ',');
        *to++ = *at++;
        at += begins_name ? strspn(at, "0123456789") + 1 : 0;
    }
    *to = '\0';
}

static void number_write(FILE *out, uint64_t number)
{
    for (; number >= 128; number /= 128) {
        fputc((int)(number % 128 + 128), out);
    }
    fputc((int)number, out);
}

static char *message_make(json_t *object, size_t room_before, size_t *ret_n);

static void field_write(FILE *out, const char *name, json_t *value)
{
    char *mark, *bytes;
    const uint64_t tag = 8 * strtoul(name, &mark, 10);
    size_t n = json_string_length(value);

    if (json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            field_write(out, name, json_array_get(value, i));
        }
        return;
    }
    if (json_is_object(value)) {
        bytes = message_make(value, 0, &n);
    } else if (json_is_string(value)) {
        bytes = strdup(json_string_value(value));
        assert_non_null(bytes);
        if (*mark == ':') {
            n = (size_t)b64_pton(json_string_value(value), (unsigned char *)bytes, n + 1);
        }
    } else {
        number_write(out, tag + WIRE_NUMBER);
        number_write(out, (uint64_t)json_integer_value(value) + json_is_true(value));
        return;
    }
    number_write(out, tag + WIRE_BYTES);
    number_write(out, n);
    fwrite(bytes, 1, n, out);
    free(bytes);
}

static char *message_make(json_t *object, size_t room_before, size_t *ret_n)
{
    char *bytes = NULL;
    FILE *out = open_memstream(&bytes, ret_n);

    assert_non_null(out);
    fwrite((char[HEAD_BYTES]){0}, 1, room_before, out);
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        field_write(out, json_object_iter_key(at), json_object_iter_value(at));
    }
    assert_int_equal(fclose(out), 0);
    return bytes;
}

char *etcd_body_to_grpc(const char *body, size_t *ret_n)
{
    json_t *object = json_loads(*body != '\0' ? body : "{}", 0, NULL);

    if (object == NULL) {
        fail_msg("this is no JSON: %.1000s", body);
    }
    char *bytes = message_make(object, HEAD_BYTES, ret_n);
    const uint32_t length = htonl((uint32_t)(*ret_n - HEAD_BYTES));
    memcpy(bytes + 1, &length, sizeof(length));
    json_decref(object);
    return bytes;
}
