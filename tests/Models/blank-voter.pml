/* Any one server may lose its disk at any time. It then gives no vote, and only a learner gets a new log.

   The learner replaces server 0. A leader fills a blank learner after a quorum has answered a round from after the
   loss. The round and the first append are one step here. src/RaftKv/Consensus/README.md says what that assumes.

   Mistake BLANK_VOTES: a server without data votes.
   Mistake FILLS_VOTERS: a leader gives its log to a blank voter.
   Mistake NO_ROUND: a leader fills its learner without that round, although a later leader may have promoted it. */

#define NEW_VOTERS 14
#include "raft.h"

bit hasLostDisk;

#define ANSWERS_ROUND(leader, id) (!server[id].isBlank && server[id].term <= server[leader].term)

#ifdef BLANK_VOTES
#define MAY_VOTE(id) 1
#else
#define MAY_VOTE(id) (!server[id].isBlank)
#endif

#ifdef FILLS_VOTERS
#define IS_LEARNER(leader, id) 1
#else
#define IS_LEARNER(leader, id) (id == LEARNER && !IS_PROMOTED(leader))
#endif

#ifdef NO_ROUND
#define IS_CONFIRMED(leader) 1
#else
#define IS_CONFIRMED(leader) IS_QUORUM(leader, ALL_THAT(ANSWERS_ROUND, leader))
#endif

#define MAY_STAND(id) (!server[id].isBlank && (id != LEARNER || IS_PROMOTED(id)))

inline alone(id) {
    if
    :: d_step { !server[id].leads && server[id].term < LAST_TERM && MAY_STAND(id) -> stand(id) }
    :: d_step { server[id].votes != 0 && IS_QUORUM(id, server[id].votes) -> win(id) }
    :: d_step { !hasLostDisk -> hasLostDisk = 1; loseDisk(id) }
    :: lead(id)
    fi
}

#define MAY_APPEND(from, to) \
    (server[from].leads && server[to].term <= server[from].term \
        && (!server[to].isBlank || (IS_LEARNER(from, to) && IS_CONFIRMED(from))))

inline send(from, to) {
    if
    :: d_step {
        ASKS(from, to) && MAY_VOTE(to) ->
        askForVote(from, to) }
    :: d_step { MAY_APPEND(from, to) -> append(from, to, 0) }
    :: d_step { MAY_APPEND(from, to) && LENGTH(from) >= 1 -> append(from, to, 1) }
    :: d_step { MAY_APPEND(from, to) && LENGTH(from) == 2 -> append(from, to, 2) }
    fi
}

active proctype cluster() {
end:
    do
    EVERY_STEP
    od
}
