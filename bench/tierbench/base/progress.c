/* Draws a progress bar on stderr. */
#include "tierbench/base/progress.h"

#include <stdio.h>

#define BAR_COLUMNS 40

void progress_draw(uint64_t done, uint64_t all)
{
    double share = all == 0 ? 1 : (double)done / (double)all;
    int filled = (int)(share * BAR_COLUMNS);

    fprintf(stderr, "\r[%.*s%*s] %3.0f %%", filled, "########################################",
            BAR_COLUMNS - filled, "", share * 100);
    fflush(stderr);
}

void progress_clear(void)
{
    fputs("\r\033[K", stderr);
}
