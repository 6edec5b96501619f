/* Translates the results of LMDB, its own codes and errno values, into TIERS_ codes. */
#include "base/damage_site.h"
#include "warm/private.h"

#include <errno.h>

int warm_error_at(int lmdb_error, const char *file, int line)
{
    switch (lmdb_error) {
    case 0:
        return 0;
    case MDB_NOTFOUND:
        return TIERS_NOT_FOUND;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return TIERS_NO_SPACE;
    case ENOMEM:
    case MDB_TXN_FULL:
        return TIERS_NO_MEMORY;
    case MDB_READERS_FULL:
        return TIERS_BUSY;
    case MDB_VERSION_MISMATCH:
        return TIERS_VERSION;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
    case MDB_BAD_TXN:     /* An earlier call has met a damaged page without reporting it */
    case MDB_MAP_RESIZED: /* No other process writes, so a meta page has an impossible size */
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
        damage_site_note(file, line);
        return TIERS_CORRUPT;
    case EACCES:
    case EPERM:
    case EROFS:
        return TIERS_ACCESS;
    case MDB_BAD_VALSIZE:
    case EINVAL:
        return TIERS_INVALID;
    default:
        return TIERS_IO;
    }
}
