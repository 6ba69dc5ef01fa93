/* Raft's elections and its log, for three voters and a learner. A model that includes this file adds its own rule.

   There are no clocks, so any server may stand at any time. An append arrives together with its acknowledgement. A
   message that is lost or late is a step that is not taken, or taken later. A log has two entries.

   The model defines NEW_VOTERS, the voters after the learner's promotion, as a set of bits. */

#define SERVERS 4
#define LEARNER 3
#define OLD_VOTERS 7
#define LAST_TERM 3
#define NOBODY 4

/* An entry is four times its term, plus its kind. 0 is no entry. */
#define COMMAND 0
#define JOINT 1
#define FINAL 2
#define TERM_OF(entry) ((entry) / 4)
#define KIND_OF(entry) ((entry) % 4)

typedef Server {
    byte term;
    byte votedFor = NOBODY;
    byte log[2];
    byte votes; /* the servers whose votes this candidate has; 0 if it does not stand */
    bit leads;
    bit isBlank
};

Server server[SERVERS];
byte committed[2];
byte committedInTerm[2];
byte ledTerms;

/* Scratch variables of single steps. They are no part of a state. */
hidden byte each, rank;

#define BIT(id) (1 << (id))
#define COUNT(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1))
#define IS_MAJORITY(set, voters) (2 * COUNT((set) & (voters)) > COUNT(voters))

#define LENGTH(id) ((server[id].log[0] != 0) + (server[id].log[1] != 0))
#define LAST(id) (server[id].log[1] != 0 -> server[id].log[1] : server[id].log[0])

/* A log is at least as up to date as another if its rank is not lower. */
#define RANK(id) (3 * TERM_OF(LAST(id)) + LENGTH(id))

/* The last change of the members in a log: JOINT, FINAL, or COMMAND for none. */
#define STAGE(id) (KIND_OF(server[id].log[1]) != COMMAND -> KIND_OF(server[id].log[1]) : KIND_OF(server[id].log[0]))
#define IS_PROMOTED(id) (STAGE(id) != COMMAND)

#define IS_QUORUM(id, set) \
    ((STAGE(id) == FINAL || IS_MAJORITY(set, OLD_VOTERS)) && (STAGE(id) == COMMAND || IS_MAJORITY(set, NEW_VOTERS)))

/* The set of the servers for which a macro of two servers holds. */
#define ALL_THAT(HOLDS, id) (HOLDS(id, 0) | HOLDS(id, 1) << 1 | HOLDS(id, 2) << 2 | HOLDS(id, 3) << 3)

#define HAS_STORED(leader, id) \
    (server[id].term == server[leader].term && server[id].log[LENGTH(leader) - 1] == LAST(leader))

#define ASKS(candidate, id) \
    (server[candidate].votes != 0 && server[id].term <= server[candidate].term \
        && (id != LEARNER || IS_PROMOTED(candidate)))

#define KEEPS(id, index) \
    (committed[index] == 0 || committedInTerm[index] >= server[id].term || server[id].log[index] == committed[index])

inline forget(id) {
    server[id].votedFor = NOBODY;
    server[id].votes = 0;
    server[id].leads = 0
}

inline learnTerm(id, newTerm) {
    if
    :: newTerm > server[id].term -> server[id].term = newTerm; forget(id)
    :: else
    fi
}

inline loseDisk(id) {
    forget(id);
    server[id].term = 0;
    server[id].log[0] = 0;
    server[id].log[1] = 0;
    server[id].isBlank = 1
}

inline stand(id) {
    server[id].term++;
    server[id].votedFor = id;
    server[id].votes = BIT(id)
}

/* A voter answers a request. If it agrees, it joins the set "granted". */
inline vote(voter, candidate, candidateTerm, candidateRank, granted) {
    learnTerm(voter, candidateTerm);
    if
    :: (server[voter].votedFor == NOBODY || server[voter].votedFor == candidate) && candidateRank >= RANK(voter) ->
        server[voter].votedFor = candidate;
        granted = granted | BIT(voter)
    :: else
    fi
}

inline askForVote(candidate, voter) {
    rank = RANK(candidate);
    vote(voter, candidate, server[candidate].term, rank, server[candidate].votes)
}

/* Election safety and leader completeness. */
inline win(id) {
    assert(!(ledTerms & BIT(server[id].term)));
    assert(KEEPS(id, 0) && KEEPS(id, 1));
    ledTerms = ledTerms | BIT(server[id].term);
    server[id].votes = 0;
    server[id].leads = 1
}

inline propose(id, kind) {
    server[id].log[LENGTH(id)] = 4 * server[id].term + kind
}

/* The follower gets the leader's first entries. */
inline append(leader, follower, count) {
    learnTerm(follower, server[leader].term);
    server[follower].votes = 0;
    server[follower].isBlank = 0;
    if
    :: count >= 1 && server[follower].log[0] != server[leader].log[0] ->
        server[follower].log[0] = server[leader].log[0];
        server[follower].log[1] = 0
    :: else
    fi;
    if
    :: count == 2 -> server[follower].log[1] = server[leader].log[1]
    :: else
    fi
}

/* State machine safety. */
inline commit(id) {
    for (each : 0 .. LENGTH(id) - 1) {
        if
        :: committed[each] == 0 ->
            committed[each] = server[id].log[each];
            committedInTerm[each] = server[id].term
        :: else -> assert(committed[each] == server[id].log[each])
        fi
    };
    skip
}

/* The steps of a leader alone. */
inline lead(id) {
    if
    :: d_step { server[id].leads && LENGTH(id) < 2 -> propose(id, COMMAND) }
    :: d_step {
        server[id].leads && LENGTH(id) < 2 && !IS_PROMOTED(id) && id != LEARNER -> propose(id, JOINT) }
    :: d_step {
        server[id].leads && LENGTH(id) == 1 && STAGE(id) == JOINT && committed[0] == server[id].log[0] ->
        propose(id, FINAL) }
    :: d_step {
        server[id].leads && TERM_OF(LAST(id)) == server[id].term && IS_QUORUM(id, ALL_THAT(HAS_STORED, id)) ->
        commit(id) }
    fi
}

/* The model defines the steps of one server, alone(id), and those of a message, send(from, to). */
#define EVERY_STEP \
    :: alone(0) :: alone(1) :: alone(2) :: alone(3) \
    :: send(0, 1) :: send(0, 2) :: send(0, 3) :: send(1, 0) :: send(1, 2) :: send(1, 3) \
    :: send(2, 0) :: send(2, 1) :: send(2, 3) :: send(3, 0) :: send(3, 1) :: send(3, 2)
