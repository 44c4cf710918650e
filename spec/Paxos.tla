------------------------------- MODULE Paxos -------------------------------
(* One register of a paxos space (docs/internals/paxos.md), with fixed members: prepare, accept, the skipped prepare, retries that *)
(* take effect once, reads, and forgetting a tombstone.                                                                  *)
(*                                                                                                                       *)
(* A step of an acceptor includes its sync. Accepts and forgets may arrive at any later time, often or never. A prepare  *)
(* or a read is answered at once or never; its sender may act on the answers as late as it likes.                        *)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS MaxRound, Work \* Work[n]: what node n does, in order: "set", "del", "get" or "chore"

WritesAndRead == <<<<"set", "set">>, <<"set">>, <<"get">>>>
Deletion == <<<<"set">>, <<"del", "chore">>, <<>>>>

Node == 1..3
IsQuorum(set) == 2 * Cardinality(set) > Cardinality(Node)
Steps == 10 \* a ballot is round * Steps + step

VARIABLES
    register, \* of each node
    job,      \* of each node
    owner,    \* of each round; 0: unused
    accepts,  \* all that were ever sent
    forgets,
    newest,   \* the longest history that any client has been shown
    wrong     \* an answer has contradicted that
vars == <<register, job, owner, accepts, forgets, newest, wrong>>

\* `history` lists the writes that led to a value. Only the invariants use it, so it may outlive the register.
Absent(history) == [history |-> history, live |-> FALSE, authors |-> {}]
Idle(index, known) == [index |-> index, known |-> known, phase |-> "waiting", tried |-> FALSE, round |-> 0,
                       ballot |-> 0, value |-> Absent(<<>>), heard |-> {}, votes |-> {}]

Init ==
    /\ register = [n \in Node |-> [promised |-> 0, accepted |-> 0, value |-> Absent(<<>>)]]
    /\ job = [n \in Node |-> Idle(1, 0)]
    /\ owner = [r \in 1..MaxRound |-> 0]
    /\ accepts = {} /\ forgets = {} /\ newest = <<>> /\ wrong = FALSE

Verb(n) == IF job[n].index <= Len(Work[n]) THEN Work[n][job[n].index] ELSE "none"
Write(n) == <<n, job[n].index>>
IsPrefix(a, b) == Len(a) <= Len(b) /\ a = SubSeq(b, 1, Len(a))
Ask(n, phase, round) ==
    [job[n] EXCEPT !.phase = phase, !.round = round, !.ballot = register[n].accepted, !.value = register[n].value,
                   !.heard = {n}, !.votes = IF phase = "reading" THEN {n} ELSE {}]

\* ---- Prepare and read. A node may begin again at any time ----

Prepare(n, r) ==
    /\ Verb(n) \in {"set", "del", "chore"} /\ owner[r] = 0 /\ r * Steps > register[n].promised
    /\ owner' = [owner EXCEPT ![r] = n]
    /\ register' = [register EXCEPT ![n].promised = r * Steps]
    /\ job' = [job EXCEPT ![n] = Ask(n, "preparing", r)]
    /\ UNCHANGED <<accepts, forgets, newest, wrong>>

Read(n) ==
    /\ Verb(n) = "get" /\ job[n].phase = "waiting"
    /\ job' = [job EXCEPT ![n] = [Ask(n, "reading", 0) EXCEPT !.known = Len(newest)]]
    /\ UNCHANGED <<register, owner, accepts, forgets, newest, wrong>>

Holds(n, a) ==
    LET j == job[n]
        r == register[a]
        higher == r.accepted > j.ballot
        votes == IF j.phase = "preparing" THEN {} ELSE IF higher THEN {a}
                 ELSE IF r.accepted = j.ballot THEN j.votes \cup {a} ELSE j.votes
    IN /\ a \notin j.heard /\ ~IsQuorum(j.heard)
       /\ \/ j.phase = "reading" /\ UNCHANGED register
          \/ /\ j.phase = "preparing" /\ j.round * Steps >= r.promised
             /\ register' = [register EXCEPT ![a].promised = j.round * Steps]
       /\ job' = [job EXCEPT ![n].heard = @ \cup {a}, ![n].votes = votes,
                             ![n].ballot = IF higher THEN r.accepted ELSE @, ![n].value = IF higher THEN r.value ELSE @]
       /\ UNCHANGED <<owner, accepts, forgets, newest, wrong>>

