/* Replies find their open requests, lists keep their order, and parts make up a reply. */
#include "cluster/replica/messages/member_request.h"

#include "cluster/peer/window.h"
#include "cluster/replica/replica_private.h"
#include "lib/test.h"

static struct replica node = {.run = 7};

static struct member_request *find(const struct member_requests *list, raft_id from, uint64_t run,
                                   uint64_t number)
{
    return member_request_find(
        &node, list, &(struct messages_frame){.from = from, .run = run, .number = number});
}

TEST(a_reply_needs_the_number_the_run_and_the_member)
{
    struct member_requests list = {};
    struct member_request to_one, to_any;
    assert_null(find(&list, 2, 7, 0));
    member_request_open(&node, &list, &to_one, 2);
    member_request_open(&node, &list, &to_any, 0);

    assert_ptr_equal(find(&list, 2, 7, to_one.number), &to_one);
    assert_null(find(&list, 3, 7, to_one.number));
    assert_null(find(&list, 2, 6, to_one.number));
    assert_ptr_equal(find(&list, 3, 7, to_any.number), &to_any);
    assert_null(find(&list, 3, 6, to_any.number));

    member_request_close(&to_one);
    assert_null(find(&list, 2, 7, to_one.number));
    assert_int_equal(list.n, 1);
}

static struct member_request requests[4];
static unsigned visits[4];

/* Puts each request back into its own list: the odd ones at the front, the even ones at the end. */
static void requeue(struct replica *, struct member_request *request)
{
    const ptrdiff_t i = request - requests;
    visits[i]++;
    if (i % 2 == 1) {
        member_request_move_first(request, request->list);
    } else {
        member_request_move(request, request->list);
    }
}

TEST(each_request_is_visited_once_although_it_moves)
{
    static const size_t order[] = {3, 1, 0, 2};
    struct member_requests list = {};
    for (size_t i = 0; i < 4; i++) {
        member_request_open(&node, &list, &requests[i], 0);
    }
    member_request_each(&node, &list, requeue);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(visits[i], 1);
        assert_ptr_equal(TAILQ_FIRST(&list.queue), &requests[order[i]]);
        member_request_close(&requests[order[i]]);
    }
    assert_int_equal(list.n, 0);
}

TEST(parts_must_fit_and_make_progress)
{
    struct window window = {};
    struct member_parts parts = {.total = 5};
    assert_false(member_request_part_add(&node, &parts, "", 0, &window, 1));
    assert_true(member_request_part_add(&node, &parts, "ab", 2, &window, 1));
    assert_false(window.is_measured);
    assert_false(member_request_part_add(&node, &parts, "cdef", 4, &window, 1));
    assert_true(member_request_part_add(&node, &parts, "cde", 3, &window, 1));
    assert_true(window.is_measured);
    assert_int_equal(parts.n, 5);
    assert_memory_equal(parts.bytes, "abcde", 5);

    member_request_parts_clear(&parts);
    parts.total = 0;
    assert_true(member_request_part_add(&node, &parts, "", 0, &window, 1));
    member_request_parts_clear(&parts);
}
