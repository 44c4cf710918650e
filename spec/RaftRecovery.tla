---------------------------- MODULE RaftRecovery ----------------------------
(* What becomes of a server whose disk has lost its newest records and knows it (docs/internals/raft.md, Damage), and reads without the log (ReadIndex):
   at the leader, through a follower, and through one that is recovering. Raft.tla has the rest, and disks that write late; here a record is on disk
   as soon as it is made, until it is lost.

     loss      Any number of the newest entries, terms and votes, one server at a time. It starts a new life, recovering: it follows, and
               neither votes nor stands nor counts.
     healing   Its leader appends an entry when it hears of that life. Once this is committed without it, and the server has it, it counts again.
     peers     What a leader knows of each other server, by what that one has said.
     messages  Nothing is ever taken out: what was said once may be heard late, twice or never. An acknowledgement is counted where it lies, if it is of
               the life that the leader knows. An office (the leadership of one term) keeps its log for others to read.
     read      One at a time. It must show what was committed when it was asked.

   Entries are their terms. One server leads term 1 at the beginning, and all have its first entry: any other beginning leads there. *)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS Server, Nil, First, \* First leads term 1
          MaxTerm, MaxLog,
          MaxLoss, MaxRead

VARIABLES term, vote, log, life, recovering, role,
          peers, commit, \* of a leader
          messages,
          offices, elected, \* by term: its leader's log, and how often somebody was elected
          chosen,           \* history: [index, term] of all that was ever committed
          losses, reads, read

server == <<term, vote, log, life, recovering, role, peers, commit>>
vars == <<server, messages, offices, elected, chosen, losses, reads, read>>

Quorum == {q \in SUBSET Server : Cardinality(q) * 2 > Cardinality(Server)}
Max(a, b) == IF a > b THEN a ELSE b
LastTerm(l) == IF l = <<>> THEN 0 ELSE l[Len(l)]
Agree(a, b, n) == Len(a) >= n /\ Len(b) >= n /\ SubSeq(a, 1, n) = SubSeq(b, 1, n)

Unknown == [life |-> 0, recovering |-> FALSE, heal |-> 0]
Strangers == [p \in Server |-> Unknown]
NoRead == [stage |-> "none"]

Init ==
    /\ term = [s \in Server |-> 1] /\ vote = [s \in Server |-> First]
    /\ log = [s \in Server |-> <<1>>]
    /\ life = [s \in Server |-> 1] /\ recovering = [s \in Server |-> FALSE]
    /\ role = [s \in Server |-> IF s = First THEN "leader" ELSE "follower"]
    /\ peers = [s \in Server |-> [p \in Server |-> IF s = First /\ p /= s THEN [Unknown EXCEPT !.life = 1] ELSE Unknown]]
    /\ commit = [s \in Server |-> IF s = First THEN 1 ELSE 0]
    /\ messages = {}
    /\ offices = [t \in 1..MaxTerm |-> IF t = 1 THEN <<1>> ELSE <<>>]
    /\ elected = [t \in 1..MaxTerm |-> IF t = 1 THEN 1 ELSE 0]
    /\ chosen = {[index |-> 1, term |-> 1]}
    /\ losses = 0 /\ reads = 0 /\ read = NoRead

---------------------------------------------------------------------------
(* Elections, as in Raft.tla *)

\* Whoever leaves an office forgets what it knew in it.
Follow(s, t) ==
    /\ term' = [term EXCEPT ![s] = t]
    /\ role' = [role EXCEPT ![s] = "follower"]
    /\ peers' = [peers EXCEPT ![s] = Strangers]
    /\ commit' = [commit EXCEPT ![s] = 0]

Campaign(s) ==
    /\ ~recovering[s] /\ role[s] /= "leader" /\ term[s] < MaxTerm
    /\ term' = [term EXCEPT ![s] = @ + 1]
    /\ vote' = [vote EXCEPT ![s] = s]
    /\ role' = [role EXCEPT ![s] = "candidate"]
    /\ messages' = messages \cup {[type |-> "vote", from |-> s, term |-> term[s] + 1, lastTerm |-> LastTerm(log[s]), lastIndex |-> Len(log[s])]}
    /\ UNCHANGED <<log, life, recovering, peers, commit, offices, elected, chosen, losses, reads, read>>

UpToDate(m, l) == m.lastTerm > LastTerm(l) \/ (m.lastTerm = LastTerm(l) /\ m.lastIndex >= Len(l))

