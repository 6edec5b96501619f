/* Operations and results survive the way through a mail, and damaged letters are refused. */
#include "lib/test.h"

#include "replica/forward/letter.h"

#include <stdlib.h>
#include <string.h>

static const unsigned char *letter_of(const struct mail *mail, size_t *ret_bytes)
{
    const size_t last = mail->n - 1;
    *ret_bytes = mail->letters[last].bytes;
    return mail->payload + mail->letters[last].at;
}

/* As another node reads it. */
static struct replica_operation *question_pass(struct mail *mail,
                                               const struct replica_operation *operation)
{
    struct replica_operation *copy = calloc(1, sizeof(*copy));
    size_t bytes;
    assert_true(letter_question_write(mail, 1, operation, 7));
    const unsigned char *letter = letter_of(mail, &bytes);
    assert_true(letter_question_read(letter, bytes, copy));
    assert_int_equal(copy->type, operation->type);
    return copy;
}

static void questions_arrive_as_they_were_asked(void **state)
{
    struct mail *mail = calloc(1, sizeof(*mail));
    struct replica_operation *asked[] = {
        replica_read_index_new(), replica_delete_new("key", 3),
        replica_put_new(&(struct replica_put){"key", 3, "value", 5}, 1),
        replica_lease_new(REPLICA_LEASE_RENEW, 12), replica_lease_new(REPLICA_LEASE_GET, 13)};
    (void)state;
    mail_begin(mail, MAIL_QUESTIONS, 1);
    for (size_t i = 0; i < sizeof(asked) / sizeof(asked[0]); i++) {
        struct replica_operation *copy = question_pass(mail, asked[i]);
        if (copy->type == REPLICA_WRITE) {
            assert_int_equal(copy->deletes, i == 1);
            assert_int_equal(copy->wait_ms, 7);
            assert_int_equal(copy->command_bytes, asked[i]->command_bytes);
            assert_memory_equal(copy->command, asked[i]->command, copy->command_bytes);
        } else if (copy->type != REPLICA_READ_INDEX) {
            assert_int_equal(copy->lease->id, asked[i]->lease->id);
        }
        replica_operation_free(copy);
        replica_operation_free(asked[i]);
    }
    mail_free(mail);
    free(mail);
}

static char *copy_of(const char *text)
{
    char *copy = strdup(text);
    assert_non_null(copy);
    return copy;
}

static void a_lease_arrives_with_its_keys_and_no_letter_is_read_beyond_its_end(void **state)
{
    struct mail *mail = calloc(1, sizeof(*mail));
    struct replica_operation *known = replica_lease_new(REPLICA_LEASE_GET, 5);
    size_t bytes;
    (void)state;
    known->index = 9;
    *known->lease = (struct replica_lease){.id = 5,
                                           .ttl_ms = 1000,
                                           .left_ms = 900,
                                           .text = copy_of("lock"),
                                           .text_len = 4,
                                           .keys = calloc(2, sizeof(struct tiers_key)),
                                           .n_keys = 2,
                                           .more_keys = true};
    known->lease->keys[0] = (struct tiers_key){.bytes = copy_of("first"), .len = 5};
    known->lease->keys[1] = (struct tiers_key){.bytes = copy_of("second"), .len = 6};
    mail_begin(mail, MAIL_ANSWERS, 1);
    assert_true(letter_answer_write(mail, 1, known));
    const unsigned char *letter = letter_of(mail, &bytes);
    for (size_t n = 0; n <= bytes; n++) {
        struct replica_operation *asked = replica_lease_new(REPLICA_LEASE_GET, 5);
        unsigned char *part = malloc(n + 1); /* A checker of memory notices reads behind it */
        memcpy(part, letter, n);
        bool read = letter_answer_read(part, n, false, asked);
        free(part);
        if (n == bytes) {
            assert_true(read);
            assert_int_equal(asked->status, 0);
            assert_int_equal(asked->index, 9);
            assert_int_equal(asked->lease->ttl_ms, 1000);
            assert_int_equal(asked->lease->left_ms, 900);
            assert_string_equal(asked->lease->text, "lock");
            assert_int_equal(asked->lease->n_keys, 2);
            assert_memory_equal(asked->lease->keys[1].bytes, "second", 6);
            assert_true(asked->lease->more_keys);
        } else if (n + 8 <= bytes) { /* The end may be padding */
            assert_true(!read || asked->status != 0);
        }
        replica_operation_free(asked);
    }
    replica_operation_free(known);
    mail_free(mail);
    free(mail);
}

/* The question may be asked again, and its answer then fills the lease. */
static void a_refusal_leaves_the_lease_empty(void **state)
{
    struct mail *mail = calloc(1, sizeof(*mail));
    struct replica_operation *refused = replica_lease_new(REPLICA_LEASE_GET, 5);
    struct replica_operation *asked = replica_lease_new(REPLICA_LEASE_GET, 5);
    size_t bytes;
    (void)state;
    refused->status = REPLICA_NOT_LEADER;
    mail_begin(mail, MAIL_ANSWERS, 1);
    assert_true(letter_answer_write(mail, 1, refused));
    const unsigned char *letter = letter_of(mail, &bytes);
    assert_true(letter_answer_read(letter, bytes, false, asked));
    assert_int_equal(asked->status, REPLICA_NOT_LEADER);
    assert_null(asked->lease->text);
    assert_null(asked->lease->keys);
    replica_operation_free(asked);
    replica_operation_free(refused);
    mail_free(mail);
    free(mail);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(questions_arrive_as_they_were_asked),
        cmocka_unit_test(a_lease_arrives_with_its_keys_and_no_letter_is_read_beyond_its_end),
        cmocka_unit_test(a_refusal_leaves_the_lease_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
