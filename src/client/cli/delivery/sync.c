/* tierkv sync: writes each key as a file below the folder DIR. DIR is a symbolic link to a tree of
 * files in the folder .tierkv-trees.DIR beside it. A change builds a new tree (the "candidate"),
 * and then switches the link atomically.
 *
 * Unchanged files are hard links into the previous tree, so they need no write and no fsync. The
 * previous tree stays until the next switch, for readers that still use it. Older trees are
 * removed, and so are leftovers of kill -9: see tree_cleanup.h.
 */
#include "base/container.h"
#include "base/file.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/delivery/tree_cleanup.h"
#include "client/cli/files/tree.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct sync {
    struct delivery_output output;
    const char *prefix; /* The PREFIX argument, as the user typed it */
    char trees[PATH_MAX];
    char previous[PATH_MAX]; /* Name of the tree before the last switch; empty if unknown */
    char kept[PATH_MAX];     /* Name of the tree that sync_swap() returns to; may be empty */
    /* A struct stat for each path in the last tree, so that a file that someone has deleted is
     * restored with its owner and mode. */
    struct settings seen;
};

/* ---- Finding and walking the existing trees ---- */

/* Visits files, and each folder after its contents. `visit` may be NULL. Returns the number of
 * files, or -1. */
static ssize_t walk(char *path, bool (*visit)(const FTSENT *entry, const void *context),
                    const void *context)
{
    FTS *tree = fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL) {
        return -1;
    }
    ssize_t n = 0;
    for (const FTSENT *entry; n >= 0 && (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_info != FTS_D) {
            n = visit == NULL || visit(entry, context) ? n + (entry->fts_info != FTS_DP) : -1;
        }
    }
    fts_close(tree);
    return n;
}

static bool entry_flush(const FTSENT *entry, const void *)
{
    return (entry->fts_info == FTS_F && entry->fts_statp->st_nlink > 1) ||
           file_path_sync(entry->fts_path) == 0;
}

static bool tree_path(const struct sync *sync, const char *name, char ret_path[PATH_MAX])
{
    errno = ENAMETOOLONG;
    return snprintf(ret_path, PATH_MAX, "%s/%s", sync->trees, name) < PATH_MAX;
}

/* Gets the name of the tree that DIR points to, or "" if there is none. */
static void present_name(const struct sync *sync, char ret_name[PATH_MAX])
{
    char target[PATH_MAX] = "";
    const char *trees = basename(sync->trees);
    const bool is_ours = readlink(sync->output.path, target, sizeof(target) - 1) > 0 &&
                         strncmp(target, trees, strlen(trees)) == 0;
    snprintf(ret_name, PATH_MAX, "%s", is_ours ? basename(target) : "");
}

/* Opens the folder that holds the trees. Returns NULL if it is missing or cannot be opened. */
static DIR *trees_open(const struct sync *sync)
{
    const int fd = file_open(AT_FDCWD, sync->trees, O_DIRECTORY | O_NOFOLLOW, 0);
    if (fd < 0) {
        return NULL;
    }
    return fdopendir(fd);
}

/* When an old tree is cleaned up, only the files that sync wrote are removed, according to a list
 * kept beside the tree. Release 0.3 wrote no such lists, so this function creates them for its
 * trees. A file counts as written by sync if it equals its key's value at the tree's revision. If
 * that revision cannot be read, the present keys are compared instead. */
static void trees_adopt(const struct sync *sync, const struct snapshot *snapshot)
{
    char *prefix = cli_folder(sync->prefix), path[PATH_MAX];
    if (prefix == NULL) {
        return;
    }
    DIR *trees = trees_open(sync);
    for (const struct dirent *entry; trees != NULL && (entry = readdir(trees)) != NULL;) {
        if (!tree_path(sync, entry->d_name, path) || !tree_cleanup_is_unknown(path)) {
            continue;
        }
        uint64_t revision = strtoull(entry->d_name, NULL, 10);
        struct settings then = {0};
        const bool is_read =
            !snapshot->is_cached &&
            rows_to_settings(sync->output.cli, prefix, true, &revision, NULL, &then) == 0;
        if (!tree_cleanup_adopt(path, is_read ? &then : &snapshot->layers[0])) {
            cli_report_errno(path);
        }
        settings_free(&then);
    }
    if (trees != NULL) {
        closedir(trees);
    }
    free(prefix);
}

