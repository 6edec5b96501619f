/* Keeps and finds the certificates that renewals have replaced. See replaced.h. */
#include "client/cli/certificates/replaced.h"

#include "base/file.h"
#include "client/cli/cli.h"
#include "client/cli/rows.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#define REPLACED_FOLDER "replaced"

/* Builds FOLDER/replaced/NAME. An empty name gives the folder of all holders. */
static int folder_name(const char *folder, const char *name, char ret_path[static PATH_MAX])
{
    if (snprintf(ret_path, PATH_MAX, "%s/" REPLACED_FOLDER "/%s", folder, name) >= PATH_MAX) {
        return cli_file_fail(folder, "%s", strerror(ENAMETOOLONG));
    }
    return CLI_OK;
}

/* Like folder_name(), and creates that folder if it is missing. */
static int folder_make(const char *folder, const char *name, char ret_path[static PATH_MAX])
{
    const int code = folder_name(folder, name, ret_path);
    if (code != CLI_OK) {
        return code;
    }
    if (file_folder_make(AT_FDCWD, ret_path, 0755) != 0 && errno != EEXIST) {
        return cli_file_fail(ret_path, "%s", strerror(errno));
    }
    return CLI_OK;
}

static int certificate_write(const char *folder, X509 *certificate, char ret_path[static PATH_MAX])
{
    BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *serial = number != NULL ? BN_bn2hex(number) : NULL;
    BN_free(number);
    if (serial == NULL) {
        return cli_no_memory();
    }
    struct certificates_pair_paths paths;
    const int code = certificates_pair_paths_make(folder, serial, &paths);
    OPENSSL_free(serial);
    if (code != CLI_OK) {
        return code;
    }
    memcpy(ret_path, paths.certificate, PATH_MAX);
    return certificates_pair_write(&paths, &(struct issue_key_pair){.certificate = certificate},
                                   true);
}

int replaced_keep(const char *folder, const char *name, X509 *certificate,
                  char ret_path[static PATH_MAX])
{
    char of_all[PATH_MAX], of_holder[PATH_MAX];
    int code = folder_make(folder, "", of_all);
    if (code != CLI_OK) {
        return code;
    }
    code = folder_make(folder, name, of_holder);
    if (code != CLI_OK) {
        return code;
    }
    if (file_path_sync(of_all) != 0 || file_path_sync(folder) != 0) {
        return cli_file_fail(of_all, "%s", strerror(errno));
    }
    return certificate_write(of_holder, certificate, ret_path);
}

static int certificate_add(const char *folder, const char *file, EVP_PKEY *signer,
                           STACK_OF(X509) * certificates)
{
    struct certificates_pair_paths paths = {.folder = folder};
    if (snprintf(paths.certificate, PATH_MAX, "%s/%s", folder, file) >= PATH_MAX) {
        return cli_file_fail(folder, "%s", strerror(ENAMETOOLONG));
    }
    struct issue_key_pair pair;
    int code = certificates_pair_read(&paths, false, &pair);
    if (code == CLI_OK && X509_verify(pair.certificate, signer) == 1 &&
        X509_add_cert(certificates, pair.certificate, X509_ADD_FLAG_UP_REF) != 1) {
        code = cli_no_memory();
    }
    issue_key_pair_close(&pair);
    return code;
}

static int is_certificate_file(const struct dirent *entry)
{
    return fnmatch("*.pem", entry->d_name, 0) == 0;
}

int replaced_read(const char *folder, const char *name, EVP_PKEY *signer,
                  STACK_OF(X509) * certificates)
{
    char of_holder[PATH_MAX];
    int code = folder_name(folder, name, of_holder);
    if (code != CLI_OK) {
        return code;
    }
    struct dirent **entries;
    const int n = scandir(of_holder, &entries, is_certificate_file, NULL);
    if (n < 0 && errno == ENOENT) {
        return CLI_OK;
    }
    if (n < 0) {
        return cli_file_fail(of_holder, "%s", strerror(errno));
    }
    for (int i = 0; i < n; i++) {
        if (code == CLI_OK) {
            code = certificate_add(of_holder, entries[i]->d_name, signer, certificates);
        }
        free(entries[i]);
    }
    free(entries);
    return code;
}
