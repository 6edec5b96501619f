/* Reads and writes the PEM files of a certificate and its key. Both files are written completely
 * under temporary names, as "drafts", before either gets its final name. */
#include "client/cli/certificates/files.h"

#include "base/file.h"
#include "client/cli/cli.h"
#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include <errno.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT_SUFFIX ".XXXXXX"

int certificates_pair_paths_make(const char *folder, const char *name,
                                 struct certificates_pair_paths *ret_paths)
{
    const char *slash = *folder == '\0' || folder[strlen(folder) - 1] == '/' ? "" : "/";
    ret_paths->folder = *folder != '\0' ? folder : ".";
    if (snprintf(ret_paths->certificate, PATH_MAX, "%s%s%s.pem", folder, slash, name) >= PATH_MAX ||
        snprintf(ret_paths->key, PATH_MAX, "%s%s%s.key", folder, slash, name) >= PATH_MAX) {
        return cli_file_fail(folder, "%s", strerror(ENAMETOOLONG));
    }
    return CLI_OK;
}

const char *certificates_pair_existing(const struct certificates_pair_paths *paths)
{
    struct stat status;
    if (lstat(paths->certificate, &status) == 0) {
        return paths->certificate;
    }
    if (lstat(paths->key, &status) == 0) {
        return paths->key;
    }
    return NULL;
}

/* Reads a PEM file into a BIO whose memory OpenSSL wipes. Returns NULL, and prints why, on failure. */
static BIO *pem_read(const char *path)
{
    char *bytes = NULL;
    size_t n = 0;
    (void)input_file_read(path, INPUT_FILE_PEM, &bytes, &n);
    if (bytes == NULL) {
        return NULL;
    }
    BIO *content = BIO_new(BIO_s_secmem());
    if (content == NULL || BIO_write(content, bytes, (int)n) != (int)n) {
        (void)cli_no_memory();
        BIO_free(content);
        content = NULL;
    }
    explicit_bzero(bytes, n);
    free(bytes);
    return content;
}

int certificates_pair_read(const struct certificates_pair_paths *paths, bool with_key,
                           struct issue_key_pair *ret_pair)
{
    *ret_pair = (struct issue_key_pair){0};
    BIO *content = pem_read(paths->certificate);
    if (content == NULL) {
        return CLI_FAILED;
    }
    ret_pair->certificate = PEM_read_bio_X509(content, NULL, NULL, NULL);
    BIO_free(content);
    if (ret_pair->certificate == NULL) {
        return cli_file_fail(paths->certificate, "this is no certificate in the format PEM");
    }
    if (!with_key) {
        return CLI_OK;
    }
    content = pem_read(paths->key);
    if (content == NULL) {
        return CLI_FAILED;
    }
    ret_pair->key = PEM_read_bio_PrivateKey(content, NULL, NULL, NULL);
    BIO_free(content);
    if (ret_pair->key == NULL) {
        return cli_file_fail(paths->key, "this is no key in the format PEM");
    }
    if (X509_check_private_key(ret_pair->certificate, ret_pair->key) != 1) {
        return cli_file_fail(paths->key, "this is not the key of the certificate beside it");
    }
    return CLI_OK;
}

struct draft {
    const char *path;
    bool is_key;
    const char *text; /* The content to write if no key pair is given. */
    /* The path of the temporary file, or "" if it was not created. */
    char temporary[PATH_MAX + sizeof(DRAFT_SUFFIX)];
};

/* Sets the owner and mode of the new file. If the file replaces an old one, both are copied from
 * the old file, so that a server that could read the old file can read the new one. */
static bool access_set(int fd, const struct draft *draft)
{
    struct stat old;
    if (stat(draft->path, &old) != 0) {
        return fchmod(fd, draft->is_key ? 0600 : 0644) == 0;
    }
    return fchown(fd, old.st_uid, old.st_gid) == 0 &&
           fchmod(fd, old.st_mode & (draft->is_key ? 0660 : 0664)) == 0;
}

/* Writes the draft's text, key or certificate to `fd`. `out` is a BIO on the same descriptor. */
static bool content_write(int fd, BIO *out, const struct draft *draft,
                          const struct issue_key_pair *pair)
{
    if (pair == NULL) {
        return dprintf(fd, "%s", draft->text) > 0;
    }
    if (draft->is_key) {
        return PEM_write_bio_PrivateKey(out, pair->key, NULL, NULL, 0, NULL, NULL) == 1;
    }
    return PEM_write_bio_X509(out, pair->certificate) == 1;
}

static int draft_write(struct draft *draft, const struct issue_key_pair *pair)
{
    snprintf(draft->temporary, sizeof(draft->temporary), "%s" DRAFT_SUFFIX, draft->path);
    const int fd = mkostemp(draft->temporary, O_CLOEXEC);
    if (fd < 0) {
        draft->temporary[0] = '\0';
        return cli_report_errno(draft->path);
    }
    BIO *out = BIO_new_fd(fd, BIO_NOCLOSE);
    int code = CLI_OK;
    if (out == NULL || !content_write(fd, out, draft, pair) || !access_set(fd, draft) ||
        file_sync(fd) != 0) {
        code = cli_report_errno(draft->path);
    }
    BIO_free(out);
    close(fd);
    return code;
}

static int draft_publish(const struct draft *draft, bool replaces)
{
    int result;
    if (replaces) {
        result = file_rename(AT_FDCWD, draft->temporary, draft->path);
    } else {
        /* Unlike rename(), link() refuses to overwrite a file that another process just created. */
        result = link(draft->temporary, draft->path);
    }
    if (result != 0) {
        return cli_report_errno(draft->path);
    }
    return CLI_OK;
}

/* Creates the folder if needed, writes all drafts, gives them their final names, and syncs the
 * folder. Temporary files are removed after a failure too. */
static int drafts_commit(const struct certificates_pair_paths *paths, struct draft *drafts,
                         size_t n, const struct issue_key_pair *pair, bool replaces)
{
    if (file_folder_make(AT_FDCWD, paths->folder, 0755) != 0 && errno != EEXIST) {
        return cli_report_errno(paths->folder);
    }
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        code = draft_write(&drafts[i], pair);
    }
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        code = draft_publish(&drafts[i], replaces);
    }
    for (size_t i = 0; i < n; i++) {
        if (drafts[i].temporary[0] != '\0') {
            (void)file_unlink(AT_FDCWD, drafts[i].temporary);
        }
    }
    if (code != CLI_OK) {
        return code;
    }
    if (file_path_sync(paths->folder) != 0) {
        return cli_report_errno(paths->folder);
    }
    return CLI_OK;
}

int certificates_pair_write(const struct certificates_pair_paths *paths,
                            const struct issue_key_pair *pair, bool replaces)
{
    struct draft drafts[] = {{.path = paths->key, .is_key = true}, {.path = paths->certificate}};
    if (pair->key == NULL) {
        return drafts_commit(paths, &drafts[1], 1, pair, replaces);
    }
    return drafts_commit(paths, drafts, sizeof(drafts) / sizeof(drafts[0]), pair, replaces);
}

int certificates_pair_replace_certificate(const struct certificates_pair_paths *paths,
                                          const char *text)
{
    struct draft draft = {.path = paths->certificate, .text = text};
    return drafts_commit(paths, &draft, 1, NULL, true);
}