/* ---- Building the new tree ---- */

static bool is_in(int tree, const struct setting *setting, const struct delivery_output *output)
{
    const mode_t mode = cli_delivery_options.mode != NULL ? output->mode : 0;
    return tree >= 0 && disk_file_is(tree, setting->name, setting->value, setting->value_len, mode);
}

/* Fills the candidate: hard-links unchanged files from the tree `present`, and writes the others. A
 * link fails if its folder does not exist yet. That file is then written, which creates the folder.
 */
static int candidate_fill(struct delivery_output *output, const struct settings *settings,
                          int present)
{
    const int fresh = file_open(AT_FDCWD, output->candidate, O_DIRECTORY, 0);
    if (fresh < 0) {
        return cli_report_errno(output->candidate);
    }
    int code = CLI_OK;
    output->sum = 0;
    for (size_t i = 0; i < settings->n && code == CLI_OK; i++) {
        struct setting *setting = &settings->list[i];
        output->sum = disk_hash(output->sum, setting->name, setting->name_len);
        output->sum = disk_hash(output->sum, setting->value, setting->value_len);
        if (!is_in(present, setting, output) ||
            linkat(present, setting->name, fresh, setting->name, 0) != 0) {
            code = tree_write(output->candidate, &(struct settings){.list = setting, .n = 1},
                              output->mode);
        }
    }
    close(fresh);
    return code;
}

/* Gives a folder the mode that suits files with `file_mode`. Keeps the setgid bit, by which files
 * inherit the folder's group. */
static bool set_folder_mode(const char *path, mode_t file_mode)
{
    struct stat status;
    if (lstat(path, &status) != 0) {
        return false;
    }
    errno = ENOTDIR;
    return S_ISDIR(status.st_mode) &&
           chmod(path, tree_folder_mode(file_mode) | (status.st_mode & S_ISGID)) == 0;
}

static int candidate_write(struct sync *sync, const struct snapshot *snapshot, int present)
{
    struct delivery_output *output = &sync->output;
    char name[32];
    snprintf(name, sizeof(name), "%" PRIu64 ".XXXXXX", snapshot->position.revision);
    /* The folder of all trees is open to everybody, so that readers of the present tree can always
     * reach it. Each tree restricts access by its own mode. */
    if ((file_folder_make(AT_FDCWD, sync->trees, 0700) != 0 && errno != EEXIST) ||
        !set_folder_mode(sync->trees, 0444) || !tree_path(sync, name, output->candidate) ||
        mkdtemp(output->candidate) == NULL || !tree_cleanup_begin(output->candidate) ||
        !set_folder_mode(output->candidate, output->mode)) {
        return cli_report_errno(sync->trees);
    }
    return candidate_fill(output, &snapshot->layers[0], present);
}

/* The context of the walks that carry owners and modes over from one tree to the next. */
struct heritage {
    const char *present; /* The path of the tree that is in use */
    size_t candidate_len;
    struct settings *seen;
};

static bool entry_remember(const FTSENT *entry, const void *context)
{
    const struct heritage *heritage = context;
    const char *name = entry->fts_path + heritage->candidate_len;
    return (entry->fts_info != FTS_F && entry->fts_info != FTS_DP) ||
           settings_add(heritage->seen, name, strlen(name), entry->fts_statp,
                        sizeof(struct stat)) != NULL;
}

static bool entry_recall(const struct settings *seen, const char *name, struct stat *ret_status)
{
    const struct setting *found = settings_find(seen, name, strlen(name));
    if (found != NULL) {
        memcpy(ret_status, found->value, sizeof(*ret_status));
    }
    return found != NULL;
}

