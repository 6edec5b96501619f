/* See blob.h. */
#include "runtime/blob.h"

#include "base/array.h"

#include <assert.h>
#include <stdlib.h>

/* It is not worth a call to give back less. */
#define SLACK_BYTES 128

struct blob *blob_new(struct account *account)
{
    struct blob *blob = malloc(sizeof(*blob));

    if (blob != NULL) {
        *blob = (struct blob){.references = 1, .account = account, .budget = account->budget};
    }
    return blob;
}

/* With room for one more. NULL: out of memory. */
static struct blob_part *parts_grow(struct blob *blob)
{
    if (blob->n_parts == 0) {
        return &blob->only;
    }
    struct blob_part *parts = blob->n_parts > 1 ? blob->parts : NULL;
    if (!array_resize(&parts, blob->n_parts + 1)) {
        return NULL;
    }
    parts[0] = blob->only;
    return parts;
}

bool blob_add(struct blob *blob, struct text *text)
{
    const struct text taken = *text;
    struct blob_part *parts = NULL;

    assert(blob->account != NULL);
    *text = (struct text){0};
    if (taken.failed || taken.n == 0 || !account_reserve(blob->account, taken.n) ||
        (parts = parts_grow(blob)) == NULL) {
        free(taken.bytes);
        return !taken.failed && taken.n == 0;
    }
    (void)account_take(blob->account, taken.n);
    struct blob_part *part = &parts[blob->n_parts++];
    blob->parts = parts;
    *part = (struct blob_part){taken.bytes, taken.n};
    if (taken.capacity - taken.n > SLACK_BYTES) {
        (void)array_resize(&part->bytes, taken.n);
    }
    blob->bytes += taken.n;
    return true;
}

void blob_complete(struct blob *blob)
{
    account_pass(blob->account, blob->bytes);
    blob->account = NULL;
}

struct blob *blob_retain(struct blob *blob)
{
    assert(blob->account == NULL);
    blob->references++;
    return blob;
}

static void blob_free(struct blob *blob)
{
    for (size_t i = 0; i < blob->n_parts; i++) {
        free(blob->parts[i].bytes);
    }
    if (blob->account != NULL) {
        account_give(blob->account, blob->bytes);
    } else if (blob->budget != NULL) {
        budget_give(blob->budget, blob->bytes);
    }
    if (blob->n_parts > 1) {
        free(blob->parts);
    }
    free(blob);
}

void blob_deflated_drop(struct blob *blob)
{
    struct blob_deflated *deflated = blob->deflated;

    if (deflated == NULL) {
        return;
    }
    if (deflated->blob != NULL && --deflated->blob->references == 0) {
        blob_free(deflated->blob);
    }
    account_settle(&deflated->account);
    free(deflated);
    blob->deflated = NULL;
}

void blob_release(struct blob *blob)
{
    if (blob != NULL && --blob->references == 0) {
        blob_deflated_drop(blob);
        blob_free(blob);
    }
}
