/* A learner may stand for election, although it may lose its disk and be refilled.

   The learner stands whenever it likes, which is more than the core allows. Any leader that has not promoted it may
   refill it, also one that is deposed already. The requests of its former life may arrive at any later time.
   The voters are alike, so only server 0 stands for the first term, and server 2 only for the last one.

   Mistake OLD_VOTES: the refilled learner counts the votes that were given to its former log.
   Mistake NO_PRE_VOTES: the learner asks for no pre-votes. */

#define NEW_VOTERS 15
#include "raft.h"

bit hasLostDisk;

/* The last candidacy of the learner's former life, and the votes that it gets. */
byte formerTerm, formerRank, formerVotes;

#define GRANTS_PRE_VOTE(candidate, id) \
    (!server[id].isBlank && server[id].term <= server[candidate].term && RANK(id) <= RANK(candidate))

#ifdef NO_PRE_VOTES
#define MAY_STAND(id) 1
#else
#define MAY_STAND(id) (id != LEARNER || IS_QUORUM(id, ALL_THAT(GRANTS_PRE_VOTE, id)))
#endif

#ifdef OLD_VOTES
#define COUNTED(id) (server[id].votes | (id == LEARNER && server[id].term == formerTerm -> formerVotes : 0))
#else
#define COUNTED(id) server[id].votes
#endif

#define HAS_NEXT_TERM(id) (server[id].term < LAST_TERM && server[id].term >= (id == LEARNER -> 1 : id))

inline alone(id) {
    if
    :: d_step {
        !server[id].leads && !server[id].isBlank && HAS_NEXT_TERM(id) && MAY_STAND(id) -> stand(id) }
    :: d_step { server[id].votes != 0 && IS_QUORUM(id, COUNTED(id)) -> win(id) }
    :: lead(id)
    fi
}

#define MAY_APPEND(from, to) \
    (server[from].leads && server[to].term <= server[from].term && !(server[to].isBlank && IS_PROMOTED(from)))

inline send(from, to) {
    if
    :: d_step {
        ASKS(from, to) && !server[to].isBlank ->
        askForVote(from, to) }
    :: d_step { MAY_APPEND(from, to) -> append(from, to, 0) }
    :: d_step { MAY_APPEND(from, to) && LENGTH(from) >= 1 -> append(from, to, 1) }
    :: d_step { MAY_APPEND(from, to) && LENGTH(from) == 2 -> append(from, to, 2) }
    fi
}

inline answerFormerLife(id) {
    d_step { formerTerm != 0 && server[id].term <= formerTerm -> vote(id, LEARNER, formerTerm, formerRank, formerVotes) }
}

#define IS_STILL_LEARNER (!IS_PROMOTED(LEARNER) && KIND_OF(committed[0]) == COMMAND && KIND_OF(committed[1]) == COMMAND)

active proctype cluster() {
end:
    do
    EVERY_STEP
    :: answerFormerLife(0)
    :: answerFormerLife(1)
    :: answerFormerLife(2)
    :: d_step {
        !hasLostDisk && IS_STILL_LEARNER ->
        hasLostDisk = 1;
        if
        :: server[LEARNER].votes != 0 -> formerTerm = server[LEARNER].term; formerRank = RANK(LEARNER)
        :: else
        fi;
        loseDisk(LEARNER) }
    od
}
