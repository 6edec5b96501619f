/* Combines a JSON Schema and the local files that its $refs name into one schema:
 *
 * 1. Read the root file, and then each file that a $ref names. Give each referenced file a unique
 *    $id.
 * 2. Rewrite each $ref that names a file to use that $id. References within a file need no change.
 * 3. Add the referenced files to the "definitions" of the root schema.
 *
 * This fails if a file is missing or is not valid JSON, or if there are more than FILES_MAX files.
 */
#include "client/cli/rules/bundle.h"

#include "client/cli/input_file.h"
#include "client/cli/rows.h"
#include "client/library/row.h"
#include "document/json/exact.h"
#include "document/schema/schema_source.h"
#include "document/schema/uri.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILES_MAX 256
#define EXTENSION ".json"

struct file {
    char *path;
    json_t *schema;
    json_t *id; /* The file's $id in the bundle. NULL for the root file, which keeps its own $id. */
    dev_t device;
    ino_t inode;
};

struct bundle {
    struct file files[FILES_MAX];
    /* `n` is the number of files. `at` is the index of the file whose references are being
     * resolved. */
    size_t n, at;
    int code;
};

/* Reads and parses a schema file, and appends it to the bundle. Takes ownership of `path`; NULL
 * means that its allocation has failed. */
