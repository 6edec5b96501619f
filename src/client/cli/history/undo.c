/* Sends POST /undo, and prints its responses. A response is one page of the undo. The same request
 * is repeated with that page's cursor until the last page, so only one page is ever in memory. */
#include "client/cli/history/undo.h"

#include "base/number.h"
#include "base/progress.h"
#include "client/cli/changes/change_set.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct pages {
    const struct undo *undo;
    struct changes *changes;
    json_t *last; /* The previous response, or NULL */
    size_t n_checked;
    size_t n_found; /* Keys that have a chosen change, even if they are already back */
};

/* ---- The request ---- */

/* Returns NULL if out of memory. The caller frees the result. */
static char *target_make(const struct cli *cli, const struct undo *undo, const char *next)
{
    static const char *const kinds[] = {
        [UNDO_REVISION] = "revert", [UNDO_SINCE] = "since", [UNDO_TO] = "to"};
    char until[32] = "", *target;
    if (undo->until != NULL) {
        snprintf(until, sizeof(until), "&until=%" PRIu64, *undo->until);
    }
    if (asprintf(
            &target, "/undo?%s=%" PRIu64 "%s%s%s%s%s", kinds[undo->kind], undo->revision, until,
            cli->dry_run ? "&dry_run&values" : "", cli_import_options.in_steps ? "&in_steps" : "",
            cli->include_transient ? "&include_transient" : "", cli->force ? "&force" : "") < 0) {
        return NULL;
    }
    target = endpoint_text_add(target, "key", undo->key);
    target = endpoint_text_add(target, "prefix", undo->prefix);
    target = endpoint_text_add(target, "changed_by", undo->author);
    return endpoint_text_add(target, "next", next);
}

/* Reports the failure of a request, with the way on in the words of the command line. */
static int failure_report(const struct pages *pages, int status)
{
    const struct cli *cli = pages->changes->cli;
    const char *error = tierkv_client_error_code(cli->client);
    if (strcmp(error, "ended") == 0) {
        return cli_fail(CLI_NO, "the key had a lease, a lock or a TTL, and has ended. --force "
                                "brings it back as a permanent key");
    }
    const int code = cli_report(cli, status);
    if (strcmp(error, "needs_steps") == 0) {
        change_set_steps_advise(cli);
    }
    return code;
}

/* Replaces pages->last with the next page. */
static int page_fetch(struct pages *pages)
{
    const struct cli *cli = pages->changes->cli;
    char *target =
        target_make(cli, pages->undo, json_string_value(json_object_get(pages->last, "next")));
    json_decref(pages->last);
    pages->last = NULL;
    if (target == NULL) {
        return cli_no_memory();
    }
    const bool writes = !cli->dry_run;
    const struct call call = {
        .method = "POST", .target = target, .once = writes, .fragile = writes, .write = writes};
    int status;
    bool is_first = true;
    while ((status = call_write(cli->client, &call, &pages->last)) != 0 &&
           changes_rate_wait(pages->changes, status, is_first)) {
        is_first = false;
    }
    free(target);
    if (status != 0) {
        return failure_report(pages, status);
    }
    return CLI_OK;
}

/* ---- The response ---- */

/* One key of a page. `now` and `then` have no `key` if it is absent now, or was so then. */
struct entry {
    const json_t *object;
    const char *action, *reason;
    struct tierkv_row name, now, then;
};

static const struct tierkv_row *if_present(const struct tierkv_row *row)
{
    return row->key != NULL ? row : NULL;
}

/* Explains what happens to a key with a lease, a lock or a TTL. */
static void transient_tell(struct transients *transients, const struct entry *entry)
{
    static const struct {
        const char *reason, *words;
    } reasons[] = {
        {"has_lease", "has a lease"},
        {"has_lock", "has a lock"},
        {"has_ttl", "has a TTL"},
        {"had_lease", "had a lease"},
        {"had_lock", "had a lock"},
        {"had_ttl", "had a TTL"},
        {"keeps_lease", "keeps a lease"},
        {"keeps_lock", "keeps a lock"},
        {"keeps_ttl", "keeps a TTL"},
        {"loses_lease", "becomes permanent; it had a lease"},
        {"loses_ttl", "becomes permanent; it had a TTL"},
    };
    const bool is_left_out = strcmp(entry->action, "leave") == 0;
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        if (strcmp(entry->reason, reasons[i].reason) == 0) {
            transient_name(is_left_out ? &transients->n_left_out : &transients->n_kept,
                           is_left_out ? "left out: " : "note: ", &entry->name, reasons[i].words);
        }
    }
}

/* Prints a line with the key between two texts, and the violation of a rule if the entry has one. */
static void key_tell(const char *before, const struct entry *entry, const char *after)
{
    const char *message = row_text(entry->object, "message");
    fprintf(stderr, "tierkv: %s: %s", before,
            cli_line(entry->name.key, entry->name.key_len, SIZE_MAX).text);
    if (*message != '\0') {
        fprintf(stderr, " (rule \"%s\": %s)", row_text(entry->object, "rule"), message);
    }
    fprintf(stderr, " %s\n", after);
}

/* Names a key that stays, with the cause and the way on. */
static void stay_tell(const struct entry *entry)
{
    const json_t *last = json_object_get(entry->object, "last");
    if (strcmp(entry->reason, "rule") == 0) {
        key_tell("stays", entry, "needs --force");
    } else if (strcmp(entry->reason, "forbidden") == 0) {
        key_tell("stays", entry, "needs a user with the right write");
    } else if (strcmp(entry->reason, "unknown") == 0) {
        key_tell("stays", entry, "has changed so often that its versions of that time are gone");
    } else if (strcmp(entry->reason, "secret") == 0) {
        key_tell("stays", entry, "is secret, and needs a user with the right admin");
    } else {
        step_stay_tell(entry->name.key, entry->name.key_len, entry->now.key == NULL,
                       last != NULL ? last : json_object_get(entry->object, "now"));
    }
}

