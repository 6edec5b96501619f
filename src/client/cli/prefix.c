/* Refuses prefixes that end within a name. The stored keys do not matter: a command must mean the
 * same on the day when somebody adds a folder with a similar name. */
#include "client/cli/prefix.h"

#include <stdlib.h>
#include <string.h>

/* `instead` and the prefix, followed by `end`, say what the user has probably meant. */
static int half_name_refuse(const struct cli *cli, const char *prefix, const char *instead,
                            const char *end)
{
    char *folder = cli_folder(prefix);
    if (folder == NULL) {
        return cli_no_memory();
    }
    const bool is_whole = strcmp(folder, prefix) == 0;
    free(folder);
    if (is_whole || cli->force) {
        return CLI_OK;
    }
    fputs("tierkv: the prefix ", stderr);
    cli_write_line(stderr, prefix, strlen(prefix), SIZE_MAX);
    fprintf(stderr, " also matches longer names, so nothing was changed. %s ", instead);
    cli_write_line(stderr, prefix, strlen(prefix), SIZE_MAX);
    fprintf(stderr, "%s. For all that begins so, add --force\n", end);
    return CLI_USAGE;
}

int prefix_check(const struct cli *cli, const char *prefix)
{
    return half_name_refuse(cli, prefix, "For the folder, write", "/ instead");
}

int prefix_of_dump_check(const struct cli *cli, const char *prefix)
{
    return half_name_refuse(cli, prefix, "For the folder, make the file with tierkv export",
                            "/ instead");
}

int prefix_of_services_check(const struct cli *cli, const char *prefix)
{
    return half_name_refuse(cli, prefix, "For one service, write --service", " instead");
}