/* Gives a file or folder the owner and mode that it has in the present tree. */
static bool entry_inherit(const FTSENT *entry, const void *context)
{
    const struct heritage *heritage = context;
    char old_path[PATH_MAX];
    struct stat old;
    const bool is_heir =
        snprintf(old_path, sizeof(old_path), "%s%s", heritage->present,
                 entry->fts_path + heritage->candidate_len) < PATH_MAX &&
        (lstat(old_path, &old) == 0 ||
         entry_recall(heritage->seen, entry->fts_path + heritage->candidate_len, &old)) &&
        (entry->fts_info == FTS_DP
             ? S_ISDIR(old.st_mode)
             : entry->fts_info == FTS_F && S_ISREG(old.st_mode) && entry->fts_statp->st_nlink == 1);
    return !is_heir || disk_access_keep(entry->fts_path, old_path, &old, true);
}

/* Refuses a secret key whose file would keep a mode that lets everybody read it. Other users reach
 * no file if they cannot enter the tree. */
static int secrecy_check(const struct sync *sync, int tree, const struct snapshot *snapshot)
{
    const char *prefix = sync->output.prefixes->texts[0];
    struct stat status;
    if (cli_delivery_options.mode != NULL || tree < 0 || fstat(tree, &status) != 0 ||
        (status.st_mode & S_IXOTH) == 0) {
        return CLI_OK;
    }
    for (size_t i = 0; i < snapshot->layers[0].n; i++) {
        const struct setting *setting = &snapshot->layers[0].list[i];
        char name[PATH_MAX];
        snprintf(name, sizeof(name), "/%s", setting->name);
        if (snapshot_is_secret(snapshot, prefix, setting) &&
            (fstatat(tree, setting->name, &status, AT_SYMLINK_NOFOLLOW) == 0 ||
             entry_recall(&sync->seen, name, &status)) &&
            S_ISREG(status.st_mode) && (status.st_mode & S_IROTH) != 0) {
            return delivery_secret_refuse(&sync->output, prefix, setting, status.st_mode);
        }
    }
    return CLI_OK;
}

static bool sync_is_same(struct delivery_output *, const struct snapshot *a,
                         const struct snapshot *b)
{
    return snapshot_settings_equal(&a->layers[0], &b->layers[0]);
}

static int sync_prepare(struct delivery_output *output, const struct snapshot *snapshot,
                        bool *ret_differs)
{
    struct sync *sync = container_of(output, struct sync, output);
    const struct settings *settings = &snapshot->layers[0];
    trees_adopt(sync, snapshot);
    if (tree_check(settings) != CLI_OK) {
        return CLI_NO;
    }
    char name[PATH_MAX], path[PATH_MAX];
    present_name(sync, name);
    int present = -1;
    if (*name != '\0' && tree_path(sync, name, path)) {
        present = file_open(AT_FDCWD, path, O_DIRECTORY, 0);
    }
    size_t n_same = 0;
    while (n_same < settings->n && is_in(present, &settings->list[n_same], output)) {
        n_same++;
    }
    *ret_differs = present < 0 || n_same < settings->n || walk(path, NULL, NULL) != (ssize_t)n_same;
    int code = secrecy_check(sync, present, snapshot);
    if (code != CLI_OK) {
        goto done;
    }
    if (*ret_differs) {
        code = candidate_write(sync, snapshot, present);
        if (code != CLI_OK) {
            goto done;
        }
        if (present >= 0 && cli_delivery_options.mode == NULL &&
            walk(output->candidate, entry_inherit,
                 &(struct heritage){path, strlen(output->candidate), &sync->seen}) < 0) {
            code = cli_report_errno(output->candidate);
            goto done;
        }
    }
    if (output->cli->follow && cli_delivery_options.mode == NULL) {
        char *tree = *ret_differs ? output->candidate : path;
        settings_free(&sync->seen);
        (void)walk(tree, entry_remember, &(struct heritage){tree, strlen(tree), &sync->seen});
        settings_sort(&sync->seen);
    }
done:
    if (present >= 0) {
        close(present);
    }
    return code;
}

