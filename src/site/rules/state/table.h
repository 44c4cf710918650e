// The rules of a key space (docs/programming/rules.md) and their progress, as rows of one metadata table.
//
//   definition.h   a rule, and the words of RULE CREATE
//   track.h        how far a rule has come in a series or a stream, and when it has work
//   progress.h     which window of a series is next, and what comes of it
//   labels.h       {room} in a topic or device, and who may choose it
//   part.c         what writes to series and streams do to that
//   alarm.h        alarms that are acknowledged, reminded of and shelved; inherited.h has those of a backup
//   news.h         what people were told of alarms, and are to be told; receiver.h has who they are
//   when.h         a condition in PromQL
//   condition.h    which series are behind a query's results; concerns.h has those behind any alarm
//   truth.h        whether a rule holds now: true, false or unknown
//   findings.h     what the leader has found for a query, or of the nodes' health
//   arrivals.h     silence, late samples, and clocks that are wrong
//   outranked.h    samples that are stamped ahead, and older than the present value
//   outdated.h     what a rule knows only from before a power cut
//   late_runs.h    samples that have come late, and how far a query has judged them
//   stuck_clock.h  a sensor whose wrong clock may hide its changes
//   old_uploads.h  samples that have come too late to be judged
//   evidence.h     whether a window can be believed, for a rule that switches
//   unknown.h      series whose value is not known, and whose fault that is
//   retired.h      series that rules pass by
//   left.h         devices that a new kind, name or place has taken from a rule
//   silence.h      shelves and quiet times; coverage.h says which alarms they cover
//   room.h         how much of the space plain rules may take
//   index.h        the rules of one series, among a thousand
//
// Replicas note that there is work, and pass what makes no event. The leader does the rest (site/rules/step), and orders
// the result.
//
// Invariants
//   R1  An input's effects and the progress beyond it are in one entry.
//   R2  Once a rule has neither a SCAN nor a SHORT row, every series that it matches has a TRACK.
//   R3  A track has an AGENDA row exactly if it has a due time, and a TIMER row if it has a timer. The earlier
//       of the two is never later than its next event, unless the rule's QUEUE holds a sample of the series.
//   R4  An id is never used again. Rows of an id that no rule or receiver has are listed as GARBAGE.
#ifndef SK_SITE_RULES_STATE_TABLE_H
#define SK_SITE_RULES_STATE_TABLE_H

#include "redis/keyspace/data.h"

