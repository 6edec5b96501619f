/* Applies a JSON Merge Patch to a document, and preserves the document's formatting. See merge.h.
 *
 * 1. Validate the patch, and put its members into a hash table.
 * 2. Validate the document. The two validations also bound the depth of the recursion.
 * 3. Copy the document in one pass. Look up each name in the table, and keep, replace, merge or
 *    remove the member.
 * 4. At the end of each patched object, append the members that only the patch has.
 *
 * The merge fails if either text is invalid, a patched name occurs twice, the patch or the result
 * is too large, or memory runs out.
 */
#include "document/json/merge.h"

#include "document/json/body_fault.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* ---- Parsing the patch ---- */

/* The root of the patch, or a member of one of its objects. All edits are stored in one array in
 * preorder: each edit is followed by its descendants. */
struct edit {
    struct body_range name, decoded, value;
    const struct edit *parent;
    const struct edit *end; /* Points just past this edit's last descendant */
    struct edit *next;      /* The next edit in the same hash bucket */
    bool was_met; /* The document that is being patched was found to have a member with this name */
};

struct edits {
    struct body_range text;
    struct edit *all, **table;
    size_t n, capacity; /* `capacity` is the length of both `all` and `table` */
    /* Buffer for the unescaped names. Each name lies at the same offset as its escaped form in
     * `text`. */
    char *names;
};

/* Looks up a member of `parent` by name. Returns the link that points to its edit, or the NULL link
 * at which to insert one. The parent's address seeds the hash, so a client cannot choose names that
 * collide. */
static struct edit **edit_place(const struct edits *edits, const struct edit *parent,
                                const char *name, size_t n)
{
    struct edit **place =
        &edits->table[XXH3_64bits_withSeed(name, n, (uintptr_t)parent) % edits->capacity];

    while (*place != NULL &&
           ((*place)->parent != parent || body_range_bytes((*place)->decoded) != n ||
            memcmp((*place)->decoded.at, name, n) != 0)) {
        place = &(*place)->next;
    }
    return place;
}

static bool edit_merges(const struct edit *edit)
{
    return *edit->value.at == '{';
}

static bool edit_removes(const struct edit *edit)
{
    return *edit->value.at == 'n';
}

/* Recursively adds an edit for each member of the patch object `parent`. Also sets parent->end and
 * parent->value.end. */
static bool edits_add(struct edits *edits, struct edit *parent, struct body_error *ret_error)
{
    struct body_item item;

    for (const char *at = parent->value.at + 1; body_item_next(at, true, &item);) {
        const size_t offset = (size_t)(item.name.at - edits->text.at);
        char *name = edits->names + offset;
        const size_t n = body_string_decode(item.name, name);
        struct edit **place = edit_place(edits, parent, name, n);
        if (*place != NULL) {
            return body_fault_tell(edits->text.at, body_range_bytes(edits->text), offset,
                                   BODY_FAULT_DUPLICATE, ret_error);
        }
        if (edits->n == edits->capacity) {
            return body_refuse(ret_error, 400, "invalid_body",
                               "the patch has more than %d members; send several requests",
                               JSON_MERGE_MEMBERS_MAX);
        }
        struct edit *edit = *place = &edits->all[edits->n++];
        *edit = (struct edit){.name = item.name,
                              .decoded = {name, name + n},
                              .value = {.at = item.value},
                              .parent = parent,
                              .end = edit + 1};
        if (!edit_merges(edit)) {
            edit->value.end = body_value_end(item.value);
        } else if (!edits_add(edits, edit, ret_error)) {
            return false;
        }
        at = edit->value.end;
    }
    parent->value.end = item.gap.end + 1;
    parent->end = edits->all + edits->n;
    return true;
}

static bool merge_lacks_memory(struct body_error *ret_error)
{
    (void)body_refuse(ret_error, 503, "out_of_memory", "out of memory");
    return false;
}

/* Validates the patch, and builds its edits. The caller must call edits_free(), also after a
 * failure. */
static bool edits_read(struct edits *edits, struct body_range text, struct body_error *ret_error)
{
    *edits = (struct edits){.text = text, .n = 1, .capacity = 1};
    for (const char *at = text.at; at < text.end && edits->capacity <= JSON_MERGE_MEMBERS_MAX;
         at++) {
        edits->capacity += *at == ':';
    }
    edits->all = calloc(edits->capacity, sizeof(*edits->all));
    edits->table = calloc(edits->capacity, sizeof(struct edit *));
    edits->names = malloc(body_range_bytes(text) + 1);
    if (edits->all == NULL || edits->table == NULL || edits->names == NULL) {
        return merge_lacks_memory(ret_error);
    }
    return body_value_read(text, edits->names, &edits->all->value, ret_error) &&
           (!edit_merges(edits->all) || edits_add(edits, edits->all, ret_error));
}

