/* Names reach a chart as text, and never as commands of gnuplot or as markup. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "tierbench/base/plot.h"

#include <string.h>
#include <unistd.h>

TEST_WITH(names_of_a_file_and_a_title_stay_text, temp_folder_set_up, temp_folder_tear_down)
{
    static const char path[] = "|a''b\n.svg";
    char chart[1 << 16] = "";

    if (access("/usr/bin/gnuplot", X_OK) != 0) {
        skip();
    }
    assert_int_equal(chdir(temp_folder), 0);
    struct plot *plot = plot_open(path);
    assert_non_null(plot);
    fputs("set title ", plot_script(plot));
    plot_text(plot, "'a''; `b` \"<c>\" &#x \x1b\\");
    fputs(" noenhanced\nplot x\n", plot_script(plot));
    assert_int_equal(plot_close(plot), 0);

    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_true(fread(chart, 1, sizeof(chart) - 1, file) > 0);
    fclose(file);
    assert_non_null(strstr(chart, "'a''; `b` \"&lt;c>\" ?#x ?\\"));
}