static int file_add(struct bundle *bundle, char *path, const struct stat *status)
{
    struct file *file = &bundle->files[bundle->n++];
    json_error_t error;
    char *text = NULL;
    size_t n = 0;
    *file = (struct file){.path = path, .device = status->st_dev, .inode = status->st_ino};
    if (path == NULL) {
        return cli_no_memory();
    }
    if (input_file_read_text(path, INPUT_FILE_SCHEMA, &text, &n) != CLI_OK) {
        return CLI_FAILED;
    }
    file->schema = json_exact_load(text, n, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);
    free(text);
    if (file->schema == NULL) {
        return cli_file_fail(path, "line %d, column %d: %s", error.line, error.column, error.text);
    }
    if (bundle->n > 1) {
        file->id = json_sprintf("bundled://file/%zu", bundle->n - 1);
        if (file->id == NULL) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

/* Returns false if the last path component of the schema's $id equals that of `uri`, and true
 * otherwise. As a callback of document_source_visit(), this stops the walk at the first match. */
static bool lacks_id(void *uri, json_t *schema)
{
    const char *id = row_text(schema, "$id"), *name = basename(uri);
    const size_t n = strcspn(id, "#"), length = strlen(name);
    return n == 0 || n < length || memcmp(id + n - length, name, length) != 0 ||
           (n > length && length > 0 && id[n - length - 1] != '/');
}

static int ref_fail(const struct bundle *bundle, const char *uri, const char *cause)
{
    return cli_fail(CLI_REFUSED, "%s: the $ref \"%s\" %s", bundle->files[bundle->at].path,
                    cli_line(uri, strlen(uri), 200).text, cause);
}

/* Returns the local path for a URI in a $ref of the file `from`, or NULL if out of memory. The
 * caller frees it. A URL maps to a file of the same name in the folder of `from`. */
static char *path_of(const struct file *from, const char *uri, bool is_url)
{
    const char *slash = strrchr(from->path, '/');
    const char *name = is_url ? basename(uri) : uri;
    const int n = slash != NULL && *name != '/' ? (int)(slash + 1 - from->path) : 0;
    char *path;
    if (asprintf(&path, "%.*s%s" EXTENSION, n, from->path, name) < 0) {
        return NULL;
    }
    path[strlen(path) - strlen(EXTENSION)] = '\0';
    char *end = path + n + uri_unescape(path + n);
    *end = '\0';
    if (!is_url && access(path, F_OK) != 0) {
        /* Try again with ".json" appended, because an $id often omits the extension of its file. */
        memcpy(end, EXTENSION, sizeof(EXTENSION));
    }
    return path;
}

/* Finds the file that `uri` names in the bundle, or reads and adds it. Leaves *ret_file unchanged
 * if the reference needs no rewriting. */
static int file_find(struct bundle *bundle, char *uri, const struct file **ret_file)
{
    const struct file *from = &bundle->files[bundle->at];
    const bool is_url = uri[strcspn(uri, ":/")] == ':';
    char *path = path_of(from, uri, is_url);
    struct stat status;
    if (path == NULL) {
        return cli_no_memory();
    }
    const bool exists = stat(path, &status) == 0 && S_ISREG(status.st_mode);
    const bool is_own =
        !lacks_id(uri, from->schema) && (is_url || !exists || strchr(uri, '/') == NULL);
    if (is_own ||
        (lacks_id(uri, from->schema) && !document_source_visit(from->schema, lacks_id, uri))) {
        free(path);
        *ret_file = is_own && from->id != NULL ? from : *ret_file;
        return CLI_OK;
    }
    size_t i = 1;
    while (exists && i < bundle->n &&
           (bundle->files[i].device != status.st_dev || bundle->files[i].inode != status.st_ino)) {
        i++;
    }
    int code = CLI_OK;
    const bool is_new = exists && i == bundle->n && i < FILES_MAX;
    if (is_new) {
        code = file_add(bundle, path, &status);
    } else {
        free(path);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (i == FILES_MAX) {
        return ref_fail(bundle, uri, "would be the 257th file");
    }
    if (!exists) {
        return ref_fail(bundle, uri,
                        is_url ? "is remote, and nothing is fetched; save that file beside this one"
                               : "names no file; the path counts from the folder of this one");
    }
    if (is_url && is_new) {
        fprintf(stderr, "tierkv: note: %s stands for a URL in a $ref; nothing is fetched\n",
                bundle->files[i].path);
    }
    *ret_file = &bundle->files[i];
    return CLI_OK;
}

/* Callback of document_source_visit(): if the $ref of `schema` names a file, rewrites it to use that
 * file's $id in the bundle. On failure, sets bundle->code and returns false. */
static bool ref_resolve(void *context, json_t *schema)
{
    struct bundle *bundle = context;
    const char *ref = row_text(schema, "$ref");
    const size_t n = strcspn(ref, "#");
    const struct file *file = NULL;
    if (n == 0 || strstr(ref, "://json-schema.org/draft-07/schema") != NULL) {
        return true;
    }
    char *uri = strndup(ref, n);
    if (uri == NULL) {
        bundle->code = cli_no_memory();
        return false;
    }
    bundle->code = file_find(bundle, uri, &file);
    if (file == &bundle->files[bundle->at] && schema == file->schema && ref[n] == '\0') {
        bundle->code =
            ref_fail(bundle, uri,
                     "is remote, and this file only points there; use the file at that address");
    }
    free(uri);
    if (file != NULL &&
        json_object_set_new(schema, "$ref",
                            json_sprintf("%s%s", json_string_value(file->id), ref + n)) != 0) {
        bundle->code = cli_no_memory();
    }
    return bundle->code == CLI_OK;
}

/* Adds the file's schema, with its new $id, to the "definitions" of `root`. A top-level $ref moves
 * into "allOf", because JSON Schema draft-07 ignores an $id beside a $ref. The schemas `true` and
 * `false` are also wrapped in "allOf", because they cannot have an $id. */
static bool file_embed(json_t *root, const struct file *file)
{
    json_t *schema;
    if (json_is_object(file->schema)) {
        schema = json_incref(file->schema);
    } else {
        schema = json_pack("{s[O]}", "allOf", file->schema);
    }
    json_t *ref = json_object_get(schema, "$ref");
    json_t *name =
        json_sprintf("%s %s", basename(json_string_value(file->id)), basename(file->path));
    if (json_object_get(root, "definitions") == NULL) {
        json_object_set_new(root, "definitions", json_object());
    }
    if (ref != NULL && json_object_get(schema, "allOf") == NULL) {
        json_object_set_new(schema, "allOf", json_array());
    }
    const bool good =
        (ref == NULL || (json_array_append_new(json_object_get(schema, "allOf"),
                                               json_pack("{sO}", "$ref", ref)) == 0 &&
                         json_object_del(schema, "$ref") == 0)) &&
        json_object_set(schema, "$id", file->id) == 0 &&
        json_object_set(json_object_get(root, "definitions"), json_string_value(name), schema) == 0;
    json_decref(name);
    json_decref(schema);
    return good;
}

int bundle_read(const char *path, json_t **ret_schema)
{
    struct bundle bundle = {0};
    bundle.code = file_add(&bundle, strdup(path), &(struct stat){0});
    json_t *root = bundle.files[0].schema;
    for (; bundle.at < bundle.n && bundle.code == CLI_OK; bundle.at++) {
        (void)document_source_visit(bundle.files[bundle.at].schema, ref_resolve, &bundle);
    }
    for (size_t i = 1; i < bundle.n && bundle.code == CLI_OK; i++) {
        if (!file_embed(root, &bundle.files[i])) {
            bundle.code = cli_file_fail(bundle.files[i].path, "cannot be added to the definitions");
        }
    }
    if (bundle.code == CLI_OK) {
        *ret_schema = json_incref(root);
    }
    for (size_t i = 0; i < bundle.n; i++) {
        free(bundle.files[i].path);
        json_decref(bundle.files[i].schema);
        json_decref(bundle.files[i].id);
    }
    return bundle.code;
}

int bundle_shorten(json_t *schema)
{
    char *whole = json_exact_dump(schema), *brief = document_source_write(schema);
    if (whole != NULL && brief != NULL && strlen(brief) > DOCUMENT_SOURCE_BYTES_MAX) {
        fprintf(stderr,
                "tierkv: note: with the files of its $refs, and without annotations, the schema "
                "has %s\n",
                cli_size(strlen(brief)).text);
    } else if (whole != NULL && brief != NULL && strlen(brief) < strlen(whole)) {
        fputs("tierkv: note: the schema is large, so the rule leaves out its annotations\n",
              stderr);
    }
    int code = CLI_OK;
    if (brief == NULL) {
        code = cli_no_memory();
    }
    free(whole);
    free(brief);
    return code;
}
