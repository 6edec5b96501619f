/* How results in a row change the status of a check. */
#include "core/checks/definition.h"

#include "lib/test.h"

#include <ctype.h>
#include <string.h>

/* Letters stand for passing, warning and critical. The first status is the stored one; a capital letter if the check
 * has had no result. */
static void expect(struct check_definition definition, const char *results, const char *statuses)
{
    static const char letters[] = "pwc";
    struct check_streak streak =
        isupper(*statuses) ? check_streak_first(&definition) : (struct check_streak){0};
    enum naming_status status = strchr(letters, tolower(*statuses++)) - letters;
    for (size_t i = 0; results[i] != '\0'; i++) {
        status =
            check_streak_add(&streak, &definition, status, strchr(letters, results[i]) - letters);
        assert_int_equal(letters[status], statuses[i]);
    }
}

static const struct check_definition patient = {
    .successes_before_passing = 2, .failures_before_warning = 2, .failures_before_critical = 3};

static void by_default_each_result_counts(void **state)
{
    expect((struct check_definition){0}, "pwcp", "cpwcp");
}

static void only_results_in_a_row_count(void **state)
{
    expect(patient, "pcppcpcccwp", "ccccppppwccp");
}

static void a_new_leader_does_not_turn_a_failing_check_to_warning(void **state)
{
    expect(patient, "ccc", "cccc");
}

static void the_first_result_counts_at_once(void **state)
{
    expect(patient, "pcccp", "Cppwcc");
    expect(patient, "ccpp", "Pcccp");
}

static void a_success_begins_the_row_of_failures_again(void **state)
{
    expect(patient, "cpccc", "Ccccwc");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(by_default_each_result_counts),
        cmocka_unit_test(only_results_in_a_row_count),
        cmocka_unit_test(a_new_leader_does_not_turn_a_failing_check_to_warning),
        cmocka_unit_test(the_first_result_counts_at_once),
        cmocka_unit_test(a_success_begins_the_row_of_failures_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
