/* Prints the node's advice on its cost and its sizes, or why it has none (size_advice.h).
 *
 * The sentences avoid the words hot, warm and cold, because scripts find the rows of the table
 * above them by these words.
 */
#include "client/cli/size_advice.h"

/* Prints each text that the bill has. */
static void bill_print(FILE *out, const json_t *bill)
{
    static const struct {
        const char *name, *before;
    } texts[] = {{"saving", "\n"}, {"settings", "  "}, {"hard_disk", ""}};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        const char *text = json_string_value(json_object_get(bill, texts[i].name));
        if (text != NULL) {
            fprintf(out, "%s%s\n", texts[i].before, text);
        }
    }
}

void size_advice_print(FILE *out, const json_t *curve, const json_t *cost)
{
    const json_t *enough = json_object_get(cost != NULL ? cost : curve, "enough_reads");
    const char *advice = json_string_value(json_object_get(cost, "advice"));

    if (enough == NULL) {
        return;
    }
    if (json_array_size(json_object_get(curve, "points")) == 0) {
        fputs("\nThe node gives no advice on sizes, because its setting curve is off.\n", out);
    } else if (!json_is_true(enough)) {
        /* The numbers are those of tiers/profiler/outlook.c. */
        fputs("\nThe node has seen too few reads to know whether more memory or a larger SSD would "
              "help.\nIt needs a sample of 500 reads, "
              "and often 4 reads for each key in memory or on the SSD.\n",
              out);
    } else if (advice != NULL) {
        bill_print(out, json_object_get(cost, "bill"));
        fprintf(out, "\n%s\n", advice);
    }
}