static void edits_free(struct edits *edits)
{
    free(edits->all);
    free(edits->table);
    free(edits->names);
}

bool json_merge_check(struct body_range patch, struct body_error *ret_error)
{
    struct edits edits;
    const bool is_valid = edits_read(&edits, patch, ret_error);

    edits_free(&edits);
    return is_valid;
}

/* ---- Detecting the document's formatting ---- */

/* The white space around the name of a member. */
struct layout {
    struct body_range newline; /* The line break before a member; empty if members share a line */
    /* The blanks before the member's name: after `newline`, or after the comma if members share a
     * line. */
    struct body_range indent;
    struct body_range step; /* The blanks of one level of indentation */
    unsigned steps;         /* How many times to write `step` after `indent` */
    struct body_range colon;
};

static bool has_lines(const struct layout *layout)
{
    return layout->newline.at != layout->newline.end;
}

/* Returns the run of spaces and tabs that ends at `end`. There is no bounds check, so another
 * character must precede the run. */
static struct body_range blanks_before(const char *end)
{
    const char *at = end;

    while (at[-1] == ' ' || at[-1] == '\t') {
        at--;
    }
    return (struct body_range){at, end};
}

static struct layout layout_of(const struct body_item *member, const struct layout *outer)
{
    const struct body_range indent = blanks_before(member->name.at);
    const size_t outer_bytes = has_lines(outer) ? body_range_bytes(outer->indent) : 0;
    struct layout layout = {
        .indent = indent, .step = outer->step, .colon = {member->name.end, member->value}};

    if (indent.at[-1] == '\n') {
        layout.newline =
            (struct body_range){indent.at - (indent.at[-2] == '\r' ? 2 : 1), indent.at};
        if (body_range_bytes(indent) > outer_bytes) {
            layout.step = (struct body_range){indent.at + outer_bytes, indent.end};
        }
    } else if (indent.at[-1] == '{') {
        /* A first member has no comma to copy the spacing from, so use the spacing after its colon.
         */
        layout.indent = blanks_before(member->value);
    }
    return layout;
}

/* ---- Writing the result ---- */

struct splice {
    struct edits edits;
    char *buffer; /* A scratch buffer for decoding one name of the document */
    struct text result;
    size_t bytes_max;
    bool is_too_large;
    struct body_range twice;
};

static struct body_range literal(const char *string)
{
    return (struct body_range){string, string + strlen(string)};
}

static void emit(struct splice *splice, struct body_range range)
{
    const size_t n = body_range_bytes(range);

    splice->is_too_large = splice->is_too_large || n > splice->bytes_max - splice->result.n;
    if (n > 0 && !splice->is_too_large) {
        text_add(&splice->result, range.at, n);
    }
}

static void emit_indent(struct splice *splice, const struct layout *layout)
{
    emit(splice, layout->newline);
    emit(splice, layout->indent);
    for (unsigned i = 0; i < layout->steps && !splice->is_too_large; i++) {
        emit(splice, layout->step);
    }
}

static void emit_new(struct splice *splice, const struct edit *edit, const struct layout *outer);

/* Appends the members of the patch that the document lacks. Returns whether the object has any
 * members afterwards. */
static bool emit_added(struct splice *splice, const struct edit *parent,
                       const struct layout *layout, bool has_members)
{
    for (const struct edit *edit = parent + 1; edit < parent->end; edit = edit->end) {
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): no `end` lies beyond the array. */
        if (edit->was_met || edit_removes(edit)) {
            continue;
        }
        emit(splice, literal(has_members ? "," : ""));
        if (has_members || has_lines(layout)) {
            emit_indent(splice, layout);
        }
        emit(splice, edit->name);
        emit(splice, layout->colon);
        emit_new(splice, edit, layout);
        has_members = true;
    }
    return has_members;
}

/* Writes an object that is new, or is empty in the document, with a layout derived from the
 * enclosing object. `inside` is the old text between the braces, which is kept if no member is
 * added. */
static void emit_filled(struct splice *splice, const struct edit *edit, const struct layout *outer,
                        struct body_range inside)
{
    struct layout layout = *outer;

