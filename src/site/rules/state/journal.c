#include "site/rules/state/journal.h"

#include "site/rules/state/index.h"
#include "site/series/state/handle.h"
#include "site/series/state/presence.h"

// A leader takes the journal in each turn, so this is reached mostly by a node that has ceased to lead.
enum { JOURNAL_SIZE_MAX = 1024 * 1024 };

static void append(sk_keyspace *keyspace, sk_series_news news)
{
    sk_buffer_append(&keyspace->journal, &news, sizeof news);
}

static void note_late(sk_keyspace *keyspace, const sk_series_event *event, sk_series_news news)
{
    bool lists_all = event->listed < SK_SERIES_LISTED_MAX;
    news.kind = SK_SAMPLES_LATE;
    if (!lists_all) append(keyspace, news);
    for (size_t i = 0; lists_all && i < event->listed; i++) {
        news.from = news.to = event->list[i].time;
        append(keyspace, news);
    }
}

void sk_rule_journal_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (!keyspace->journal.capacity || event->kind == SK_SERIES_ASKING) return;
    const sk_sample *newest = &event->series->newest;
    if (event->kind == SK_SERIES_REMOVING && event->to < newest->time) return;
    // The loss or return of another site's device concerns all its series, as a change of the registry does.
    if (event->kind == SK_SERIES_APPEARED || event->kind == SK_SERIES_DROPPING ||
        sk_presence_is_copy(event->series->labels)) {
        keyspace->keeps_journal = false;
        return;
    }
    uint64_t hash = event->handle ? event->handle->hash : sk_rule_index_hash(event->key);
    sk_series_news news = {hash, event->from, event->to, newest->value, SK_SAMPLES_CHANGED};
    if (event->kind == SK_SERIES_ADDED && !event->is_history && !event->step_ms) news.kind = SK_SAMPLES_ADDED;
    append(keyspace, news);
    if (event->kind == SK_SERIES_LATE && !event->is_history && !event->step_ms) note_late(keyspace, event, news);
    if (keyspace->journal.size <= JOURNAL_SIZE_MAX) return;
    sk_buffer_deinit(&keyspace->journal);
    keyspace->keeps_journal = false;
}

sk_rule_journal sk_rule_journal_take(sk_keyspace *keyspace)
{
    sk_buffer *all = &keyspace->journal;
    bool has_overflowed = !all->capacity;
    if (has_overflowed) (void)sk_buffer_reserve(all, sizeof(sk_series_news));
    sk_rule_journal journal = {(const void *)all->data, all->size / sizeof(sk_series_news), keyspace->keeps_journal,
                               has_overflowed};
    all->size = 0;
    keyspace->keeps_journal = true;
    return journal;
}