Grant(v, m) ==
    /\ m.type = "vote" /\ m.from /= v /\ ~recovering[v]
    /\ m.term > term[v] \/ (m.term = term[v] /\ vote[v] = Nil)
    /\ UpToDate(m, log[v])
    /\ Follow(v, m.term)
    /\ vote' = [vote EXCEPT ![v] = m.from]
    /\ messages' = messages \cup {[type |-> "granted", from |-> v, to |-> m.from, term |-> m.term]}
    /\ UNCHANGED <<log, life, recovering, offices, elected, chosen, losses, reads, read>>

BecomeLeader(s) ==
    /\ role[s] = "candidate" /\ Len(log[s]) < MaxLog
    /\ {s} \cup {m.from : m \in {x \in messages : x.type = "granted" /\ x.to = s /\ x.term = term[s]}} \in Quorum
    /\ role' = [role EXCEPT ![s] = "leader"]
    /\ log' = [log EXCEPT ![s] = Append(@, term[s])]
    /\ offices' = [offices EXCEPT ![term[s]] = log'[s]]
    /\ elected' = [elected EXCEPT ![term[s]] = @ + 1]
    /\ UNCHANGED <<term, vote, life, recovering, peers, commit, messages, chosen, losses, reads, read>>

---------------------------------------------------------------------------
(* Replication *)

\* An acknowledgement of less says nothing new.
Acknowledge(s, t, sick, n) ==
    LET same == {m \in messages : m.type = "match" /\ m.from = s /\ m.term = t /\ m.life = life[s] /\ m.recovering = sick}
    IN messages' = IF \E m \in same : m.match >= n THEN messages
                   ELSE (messages \ same) \cup {[type |-> "match", from |-> s, term |-> t, life |-> life[s], recovering |-> sick, match |-> n]}

\* All that a term's leader has, and the answer when it is on disk.
Take(s, t) ==
    /\ t >= term[s] /\ offices[t] /= <<>>
    /\ role[s] /= "leader" \/ t > term[s]
    /\ log' = [log EXCEPT ![s] = offices[t]]
    /\ Follow(s, t)
    /\ vote' = [vote EXCEPT ![s] = IF t > term[s] THEN Nil ELSE @]
    /\ Acknowledge(s, t, recovering[s], Len(offices[t]))
    /\ UNCHANGED <<life, recovering, offices, elected, chosen, losses, reads, read>>

\* All that a leader knows of a server belongs to one life of it (docs/internals/raft.md, C7).
Known(l, m) == IF m.life > peers[l][m.from].life THEN [Unknown EXCEPT !.life = m.life] ELSE peers[l][m.from]

Hear(l, m) ==
    /\ m.type = "match" /\ role[l] = "leader" /\ m.term = term[l] /\ m.from /= l
    /\ m.life >= peers[l][m.from].life
    /\ LET known == Known(l, m)
           asks == m.recovering /\ known.heal = 0 \* for an entry that heals it
           healed == ~m.recovering /\ known.heal \in 1..commit[l] /\ m.match >= known.heal
       IN /\ asks => Len(log[l]) < MaxLog
          /\ log' = [log EXCEPT ![l] = IF asks THEN Append(@, term[l]) ELSE @]
          /\ peers' = [peers EXCEPT ![l][m.from] =
                IF asks THEN [known EXCEPT !.recovering = TRUE, !.heal = Len(log[l]) + 1]
                ELSE IF healed THEN [known EXCEPT !.recovering = FALSE, !.heal = 0]
                ELSE [known EXCEPT !.recovering = @ \/ m.recovering]]
    /\ offices' = [offices EXCEPT ![term[l]] = log'[l]]
    /\ UNCHANGED <<term, vote, life, recovering, role, commit, messages, elected, chosen, losses, reads, read>>

Submit(l) ==
    /\ role[l] = "leader" /\ Len(log[l]) < MaxLog
    /\ log' = [log EXCEPT ![l] = Append(@, term[l])]
    /\ offices' = [offices EXCEPT ![term[l]] = log'[l]]
    /\ UNCHANGED <<term, vote, life, recovering, role, peers, commit, messages, elected, chosen, losses, reads, read>>

Counts(l, p) == p = l \/ ~peers[l][p].recovering
Has(l, p, i) == p = l \/ \E m \in messages : /\ m.type = "match" /\ m.from = p /\ m.term = term[l] /\ m.match >= i
                                           /\ m.life = peers[l][p].life

Advance(l, i) ==
    /\ role[l] = "leader" /\ i > commit[l] /\ log[l][i] = term[l]
    /\ {p \in Server : Counts(l, p) /\ Has(l, p, i)} \in Quorum
    /\ commit' = [commit EXCEPT ![l] = i]
    /\ chosen' = chosen \cup {[index |-> j, term |-> log[l][j]] : j \in 1..i}
    /\ UNCHANGED <<term, vote, log, life, recovering, role, peers, messages, offices, elected, losses, reads, read>>