static void entry_print(struct changes *changes, const struct entry *entry)
{
    progress_clear();
    if (strcmp(entry->action, "stay") == 0) {
        stay_tell(entry);
        return;
    }
    if (*row_text(entry->object, "message") != '\0') {
        key_tell("warning", entry, "goes back only because of --force");
    }
    transient_tell(&changes->transients, entry);
    if (changes->cli->dry_run && strcmp(entry->action, "leave") != 0) {
        const struct tierkv_operation put = {
            .flags = entry->then.flags,
            .ttl_ms = strcmp(entry->reason, "loses_ttl") == 0 ? CALL_PERMANENT : 0};
        change_set_change_print(changes, if_present(&entry->now), if_present(&entry->then), &put);
    }
}

static int member_read(const json_t *object, const char *name, struct tierkv_row *row)
{
    const json_t *member = json_object_get(object, name);
    if (member == NULL) {
        return 0;
    }
    return row_read(member, row);
}

static int entry_take(struct changes *changes, const json_t *object)
{
    struct entry entry = {.object = object,
                          .action = row_text(object, "action"),
                          .reason = row_text(object, "reason")};
    int status = row_read(object, &entry.name);
    if (status != 0) {
        goto done;
    }
    status = member_read(object, "now", &entry.now);
    if (status != 0) {
        goto done;
    }
    status = member_read(object, "then", &entry.then);
    if (status != 0) {
        goto done;
    }
    entry_print(changes, &entry);
done:
    row_close(&entry.name);
    row_close(&entry.now);
    row_close(&entry.then);
    return cli_report(changes->cli, status);
}

static int page_take(struct pages *pages)
{
    struct changes *changes = pages->changes;
    const json_t *page = pages->last, *keys = json_object_get(page, "keys");
    if (json_is_true(json_object_get(page, "checking"))) {
        pages->n_checked += row_number(page, "changed");
        progress_show(0, 0, "server check: key %zu", pages->n_checked);
        return CLI_OK;
    }
    pages->n_found += row_number(page, "changed") + row_number(page, "unchanged") +
                      row_number(page, "stayed") + row_number(page, "left_out");
    /* A page may name fewer keys than it counts. */
    const size_t n_left_out = changes->transients.n_left_out + row_number(page, "left_out");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const int code = entry_take(changes, json_array_get(keys, i));
        if (code != CLI_OK) {
            return code;
        }
    }
    changes->transients.n_left_out = n_left_out;
    changes->n_stayed += row_number(page, "stayed");
    if (changes->cli->dry_run) {
        return CLI_OK;
    }
    changes->total += row_number(page, "changed");
    changes->revision = number_max(changes->revision, row_number(page, "revision"));
    if (pages->undo->key != NULL && changes->revision == 0) {
        changes->revision = row_number(page, "until"); /* The key has that value already */
    }
    progress_show(changes->total, pages->n_checked, "key %zu", changes->total);
    return CLI_OK;
}

/* A dry run by a user who may only read checks less. */
static int unchecked_tell(const struct cli *cli)
{
    if (cli->need_write) {
        return cli_fail(CLI_REFUSED, "you lack the right write on these keys");
    }
    fputs("tierkv: warning: you lack the right write, so the real run may still be refused\n",
          stderr);
    return CLI_OK;
}

/* A mistyped author, prefix or time must not look like a finished revert. */
static int none_found_tell(const struct pages *pages)
{
    const bool has_no_keys = json_is_true(json_object_get(pages->last, "no_keys"));
    return cli_fail(
        CLI_NO, "found no change%s to take back. %s",
        pages->undo->author != NULL && !has_no_keys ? " by that author" : "",
        has_no_keys ? "No key has that prefix"
                    : "tierkv history --prefix PREFIX --count lists the authors and their times");
}

static int pages_run(struct pages *pages)
{
    bool is_unchecked = false;
    do {
        int code = page_fetch(pages);
        if (code != CLI_OK) {
            return code;
        }
        code = page_take(pages);
        if (code != CLI_OK) {
            return code;
        }
        is_unchecked |= json_is_true(json_object_get(pages->last, "unchecked"));
    } while (json_is_string(json_object_get(pages->last, "next")));
    progress_clear();
    if (json_is_true(json_object_get(pages->last, "partial"))) {
        fputs("tierkv: note: this covers only the keys that you may read\n", stderr);
    }
    if (pages->n_found == 0 && pages->undo->kind != UNDO_TO) {
        return none_found_tell(pages);
    }
    if (is_unchecked) {
        return unchecked_tell(pages->changes->cli);
    }
    return CLI_OK;
}

int undo_run(const struct undo *undo, struct changes *changes)
{
    struct pages pages = {.undo = undo, .changes = changes};
    if (!changes->cli->dry_run) {
        changes_interruption_announce();
    }
    const int code = pages_run(&pages);
    json_decref(pages.last);
    if (code != CLI_OK) {
        changes_tell_earlier(changes);
    }
    return code;
}

int undo_prefix_check(const struct cli *cli, const char *prefix)
{
    if (*prefix == '\0' && !cli->force) {
        /* An empty prefix may come from an unset shell variable. */
        return cli_usage_error("--prefix '' covers all keys, and needs --force", "");
    }
    return prefix_check(cli, prefix);
}
