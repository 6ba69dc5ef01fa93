/* While server 0 holds a read lease, no later term has a leader.

   There are three voters and no logs, so every candidate is up to date. Times count down, and all clocks are exact:
   the leader's allowance for drift is only a factor. An election timer may fire at any time, so no rule about timers
   is trusted. Each restart draws new options. One round and one response of server 0 are under way at a time.

   Mistake STANDS_EARLY: a server stands while its promise runs.
   Mistake RESTART_FORGETS: after a restart, a server waits only for the time in its new options.
   Mistake COUNTS_FROM_RESPONSE: the leader counts a promise from the response, and not from the start of its round.
   Mistake KEEPS_LEASE: the leader keeps its lease when it names a successor. */

#define LAST_TERM 3
#define LONGEST 2
#define NOBODY 3

typedef Server {
    byte term;
    byte lastLeader = NOBODY;
    byte promises = LONGEST; /* the time in its options; 0: it takes and gives no lease */
    byte promiseLeft;
    bit hasVoted;
    bit stands;
    bit isChosen;
    bit leads
};

Server server[3];
byte newestLedTerm;
bit hasRestarted;

/* The lease of server 0. The promise of one other voter makes a quorum. */
bit offersLease;
byte leaseLeft;

/* Its round, and the response. A term of 0: none is under way. */
byte roundTerm, roundAge;
byte responseTerm, responseAge, responsePromise;

/* The last message that tells a successor to stand. It may arrive at any later time. */
byte successor = NOBODY, successorTerm;

#define HOLDS_LEASE (server[0].leads && offersLease && leaseLeft > 0)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LESS(time) ((time) > 0 -> (time) - 1 : 0)
#define OLDER(age) ((age) < LONGEST -> (age) + 1 : LONGEST)

inline stepDown(id) {
    server[id].stands = 0;
    server[id].isChosen = 0;
    server[id].leads = 0;
    if
    :: id == 0 -> offersLease = 0; leaseLeft = 0
    :: else
    fi
}

inline learnTerm(id, newTerm) {
    if
    :: newTerm > server[id].term -> server[id].term = newTerm; server[id].hasVoted = 0; stepDown(id)
    :: else
    fi
}

inline stand(id, chosen) {
    server[id].term++;
    server[id].hasVoted = 1;
    server[id].stands = 1;
    server[id].isChosen = chosen
}

/* The leader declares that it takes no lease, or gets a promise. */
inline follow(id, leader, leaderTerm, takesLease) {
    learnTerm(id, leaderTerm);
    stepDown(id);
    server[id].lastLeader = leader;
    server[id].promiseLeft = (takesLease -> MAX(server[id].promiseLeft, server[id].promises) : 0)
}

/* The stored time is the longest that the server has promised, which is that of its first options. */
inline restart(id, time) {
    hasRestarted = 1;
    stepDown(id);
    server[id].lastLeader = NOBODY;
    server[id].promises = time;
#ifdef RESTART_FORGETS
    server[id].promiseLeft = time
#else
    server[id].promiseLeft = LONGEST
#endif
}

#ifdef STANDS_EARLY
#define MAY_STAND(id) 1
#else
#define MAY_STAND(id) (server[id].promiseLeft == 0)
#endif

inline alone(id) {
    if
    :: d_step { !server[id].leads && server[id].term < LAST_TERM && MAY_STAND(id) -> stand(id, 0) }
    :: d_step { server[id].leads -> stepDown(id) }
    :: d_step { !hasRestarted -> restart(id, 0) }
    :: d_step { !hasRestarted -> restart(id, 1) }
    :: d_step {
        successor == id && successorTerm == server[id].term && successorTerm < LAST_TERM && !server[id].leads ->
        stand(id, 1) }
    fi
}

/* A leader ignores candidates, and so does a voter with a promise. The two exceptions hold for both. */
#define ANSWERS(voter, candidate) \
    (server[candidate].isChosen \
        || (!server[voter].leads && (server[voter].promiseLeft == 0 || server[voter].lastLeader == candidate)))

#define IS_FREE(voter, candidate) \
    (server[voter].term < server[candidate].term \
        || (server[voter].term == server[candidate].term && !server[voter].hasVoted))

inline send(from, to) {
    if
    :: d_step { /* One vote makes a leader. */
        server[from].stands && ANSWERS(to, from) && IS_FREE(to, from) ->
        learnTerm(to, server[from].term);
        server[to].hasVoted = 1;
        stepDown(from);
        server[from].leads = 1;
        offersLease = (from == 0 -> server[0].promises > 0 : offersLease);
        newestLedTerm = MAX(newestLedTerm, server[from].term);
        assert(!HOLDS_LEASE || server[0].term == newestLedTerm) }
    :: d_step {
        from != 0 && server[from].leads && server[to].term <= server[from].term ->
        follow(to, from, server[from].term, server[from].promises > 0) }
    :: d_step {
        server[from].leads ->
        successor = to;
        successorTerm = server[from].term;
#ifndef KEEPS_LEASE
        offersLease = offersLease && from != 0
#endif
        }
    fi
}

inline answerRound(id) {
    d_step {
        roundTerm != 0 && server[id].term <= roundTerm ->
        follow(id, 0, roundTerm, 1);
        responseTerm = roundTerm;
        responseAge = roundAge;
        responsePromise = server[id].promises }
}

#ifdef COUNTS_FROM_RESPONSE
#define PROMISE_LEFT responsePromise
#else
#define PROMISE_LEFT (responsePromise - responseAge)
#endif

active proctype cluster() {
end:
    do
    :: alone(0) :: alone(1) :: alone(2)
    :: send(0, 1) :: send(0, 2) :: send(1, 0) :: send(1, 2) :: send(2, 0) :: send(2, 1)
    :: d_step { server[0].leads && server[0].promises > 0 -> roundTerm = server[0].term; roundAge = 0 }
    :: answerRound(1)
    :: answerRound(2)
    :: d_step {
        server[0].leads && responseTerm == server[0].term ->
        leaseLeft = MAX(leaseLeft, PROMISE_LEFT);
        responseTerm = 0;
        responseAge = 0;
        responsePromise = 0;
        assert(!HOLDS_LEASE || server[0].term == newestLedTerm) }
    :: d_step { /* Time passes. */
        server[0].promiseLeft = LESS(server[0].promiseLeft);
        server[1].promiseLeft = LESS(server[1].promiseLeft);
        server[2].promiseLeft = LESS(server[2].promiseLeft);
        leaseLeft = LESS(leaseLeft);
        roundAge = (roundTerm == 0 -> 0 : OLDER(roundAge));
        responseAge = (responseTerm == 0 -> 0 : OLDER(responseAge)) }
    od
}
