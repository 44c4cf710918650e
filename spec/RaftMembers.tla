---------------------------- MODULE RaftMembers ----------------------------
(* Membership change by joint consensus, and the witness: src/protocol/raft/members.c and witness.c.

   Messages and disks are left to Raft.tla. Here an election is one step of a candidate and its voters, and a follower
   copies a prefix of a leader's log in one step. Every server may follow and vote, whatever its own log says; one that
   is in neither set of voters is a learner.

   Every entry repeats the configuration that holds from it on:
     new, old   the sets of voters; old is empty unless the configuration is joint
     absent     voters without which a witness lets entries commit
     at         <<term, index>> of the entry that introduced the configuration *)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS Data, Witness, MaxTerm, MaxLog

Server == Data \cup Witness
VoterSets == {v \in SUBSET Server : v \cap Data # {}}

VARIABLES
    first,      \* the founding configuration
    term, log,
    leaders,
    commit,     \* of a leader: the last entry of its own term that it has committed; 0: none
    stored,     \* of a witness: the `at` that it was last told
    committed   \* history: by term, the longest log that was committed in it
vars == <<first, term, log, leaders, commit, stored, committed>>

Latest(s) == IF log[s] = <<>> THEN first ELSE log[s][Len(log[s])]
End(s) == <<Latest(s).term, Len(log[s])>>
After(a, b) == a[1] > b[1] \/ (a[1] = b[1] /\ a[2] > b[2])
IsPrefix(a, b) == Len(a) <= Len(b) /\ a = SubSeq(b, 1, Len(a))

Voters(c) == c.new \cup c.old
Present(c) == (Voters(c) \cap Data) \ c.absent
Majority(q, v) == 2 * Cardinality(q \cap v) > Cardinality(v)
Quorum(q, c) == Majority(q, c.new) /\ (c.old = {} \/ Majority(q, c.old))

Init ==
    /\ first \in [term : {0}, new : VoterSets, old : {{}}, absent : {{}}, at : {<<0, 0>>}]
    /\ term = [s \in Server |-> 0]
    /\ log = [s \in Data |-> <<>>]
    /\ leaders = {}
    /\ commit = [s \in Data |-> 0]
    /\ stored = [w \in Witness |-> <<0, 0>>]
    /\ committed = [t \in 1..MaxTerm |-> <<>>]

Configure(s, t, c) == log' = [log EXCEPT ![s] = Append(@, [c EXCEPT !.term = t, !.at = <<t, Len(log[s]) + 1>>])]

\* A learner compares its log only up to the entry that took its vote away. The code goes on to its commit index.
Defended(v) ==
    LET VotedBefore(i) == v \in Voters(IF i = 1 THEN first ELSE log[v][i - 1])
        entries == {i \in DOMAIN log[v] : VotedBefore(i) \/ v \in Voters(log[v][i])}
    IN  {<<log[v][i].term, i>> : i \in entries}

Grants(v, s) ==
    IF v \in Data THEN \A at \in Defended(v) : ~After(at, End(s))
    ELSE After(Latest(s).at, stored[v]) \/ (Latest(s).at = stored[v] /\ s \in Present(Latest(s)))

\* A demoted server may stand, so the model lets any server stand that was ever a voter by its log.
Elect(s, t, q) ==
    /\ s \in q /\ q \subseteq Voters(Latest(s)) \cup {s} /\ Quorum(q, Latest(s))
    /\ s \in first.new \cup UNION {log[s][i].new : i \in DOMAIN log[s]}
    /\ t - 1 \in {term[v] : v \in Server} \cup {0}
    /\ \A v \in q : term[v] < t /\ Grants(v, s)
    /\ term' = [v \in Server |-> IF v \in q THEN t ELSE term[v]]
    /\ leaders' = (leaders \ q) \cup {s}
    /\ commit' = [v \in Data |-> IF v \in q THEN 0 ELSE commit[v]]
    /\ Configure(s, t, [Latest(s) EXCEPT !.absent = @ \ {s}])
    /\ UNCHANGED <<first, stored, committed>>

MayConfigure(l) == commit[l] >= Latest(l).at[2]

Extend(l) ==
    /\ Len(log[l]) < MaxLog
    /\ LET c == Latest(l) IN
       \/ /\ MayConfigure(l) /\ c.old = {}
          /\ \E v \in VoterSets \ {c.new} : Configure(l, term[l], [c EXCEPT !.new = v, !.old = c.new])
       \/ MayConfigure(l) /\ c.old # {} /\ Configure(l, term[l], [c EXCEPT !.old = {}])
       \/ /\ Voters(c) \cap Witness # {}
          /\ \E a \in SUBSET ((Voters(c) \cap Data) \ {l}) \ {c.absent} : Configure(l, term[l], [c EXCEPT !.absent = a])
       \/ c.absent # {} /\ log' = [log EXCEPT ![l] = Append(@, c)] \* a client's entry, where it differs from the others
    /\ UNCHANGED <<first, term, leaders, commit, stored, committed>>

Copy(l, s, i) ==
    /\ term[s] <= term[l] /\ ~IsPrefix(SubSeq(log[l], 1, i), log[s])
    /\ log' = [log EXCEPT ![s] = SubSeq(log[l], 1, i)]
    /\ term' = [term EXCEPT ![s] = term[l]]
    /\ leaders' = leaders \ {s}
    /\ commit' = [commit EXCEPT ![s] = 0]
    /\ UNCHANGED <<first, stored, committed>>

\* Who has entry i, which is of the current term, and still follows.
Holders(l, i) == {s \in Data : term[s] = term[l] /\ Len(log[s]) >= i /\ log[s][i].term = term[l]}
PresentHold(l, i) == Present(Latest(l)) # {} /\ Present(Latest(l)) \subseteq Holders(l, i)

Tell(l, w) ==
    /\ term[w] <= term[l] /\ PresentHold(l, Latest(l).at[2])
    /\ stored' = [stored EXCEPT ![w] = Latest(l).at]
    /\ term' = [term EXCEPT ![w] = term[l]]
    /\ UNCHANGED <<first, log, leaders, commit, committed>>

Commit(l, i) ==
    /\ i > commit[l] /\ log[l][i].term = term[l]
    /\ Quorum(Holders(l, i) \cup {w \in Witness : stored[w] = Latest(l).at /\ PresentHold(l, i)}, Latest(l))
    /\ commit' = [commit EXCEPT ![l] = i]
    /\ committed' = [committed EXCEPT ![term[l]] = SubSeq(log[l], 1, i)]
    /\ UNCHANGED <<first, term, log, leaders, stored>>

Next ==
    \/ \E s \in Data, t \in 1..MaxTerm : term[s] < t /\ \E q \in SUBSET Server : Elect(s, t, q)
    \/ \E l \in leaders :
          \/ Extend(l)
          \/ \E i \in DOMAIN log[l] : Commit(l, i) \/ \E s \in Data : Copy(l, s, i)
          \/ \E w \in Witness : Tell(l, w)

Spec == Init /\ [][Next]_vars
ServersAlike == Permutations(Data)

ElectionSafety == \A a, b \in leaders : term[a] = term[b] => a = b
LeaderCompleteness == \A l \in leaders : \A t \in 1..term[l] : IsPrefix(committed[t], log[l])
StateMachineSafety == \A t, u \in 1..MaxTerm : IsPrefix(committed[t], committed[u]) \/ IsPrefix(committed[u], committed[t])
=============================================================================
