// A service or a task as a line of the site's file.
#ifndef SK_CLI_SITE_SERVICES_H
#define SK_CLI_SITE_SERVICES_H

#include "kit/request.h"

// Appends what follows `service add`, from an item of SERVICE LIST. A task in parts is spelled from its first part.
void sk_service_spell(sk_word_list *out, const sk_resp_value *service);
// Gives lines that mean the same the same flags. Otherwise each `apply` would restart a service, or run a task again.
void sk_service_normalize(sk_arguments *arguments, const char *name, sk_arena *arena);

#endif