    layout.steps += has_lines(outer) && body_range_bytes(outer->step) > 0;
    emit(splice, literal("{"));
    if (!emit_added(splice, edit, &layout, false)) {
        emit(splice, inside);
    } else if (has_lines(outer)) {
        emit_indent(splice, outer);
    }
    emit(splice, literal("}"));
}

/* Writes a value of the patch that is not merged with any value of the document. */
static void emit_new(struct splice *splice, const struct edit *edit, const struct layout *outer)
{
    if (edit_merges(edit)) {
        emit_filled(splice, edit, outer, literal(""));
    } else {
        emit(splice, edit->value);
    }
}

/* Returns the edit for a member of the document, and sets its `was_met`. Returns NULL if the patch
 * does not name the member. If the document's object had this name already, records the duplicate
 * in splice->twice and returns NULL. */
static const struct edit *match_edit(struct splice *splice, const struct edit *parent,
                                     struct body_range name)
{
    struct edit *edit = *edit_place(&splice->edits, parent, splice->buffer,
                                    body_string_decode(name, splice->buffer));

    if (edit == NULL) {
        return NULL;
    }
    if (edit->was_met) {
        splice->twice = name;
        return NULL;
    }
    edit->was_met = true;
    return edit;
}

/* Writes an object of the document with its edits. Returns its end in the document. */
static const char *emit_merged(struct splice *splice, const char *object, const struct edit *parent,
                               const struct layout *outer)
{
    struct body_item item;
    struct layout layout;
    bool has_members = false;
    const char *end;

    if (!body_item_next(object + 1, true, &item)) {
        emit_filled(splice, parent, outer, item.gap);
        return item.gap.end + 1;
    }
    const struct body_range first_gap = item.gap;
    emit(splice, literal("{"));
    do {
        const struct edit *edit = match_edit(splice, parent, item.name);
        layout = layout_of(&item, outer);
        if (edit != NULL && edit_removes(edit)) {
            end = body_value_end(item.value);
            continue;
        }
        emit(splice, has_members ? item.gap : first_gap);
        emit(splice, (struct body_range){item.name.at, item.value});
        has_members = true;
        if (edit == NULL) {
            end = body_value_end(item.value);
            emit(splice, (struct body_range){item.value, end});
        } else if (edit_merges(edit) && *item.value == '{') {
            end = emit_merged(splice, item.value, edit, &layout);
        } else {
            end = body_value_end(item.value);
            emit_new(splice, edit, &layout);
        }
    } while (body_item_next(end, true, &item));
    if (emit_added(splice, parent, &layout, has_members)) {
        emit(splice, item.gap);
    }
    emit(splice, literal("}"));
    return item.gap.end + 1;
}

static bool emit_document(struct splice *splice, struct body_range document,
                          struct body_error *ret_error)
{
    const struct layout compact = {.colon = literal(":")};
    const struct edit *patch = splice->edits.all;
    struct body_range root;

    if (!body_document_read(document, splice->buffer, &root, ret_error)) {
        return false;
    }
    emit(splice, (struct body_range){document.at, root.at});
    if (edit_merges(patch) && *root.at == '{') {
        (void)emit_merged(splice, root.at, patch, &compact);
    } else {
        emit_new(splice, patch, &compact);
    }
    emit(splice, (struct body_range){root.end, document.end});
    if (splice->twice.at != NULL) {
        return body_document_ambiguous(splice->twice, ret_error);
    }
    if (splice->is_too_large) {
        return body_refuse(
            ret_error, 413, "value_too_large",
            "the patched value is too large; max_value_bytes allows at most %zu bytes",
            splice->bytes_max);
    }
    return !splice->result.failed || merge_lacks_memory(ret_error);
}

bool json_merge(struct body_range document, struct body_range patch, size_t bytes_max,
                struct text *ret_result, struct body_error *ret_error)
{
    struct splice splice = {.buffer = malloc(body_range_bytes(document) + 1),
                            .bytes_max = bytes_max};

    if (splice.buffer == NULL) {
        return merge_lacks_memory(ret_error);
    }
    const bool is_done =
        edits_read(&splice.edits, patch, ret_error) && emit_document(&splice, document, ret_error);
    if (is_done) {
        *ret_result = splice.result;
    } else {
        free(splice.result.bytes);
    }
    edits_free(&splice.edits);
    free(splice.buffer);
    return is_done;
}
