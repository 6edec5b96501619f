/* A request's body on its way to a command: reads JSON members as Consul does, and collects steps.
 *
 * Names match whatever their case and their underscores. Null counts as absent.
 * The first error stays, and later calls return empty values: the caller looks at `status` once,
 * at the end. Everything lives as long as the pool. No I/O. */
#ifndef TIERKV_API_CONSUL_NAMING_FORM_H
#define TIERKV_API_CONSUL_NAMING_FORM_H

#include "core/kv/write.h"
#include "front/loop/loop.h"
#include "state/naming/catalog_txn.h"

#include <jansson.h>

#define FORM_OUTPUT_BYTES_MAX 4096

struct form {
    h2o_mem_pool_t *pool; /* Set by the caller */
    const char *client;   /* Its IP address, if it registers checks. The rest begins as zeros */
    int status;           /* Of HTTP; 0: no error */
    char error[512];
    H2O_VECTOR(struct kv_change) steps; /* For kv_catalog_operation() */
    json_t **root;                      /* Of the parsed body, in the pool */
};

void form_fail(struct form *form, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const char *form_print(struct form *form, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void form_step(struct form *form, enum naming_verb verb, const struct naming_item *item);
enum naming_verb form_step_verb(const struct form *form, size_t step);
struct naming_item form_step_item(const struct form *form, size_t step);
/* Makes any text UTF-8, and cuts it to about FORM_OUTPUT_BYTES_MAX. */
const char *form_output(struct form *form, const char *text);

/* The body as an object. NULL: it is empty, or wrong. All `object`s below may be NULL. */
json_t *form_parse(struct form *form, h2o_iovec_t body);
/* Frees the parsed body with its texts, so that a request that waits holds only its steps. */
void form_release(const struct form *form);
/* NULL: absent. Another type is an error. */
json_t *form_member(struct form *form, json_t *object, const char *name, json_type type);
/* Any member with another name is an error. NULL ends the names. */
void form_only(struct form *form, json_t *object, const char *const *names);
/* An element of the list with that name. */
json_t *form_element(struct form *form, const json_t *list, size_t i, const char *name,
                     json_type type);
/* Whether a value has anything but nulls, zeros, `false` and empty texts in it. */
bool form_is_set(json_t *value);
bool form_has(json_t *object, const char *name);

/* `otherwise` stands for an absent or empty text. */
const char *form_text(struct form *form, json_t *object, const char *name, const char *otherwise);
bool form_flag(struct form *form, json_t *object, const char *name);
uint16_t form_u16(struct form *form, json_t *object, const char *name);
uint64_t form_duration_ms(struct form *form, json_t *object, const char *name);
struct naming_texts form_list(struct form *form, json_t *object, const char *name);
/* An object of texts, sorted by their names. */
struct naming_texts form_pairs(struct form *form, json_t *object, const char *name);
/* An object as JSON, or "". */
const char *form_json(struct form *form, json_t *object, const char *name);
struct naming_texts form_join(struct form *form, const char *const *texts, size_t n);

#endif