/* ---- Switching the symbolic link to the new tree ---- */

static int sync_commit(struct delivery_output *output)
{
    struct sync *sync = container_of(output, struct sync, output);
    const char *target = output->candidate + (basename(sync->trees) - sync->trees);
    char link[PATH_MAX];
    present_name(sync, sync->previous);
    if (!tree_path(sync, TREE_CLEANUP_LINK, link) || !tree_cleanup_run(link) ||
        symlink(target, link) != 0 || walk(output->candidate, entry_flush, NULL) < 0 ||
        !tree_cleanup_note(output->candidate) || file_path_sync(sync->trees) != 0) {
        return cli_report_errno(output->candidate);
    }
    if (file_folder_remove(output->path) != 0 && errno != ENOTDIR && errno != ENOENT) {
        return cli_fail(CLI_FAILED,
                        "%s cannot become a symbolic link: %s; name a new path, such as %s/current",
                        output->path, strerror(errno), output->path);
    }
    if (file_publish(link, output->path) != 0) {
        return cli_report_errno(output->path);
    }
    return CLI_OK;
}

static void sync_keep(struct delivery_output *output)
{
    struct sync *sync = container_of(output, struct sync, output);
    present_name(sync, sync->kept);
}

static bool sync_swap(struct delivery_output *output)
{
    struct sync *sync = container_of(output, struct sync, output);
    char present[PATH_MAX], tree[PATH_MAX], link[PATH_MAX];
    present_name(sync, present);
    if (*sync->kept == '\0' || strcmp(sync->kept, present) == 0) {
        return false;
    }
    if (!tree_path(sync, sync->kept, tree) || !tree_path(sync, TREE_CLEANUP_LINK, link) ||
        symlink(tree + (basename(sync->trees) - sync->trees), link) != 0 ||
        file_publish(link, output->path) != 0) {
        cli_report_errno(output->path);
        return false;
    }
    memcpy(sync->previous, present, PATH_MAX);
    memcpy(sync->kept, present, PATH_MAX);
    return true;
}

static void sync_clean(struct delivery_output *output)
{
    struct sync *sync = container_of(output, struct sync, output);
    DIR *trees = trees_open(sync);
    if (trees == NULL) {
        return;
    }
    char present[PATH_MAX], path[PATH_MAX];
    present_name(sync, present);
    for (const struct dirent *entry; (entry = readdir(trees)) != NULL;) {
        const char *name = entry->d_name;
        if (strcmp(name, present) != 0 && strcmp(name, sync->previous) != 0 &&
            strcmp(name, sync->kept) != 0 && tree_path(sync, name, path) &&
            !tree_cleanup_run(path)) {
            cli_report_errno(path);
        }
    }
    closedir(trees);
}

int cli_run_sync(struct cli *cli, char **arguments, int n)
{
    char *path = arguments[n - 1];
    for (size_t end = strlen(path); end > 1 && path[end - 1] == '/'; end--) {
        path[end - 1] = '\0';
    }
    const char *name = basename(path);
    struct stat status;
    const bool exists = lstat(path, &status) == 0;
    if (name[strspn(name, ".")] == '\0' ||
        (exists && !S_ISLNK(status.st_mode) && !S_ISDIR(status.st_mode))) {
        return cli_usage_error("DIR becomes a symbolic link, so it cannot be ", path);
    }
    struct sync sync = {.output = {.prepare = sync_prepare,
                                   .is_same = sync_is_same,
                                   .commit = sync_commit,
                                   .keep = sync_keep,
                                   .swap = sync_swap,
                                   .clean = sync_clean,
                                   .cli = cli,
                                   .command = "sync",
                                   .path = path,
                                   .has_state = exists && S_ISLNK(status.st_mode)},
                        .prefix = arguments[0]};
    if (!disk_name_alike(path, "trees", sync.trees)) {
        return cli_report_errno(path);
    }
    const int code = delivery_run(&sync.output, arguments, 1);
    settings_free(&sync.seen);
    return code;
}