\* ---- Accept ----

Run(n, value) ==
    IF Verb(n) = "chore" \/ Write(n) \in value.authors THEN value
    ELSE [history |-> Append(value.history, Write(n)), live |-> Verb(n) = "set",
          authors |-> {w \in value.authors : w[1] # n} \cup {Write(n)}]

Send(n, ballot, value) ==
    /\ accepts' = accepts \cup {[ballot |-> ballot, value |-> value]}
    /\ register' = [register EXCEPT ![n] = [promised |-> ballot, accepted |-> ballot, value |-> value]]
    /\ job' = [job EXCEPT ![n] = [@ EXCEPT !.phase = "accepting", !.tried = Verb(n) # "chore", !.round = 0,
                                           !.ballot = ballot, !.value = value, !.heard = Node, !.votes = {n}]]
    /\ UNCHANGED <<owner, forgets, newest, wrong>>

Propose(n) ==
    /\ job[n].phase = "preparing" /\ IsQuorum(job[n].heard) /\ register[n].promised = job[n].round * Steps
    /\ Send(n, job[n].round * Steps + 1, Run(n, job[n].value))

SkipPrepare(n) ==
    LET r == register[n]
    IN /\ job[n].phase = "waiting" /\ Verb(n) \in {"set", "del"}
       /\ r.accepted > 0 /\ owner[r.accepted \div Steps] = n /\ r.accepted = r.promised
       /\ Send(n, r.accepted + 1, Run(n, r.value))

\* This also covers a reader that sends an accept again.
Accept(a, m) ==
    /\ m.ballot >= register[a].promised
    /\ register' = [register EXCEPT ![a] = [promised |-> m.ballot, accepted |-> m.ballot, value |-> m.value]]
    /\ UNCHANGED <<job, owner, accepts, forgets, newest, wrong>>

\* The votes of a chore are signatures.
Accepted(n, a) ==
    /\ job[n].phase \in {"accepting", "reading"} /\ IsQuorum(job[n].heard) /\ register[a].accepted = job[n].ballot
    /\ IF Verb(n) = "chore" THEN ~job[a].tried ELSE ~IsQuorum(job[n].votes)
    /\ job' = [job EXCEPT ![n].votes = @ \cup {a}]
    /\ UNCHANGED <<register, owner, accepts, forgets, newest, wrong>>

Answer(n) ==
    LET history == job[n].value.history
    IN /\ Verb(n) # "chore" /\ job[n].phase \in {"accepting", "reading"} /\ IsQuorum(job[n].votes)
       /\ wrong' = (Len(history) < job[n].known \/ ~(IsPrefix(history, newest) \/ IsPrefix(newest, history)))
       /\ newest' = IF Len(history) > Len(newest) THEN history ELSE newest
       /\ job' = [job EXCEPT ![n] = Idle(@.index + 1, 0)]
       /\ UNCHANGED <<register, owner, accepts, forgets>>

\* ---- Forgetting ----

Signed(n) ==
    /\ Verb(n) = "chore" /\ job[n].phase = "accepting" /\ ~job[n].value.live /\ job[n].votes = Node
    /\ forgets' = forgets \cup {job[n].ballot}
    /\ job' = [job EXCEPT ![n] = Idle(@.index + 1, 0)]
    /\ UNCHANGED <<register, owner, accepts, newest, wrong>>

Forget(a) ==
    LET r == register[a]
        floor == (r.promised \div Steps + 1) * Steps - 1
    IN /\ r.accepted \in forgets
       /\ register' = [register EXCEPT ![a] = [promised |-> floor, accepted |-> 0, value |-> Absent(r.value.history)]]
       /\ UNCHANGED <<job, owner, accepts, forgets, newest, wrong>>

Next == \E n \in Node :
    \/ Read(n) \/ Propose(n) \/ SkipPrepare(n) \/ Answer(n) \/ Signed(n) \/ Forget(n)
    \/ \E r \in 1..MaxRound : Prepare(n, r)
    \/ \E a \in Node : Holds(n, a) \/ Accepted(n, a)
    \/ \E m \in accepts : Accept(n, m)

Spec == Init /\ [][Next]_vars

\* All answers fit one order of the writes, and a read has everything that was answered before it began.
Linearizable == ~wrong
AtMostOnce == \A i, k \in 1..Len(newest) : newest[i] = newest[k] => i = k
=============================================================================
