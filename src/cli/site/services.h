// A service or a task as a line of the site's file.
#ifndef SK_CLI_SITE_SERVICES_H
#define SK_CLI_SITE_SERVICES_H

#include "kit/request.h"

// Appends what follows `service add`, from an item of SERVICE LIST. A task in parts is spelled from its first part.
void sk_service_spell(sk_word_list *out, const sk_resp_value *service);
// Such a flag is left out of a line, or each `apply` would find a difference, and restart the service.
bool sk_service_flag_is_default(const char *flag, sk_slice value);

#endif