// A key is 'r' and the id if there is one, the row's letter, its numbers, and its name.
// clang-format off
enum sk_rule_row_kind {
    SK_RULE_ROW_ANY = 0,          // all rows of an id
    //                               numbers     name     number        bytes
    SK_RULE_ROW_RULE = 'a',       //             rule     id            sk_rule; first in the table
    SK_RULE_ROW_DEPTH = 'c',      //                      of the writes that follow; only within an entry
    SK_RULE_ROW_ERROR = 'e',      //             rule     it is failing the last error
    SK_RULE_ROW_GARBAGE = 'g',    // id
    SK_RULE_ROW_ALARM_SERIAL = 'i', //                    the last alarm's id
    SK_RULE_ROW_DELIVERED = 'm',  // space                the last number of its outbox that has taken effect here
    SK_RULE_ROW_COUNT = 'n',      // which       rule     count
    SK_RULE_ROW_OUTBOX = 'o',     // number               user          the rule's name, sized; a command
    SK_RULE_ROW_SERIAL = 's',     //                      the last id, or number in the outbox
    SK_RULE_ROW_RECEIVER = 'v',   //             receiver id            sk_alarm_receiver
    // From level 5 on:
    SK_RULE_ROW_HEARD = 'h',      //                      the space's clock at the end of its last outage
    SK_RULE_ROW_STAMP = 'k',      //                      see index.h; likewise the next two
    SK_RULE_ROW_LISTED = 'l',     //             rule     id
    SK_RULE_ROW_WATCHER = 'w',    // hash, id    series                 the rule's name
    SK_RULE_ROW_RETIRED = 't',    //             series   its newest    since when; see retired.h
    SK_RULE_ROW_UNREAD = 'u',     //             series   likewise
    // From level 6 on:
    SK_RULE_ROW_SPARED = 'p',     //                      a number in the outbox up to which it holds only wishes
    SK_RULE_ROW_WISHER = 'f',     //             rule     its space     (it has delivered wishes under this name)
    SK_RULE_ROW_OUTRANKED = 'j',  //             series   its newest    see outranked.h
    SK_RULE_ROW_LATE = 'b',       //             series                 see late_runs.h
    SK_RULE_ROW_STUCK = 'z',      //             series   its newest    see stuck_clock.h
    SK_RULE_ROW_UPLOADED = 'y',   //             series   when          see old_uploads.h
    SK_RULE_ROW_BOUNDED = 'd',    //                                    see room.h
    // With an id:
    SK_RULE_ROW_NAME = 'R',       //                                    the rule's; see index.h
    SK_RULE_ROW_REVIEW = 'W',     //                      its reasons   the last row that it has seen (step/review.h)
    SK_RULE_ROW_ABSENT = 'B',     //             series
    SK_RULE_ROW_CURSOR = 'C',     //                      read          a stream id
    SK_RULE_ROW_DERIVED = 'D',    // last id              depth         the id after which rules wrote these entries
    SK_RULE_ROW_FIRING = 'F',     //             series
    SK_RULE_ROW_CLAIM = 'H',      // claim       series
    SK_RULE_ROW_TRACK = 'K',      //             series                 sk_rule_track
    SK_RULE_ROW_QUEUE = 'L',      // number      series   it is late    sk_rule_arrival
    SK_RULE_ROW_SCAN = 'S',       //                      it has begun  the last key that it has seen
    SK_RULE_ROW_AGENDA = 'T',     // due         series
    SK_RULE_ROW_TIMER = 'U',      // timer       series
    SK_RULE_ROW_WISH = 'O',       //             device   what it has told the registry (step/wishes.h); from level 6 on
    SK_RULE_ROW_USER = '_',       //                      its user      that one's name; from level 6 on
    SK_RULE_ROW_LIMITED = 'l',    //                      when it was given its limit (node/units.h); from level 6 on
    SK_RULE_ROW_SHORT = 's',      //                      see room.h; from level 6 on
    // Of a rule with SEVERITY:
    SK_RULE_ROW_ALARM = 'A',          // cause       subject  its id    sk_alarm
    SK_RULE_ROW_ALARM_FIRING = 'I',   // its id               cause     subject; likewise the next three
    SK_RULE_ROW_ALARM_SEEN = 'J',
    SK_RULE_ROW_ALARM_RESOLVED = 'M',
    SK_RULE_ROW_ALARM_SHELVED = 'N',
    SK_RULE_ROW_CHANGED = 'P',        //             subject  it is dropped; its time. The next step looks at it
    SK_RULE_ROW_ALARM_TIMER = 'V',    // due, cause  subject
    SK_RULE_ROW_CONDITION = 'X',      //             name     value     the text of ALARM SET, or of a finding
    SK_RULE_ROW_UNKNOWN = 'Y',        //             subject  since     why; see findings.h for this and the next
    SK_RULE_ROW_UNSEEN = 'Z',         //             subject  since
    SK_RULE_ROW_STALE = 'G',          //             subject            from level 6 on; see stale.h
    SK_RULE_ROW_JUDGED = 'E',         //                                likewise: the leader has judged this definition
    SK_RULE_ROW_REPLAYED = 'd',       //             input              likewise: its place (late_runs.h)
    SK_RULE_ROW_BEGUN_LATE = 'r',     //             subject            likewise: see findings.h and step/past.h
    SK_RULE_ROW_INPUT = 'i',          //             series             likewise: see step/barred.h
    SK_RULE_ROW_SENSOR = 'w',         //             input              likewise: see node/departures.h
    SK_RULE_ROW_OUTDATED = 'o',       //             subject            likewise: see outdated.h
    SK_RULE_ROW_RESTING = '=',        //             subject  since     likewise: see findings.h
    SK_RULE_ROW_REMARK = '!',         //             sentence           likewise: see remarks.h
    SK_RULE_ROW_LEFT = '<',           //             device             likewise: its former labels; see left.h
    SK_RULE_ROW_QUIET = 'Q',          //             pattern  its end   sk_silence
    SK_RULE_ROW_SILENCE = 'q',        // kind        likewise; from level 6 on, and without an id if it is for all rules
    // With the id of a receiver:
    SK_RULE_ROW_RECIPIENT = 'x',      //             its name its number sk_recipient
    SK_RULE_ROW_NEWS = 'y',           // alarm                flags     sk_news
    SK_RULE_ROW_TURN = 'z',           // recipient   rule     when it was last named; of its last critical beginning
};
// clang-format on