---------------------------------------------------------------------------
(* Damage *)

\* Entries behind n, and of terms and votes all that the entries left do not tell.
Lose(s, n) ==
    /\ losses < MaxLoss /\ \A other \in Server \ {s} : ~recovering[other]
    /\ losses' = losses + 1
    /\ log' = [log EXCEPT ![s] = SubSeq(@, 1, n)]
    /\ Follow(s, Max(1, LastTerm(log'[s])))
    /\ vote' = [vote EXCEPT ![s] = Nil]
    /\ life' = [life EXCEPT ![s] = @ + 1]
    /\ recovering' = [recovering EXCEPT ![s] = TRUE]
    /\ UNCHANGED <<messages, offices, elected, chosen, reads, read>>

\* The leader says which entry heals it, in a message to this life of it.
Heal(l, s) ==
    /\ role[l] = "leader" /\ recovering[s] /\ term[s] = term[l] /\ peers[l][s].life = life[s]
    /\ peers[l][s].heal \in 1..commit[l] /\ Agree(log[s], log[l], peers[l][s].heal)
    /\ recovering' = [recovering EXCEPT ![s] = FALSE]
    /\ Acknowledge(s, term[s], FALSE, peers[l][s].heal)
    /\ UNCHANGED <<term, vote, log, life, role, peers, commit, offices, elected, chosen, losses, reads, read>>

---------------------------------------------------------------------------
(* Reads *)

TermStart(l) == CHOOSE i \in 1..Len(log[l]) : log[l][i] = term[l] /\ \A j \in 1..(i - 1) : log[l][j] /= term[l]

Ask(s) ==
    /\ reads < MaxRead /\ offices[term[s]] /= <<>> /\ role[s] /= "candidate"
    /\ reads' = reads + 1
    /\ read' = [stage |-> "asked", from |-> s, life |-> life[s], term |-> term[s], floor |-> Cardinality({c.index : c \in chosen})]
    /\ UNCHANGED <<server, messages, offices, elected, chosen, losses>>

\* The question says that its sender was still in this term after the read came: an answer to the round, if this life of it is known to count (C8).
Confirms(l) ==
    /\ peers[l][read.from].life = read.life
    /\ Counts(l, read.from)
    /\ commit[l] >= TermStart(l)

Begin(l) ==
    /\ read.stage = "asked" /\ role[l] = "leader" /\ term[l] = read.term
    /\ read' = [stage |-> "round", by |-> l, term |-> read.term, floor |-> read.floor, index |-> Max(commit[l], TermStart(l)),
                answered |-> {l} \cup (IF read.from /= l /\ Confirms(l) THEN {read.from} ELSE {})]
    /\ UNCHANGED <<server, messages, offices, elected, chosen, losses, reads>>

\* An answer to the round also says whether its sender is recovering: the leader has heard that, and looks at it when it counts.
Answer(s) ==
    /\ read.stage = "round" /\ s \notin read.answered /\ term[s] = read.term
    /\ recovering[s] => peers[read.by][s].recovering /\ peers[read.by][s].life = life[s]
    /\ read' = [read EXCEPT !.answered = @ \cup {s}]
    /\ UNCHANGED <<server, messages, offices, elected, chosen, losses, reads>>

Serve ==
    /\ read.stage = "round" /\ role[read.by] = "leader" /\ term[read.by] = read.term /\ read.index <= commit[read.by]
    /\ {p \in read.answered : Counts(read.by, p)} \in Quorum
    /\ read' = [stage |-> "served", index |-> read.index, floor |-> read.floor]
    /\ UNCHANGED <<server, messages, offices, elected, chosen, losses, reads>>

---------------------------------------------------------------------------

Act(s) ==
    \/ Campaign(s) \/ BecomeLeader(s) \/ Submit(s)
    \/ \E m \in messages : Grant(s, m) \/ Hear(s, m)
    \/ \E t \in 1..MaxTerm : Take(s, t)
    \/ \E i \in 1..Len(log[s]) : Advance(s, i)
    \/ \E n \in 0..Len(log[s]) : Lose(s, n)
    \/ \E l \in Server : Heal(l, s)
    \/ Ask(s) \/ Begin(s) \/ Answer(s)

Next == Serve \/ \E s \in Server : Act(s)

Spec == Init /\ [][Next]_vars

---------------------------------------------------------------------------
(* Properties *)

\* One leader a term, ever, and that one once.
ElectionSafety == \A t \in 1..MaxTerm : elected[t] <= 1

\* No position is ever given to two entries.
StateMachineSafety == \A a, b \in chosen : a.index = b.index => a = b

\* A read shows all that was committed when it was asked.
ReadsSeeWrites == read.stage = "served" => read.index >= read.floor
=============================================================================
