#include "cli/mosquitto/site.h"

#include "base/words.h"
#include "mqtt/topic.h"

enum { SHOWN_MAX = 120 };

void sk_remark(sk_remarks *remarks, enum sk_remark_kind kind, sk_place place, sk_slice what, const char *why)
{
    static const char *const verdicts[] = {"not needed", "note", "not taken", "error"};
    sk_buffer *out = &remarks->text;
    if (remarks->fatal) return;
    remarks->fatal = kind == SK_REMARK_FATAL;
    remarks->losses += kind >= SK_REMARK_NOT_TAKEN;
    sk_buffer_append_text(out, place.file);
    if (place.line > 0) sk_buffer_printf(out, ":%zu", place.line);
    sk_buffer_printf(out, ": %s: ", verdicts[kind]);
    if (what.size > SHOWN_MAX) what.size = SHOWN_MAX;
    if (sk_mqtt_string_valid(what)) sk_buffer_append_slice(out, what);
    else sk_text_append_quoted(out, what);
    sk_buffer_printf(out, "%s%s\n", what.size > 0 ? ": " : "", why);
}
