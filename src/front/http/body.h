/* Parses and validates the JSON bodies of requests. Does no I/O. Any thread may call these
 * functions. */
#ifndef TIERKV_FRONT_HTTP_BODY_H
#define TIERKV_FRONT_HTTP_BODY_H

#include "cluster/replica/replica.h"
#include "document/json/body_object.h"

#include <stddef.h>
#include <stdint.h>

/* The body of POST /key: an object that maps keys to values. For a JSON string, the stored value is
 * the string's content. Any other value except null is stored as its JSON text. */
struct body_puts {
    struct replica_put *puts; /* The keys and values point into `object` */
    size_t n;
    struct body_object object;
};
bool body_puts_parse(const char *bytes, size_t n, size_t value_bytes_max,
                     struct body_puts *ret_puts, struct body_error *ret_error);
void body_puts_free(struct body_puts *puts);

/* Reads the body of POST /join. */
bool body_join_parse(const char *bytes, size_t n, struct replica_join *ret_join,
                     struct body_error *ret_error);

/* Reads the body of POST /transfer: nothing, or an object whose "id" names the new leader. Without
 * an "id" the name becomes empty. */
bool body_transfer_parse(const char *bytes, size_t n, char ret_name[static 65],
                         struct body_error *ret_error);

#endif