typedef struct sk_rule_row {
    enum sk_rule_row_kind kind;
    uint64_t id;
    sk_slice name;
    size_t count;
    uint64_t numbers[2];
} sk_rule_row;

#define SK_RULE_ROW(kind_, ...) (&(sk_rule_row){.kind = SK_RULE_ROW_##kind_, __VA_ARGS__})

// With `edit`, changes go there instead of directly into the table.
typedef struct sk_rule_editor sk_rule_editor;
struct sk_rule_editor {
    sk_keyspace *keyspace;
    void (*edit)(sk_rule_editor *editor, sk_metadata_edit edit);
};

static inline const sk_tree *sk_rule_table(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_RULES];
}

// Results are borrowed until the table changes. A name may be borrowed from the table; `bytes` may not.
bool sk_rule_row_get(const sk_keyspace *keyspace, const sk_rule_row *row, sk_value *out); // zeroed if there is none
bool sk_rule_row_get_in(const sk_tree *table, const sk_rule_row *row, sk_value *out);     // in a snapshot of the table
bool sk_rule_row_exists(const sk_keyspace *keyspace, const sk_rule_row *row);
uint64_t sk_rule_row_number(const sk_keyspace *keyspace, const sk_rule_row *row);
// Among the rows whose keys begin as that of `group`. `rest` is what follows in the key.
bool sk_rule_row_at(const sk_keyspace *keyspace, const sk_rule_row *group, uint64_t index, sk_slice *rest,
                    sk_value *value);
// The first of the group whose `rest` is greater than `after`.
bool sk_rule_row_after(const sk_keyspace *keyspace, const sk_rule_row *group, sk_slice after, sk_slice *rest,
                       sk_value *value);
uint64_t sk_rule_row_count(const sk_keyspace *keyspace, const sk_rule_row *group); // which has no numbers or name
uint64_t sk_rule_take_number(sk_slice *rest);
void sk_rule_row_put(sk_rule_editor *editor, const sk_rule_row *row, sk_slice bytes, uint64_t number);
// As get and put, for a caller that guesses the row's place (data/tree_near.h). The guess is put right, and may be NULL.
bool sk_rule_row_get_again(const sk_keyspace *keyspace, const sk_rule_row *row, sk_tree_guess *guess, sk_value *out);
void sk_rule_row_put_again(sk_rule_editor *editor, const sk_rule_row *row, sk_tree_guess *guess, sk_slice bytes);
void sk_rule_row_remove(sk_rule_editor *editor, const sk_rule_row *row);
void sk_rule_row_discard(sk_rule_editor *editor, const sk_rule_row *row); // makes no edit if there is none
uint64_t sk_rule_next_serial(sk_rule_editor *editor, uint64_t least);

// The numbers are stored.
enum sk_rule_count { SK_RULE_INPUTS, SK_RULE_EVENTS, SK_RULE_FAILED, SK_RULE_LATE, SK_RULE_LOST, SK_RULE_COUNTS };

uint64_t sk_rule_count(const sk_keyspace *keyspace, sk_slice rule, enum sk_rule_count which);
void sk_rule_count_add(sk_rule_editor *editor, sk_slice rule, enum sk_rule_count which, uint64_t more);

#endif
