/* Asks the other members which release of the program they run, and answers such requests.
 * releases.h describes the protocol. */
#include "cluster/replica/members/releases.h"

#include "cluster/replica/replica_private.h"

#include <stdio.h>
#include <string.h>

/* Sends a request or an answer. Both carry this node's release. If one is lost, the leader asks
 * again in its next round, an election timeout later. */
static void release_send(struct replica *replica, struct messages_envelope envelope)
{
    const char *release = replica->options.version;
    (void)messages_words_send(&replica->driver, envelope, NULL, 0, release, strlen(release) + 1);
}

static struct release_asked *asked_find(struct releases *releases, raft_id id)
{
    for (size_t i = 0; i < releases->n_asked; i++) {
        if (releases->asked[i].id == id) {
            return &releases->asked[i];
        }
    }
    return NULL;
}

void releases_forget(struct releases *releases)
{
    releases->until_ms = 0;
}

const char *releases_ask(struct replica *replica, raft_id id)
{
    struct releases *releases = replica->releases;
    if (replica_now_ms(replica) >= releases->until_ms) {
        releases->round++;
        releases->until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
        releases->n_asked = 0;
    }
    const struct release_asked *asked = asked_find(releases, id);
    if (asked == NULL && releases->n_asked < STATE_MEMBERS_MAX) {
        releases->asked[releases->n_asked++] = (struct release_asked){.id = id};
        release_send(replica, (struct messages_envelope){MESSAGES_RELEASE_WANTED, id, replica->run,
                                                         releases->round, NULL});
    }
    return asked != NULL && asked->release[0] != '\0' ? asked->release : NULL;
}

void releases_question_receive(struct replica *replica, const struct messages_frame *frame)
{
    /* A joining node needs the address, because it has no configuration yet. */
    release_send(replica, (struct messages_envelope){MESSAGES_RELEASE, frame->from, frame->run,
                                                     frame->number, frame->address});
}

void releases_answer_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct release_asked *asked = asked_find(replica->releases, frame->from);
    if (asked != NULL && frame->run == replica->run && frame->number == replica->releases->round) {
        const size_t length =
            frame->bytes < sizeof(asked->release) ? frame->bytes : sizeof(asked->release) - 1;
        snprintf(asked->release, sizeof(asked->release), "%.*s", (int)length,
                 (const char *)frame->payload);
    }
}
