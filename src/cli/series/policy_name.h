// What the first word of `skein series downsample` stands for.
#ifndef SK_CLI_SERIES_POLICY_NAME_H
#define SK_CLI_SERIES_POLICY_NAME_H

#include "kit/request.h"
#include "kit/series_session.h"

// Appends a pattern, or for a selector the three words PATTERN MATCH SELECTOR. A selector stays the key that it spells if a
// series or a policy has that key, or if the node would not take it.
void sk_policy_name_spell(sk_series_session *session, sk_word_list *out);

#endif
