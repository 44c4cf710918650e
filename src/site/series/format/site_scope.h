// Whether a selector or a pattern reaches other sites' copies (origin.h).
//
// Sites give their devices equal names. So whatever changes, removes, silences, switches, calls or grants goes by this
// site's own series, unless it names the site. Queries and uplinks see all series. This decides outcomes.
#ifndef SK_SITE_SERIES_FORMAT_SITE_SCOPE_H
#define SK_SITE_SERIES_FORMAT_SITE_SCOPE_H

#include "promql/syntax.h"
#include "site/series/format/labels.h"

// A query that names this label sees it on copies alone, with their site's name. Any series may have the label `site`.
#define SK_ORIGIN_NAME  "__site__"
#define SK_ORIGIN_LABEL sk_slice_text(SK_ORIGIN_NAME)

bool sk_selector_names_site(const sk_expr *selector);
bool sk_filter_names_site(const sk_filter *filter);
// A glob names the site if it is `*`, begins with `*/`, or has `site=` in it.
bool sk_pattern_names_site(sk_slice pattern);
// A copy's key begins with its site's prefix. So a glob for keys also names the site by a plain beginning.
bool sk_key_pattern_names_site(sk_slice pattern);

// Whether the name of a query's input or result has SK_ORIGIN_LABEL.
bool sk_name_has_origin(sk_slice name);

#endif
