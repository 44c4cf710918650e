#include "site/broker/state/heirs.h"

#include "base/numbers.h"
#include "site/series/state/index.h"

enum { COUNTING_COST = 64 }; // decides outcomes

typedef struct heir_search {
    sk_source_search search; // first, so that a visit finds the rest
    const sk_heirs_question *question;
    sk_series_store store;
    sk_mqtt_routes routes; // of the source that is being visited
    bool is_declared;      // likewise
    sk_buffer found, scratch, key;
    enum sk_heirs result;
} heir_search;

static void note(heir_search *in, enum sk_heirs result)
{
    if (result > in->result) in->result = result;
}

static bool get_present(const heir_search *in, size_t route, sk_readings_link *link)
{
    return sk_source_link_get(in->search.keyspace, in->routes.list[route].number, &(sk_slice){0}, link) &&
           !(in->is_declared && link->is_own);
}

static bool is_still_stored(heir_search *in, const sk_reading_source *source)
{
    sk_readings_link link;
    for (size_t i = 0; i < in->routes.count; i++) {
        if (get_present(in, i, &link) && sk_source_feeds(&in->search, &link, source)) return true;
    }
    return false;
}

static bool has_sample(heir_search *in, const sk_series *series, uint64_t from, uint64_t to)
{
    if (!series->filled || series->newest.time < from || from > to) return false;
    in->search.work += COUNTING_COST;
    return sk_series_count(series, from, to) > 0;
}

static void try_heir(heir_search *in, const sk_readings_link *link, const sk_reading_source *source)
{
    const sk_heirs_question *question = in->question;
    sk_series heir;
    if (is_still_stored(in, source) || !sk_readings_key_of(link, source, &in->key)) return;
    if (!sk_series_get(&in->store, sk_buffer_slice(&in->key), &heir)) note(in, SK_HEIRS_POSSIBLE);
    else if (!has_sample(in, &heir, question->alone_ms, sk_minus(question->edited_ms, 1)))
        note(in, has_sample(in, &heir, question->alone_ms, question->settled_ms) ? SK_HEIRS_FED : SK_HEIRS_EXIST);
}

static bool has_tag(const sk_readings_link *link, sk_slice label)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_TAG && sk_slice_equal(one.first, label)) return true;
    }
    return false;
}

static bool has_new_tag(const sk_readings_link *link, const sk_readings_link *former)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_TAG && !has_tag(former, one.first)) return true;
    }
    return false;
}

// Only the series that exist can tell which values a new TAG finds.
static void try_tagged_heirs(heir_search *in, const sk_readings_link *link, sk_reading_source source)
{
    sk_filter filter = {0};
    for (sk_slice labels = source.tags, name, value;
         filter.count < SK_MATCHERS_MAX && sk_labels_next(&labels, &name, &value);)
        filter.matchers[filter.count++] = (sk_matcher){.name = name, .values = value};
    note(in, SK_HEIRS_POSSIBLE);
    sk_series_search others;
    sk_series_search_begin(&others, &in->store, &filter, NULL);
    while (in->result != SK_HEIRS_FED && sk_series_search_next(&others)) {
        if (!others.matches) continue;
        source.tags = others.series.labels;
        if (sk_source_feeds(&in->search, in->question->former, &source)) try_heir(in, link, &source);
    }
    in->search.work += others.work;
}

static void visit(sk_source_search *search, const sk_reading_source *source, size_t field)
{
    (void)field;
    heir_search *in = (heir_search *)search;
    const sk_readings_link *former = in->question->former;
    in->routes = sk_mqtt_routes_of(search->keyspace, source->topic, &in->found, &in->scratch);
    in->is_declared = sk_source_is_declared(search->keyspace, in->routes);
    search->work += 2 + in->routes.count;
    sk_readings_link link;
    for (size_t i = 0; i < in->routes.count; i++) {
        // Otherwise the heir's reading may be a command, which the former link has left out.
        if (!get_present(in, i, &link) || (former->is_own && !link.is_own)) continue;
        try_heir(in, &link, source);
        if (source->depth && has_new_tag(&link, former)) try_tagged_heirs(in, &link, *source);
    }
}

enum sk_heirs sk_heirs_find(const sk_heirs_question *question, uint64_t *work)
{
    heir_search in = {.search = {.keyspace = question->keyspace, .key = question->key, .visit = visit},
                      .question = question,
                      .store = sk_series_store_of(question->keyspace)};
    sk_sources_visit(&in.search, question->former);
    *work += in.search.work;
    sk_buffer_deinit(&in.found);
    sk_buffer_deinit(&in.scratch);
    sk_buffer_deinit(&in.key);
    return in.result;
}
