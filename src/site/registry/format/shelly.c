#include "site/registry/format/shelly.h"

#include "base/json_read.h"
#include "base/text.h"
#include "site/registry/format/template.h"

#define RPC_SUFFIX    "/events/rpc"
#define ANSWER_SUFFIX "/status"

enum { DYNAMIC_ID_MIN = 200 };

static bool ends_with(sk_slice text, const char *suffix)
{
    return text.size > strlen(suffix) &&
           sk_slice_equal(sk_text_after(text, text.size - strlen(suffix)), sk_slice_text(suffix));
}

static sk_slice member(sk_slice object, const char *name)
{
    return sk_json_member(object, sk_slice_text(name));
}

bool sk_shelly_is_rpc_topic(sk_slice topic)
{
    return ends_with(topic, RPC_SUFFIX);
}

// A script may publish on the answer's topic too. Only the firmware's own answer has `sys`.
bool sk_shelly_full_status(sk_slice topic, sk_slice json, sk_buffer *rpc_topic, sk_buffer *notification)
{
    sk_slice status = {0};
    if (sk_shelly_is_rpc_topic(topic) &&
        sk_slice_equal(member(json, "method"), sk_slice_text("\"NotifyFullStatus\""))) {
        status = member(json, "params");
        topic.size -= strlen(RPC_SUFFIX);
    } else if (ends_with(topic, ANSWER_SUFFIX) && sk_json_type_of(member(json, "sys")) == SK_JSON_OBJECT) {
        status = json;
        topic.size -= strlen(ANSWER_SUFFIX);
    }
    if (sk_json_type_of(status) != SK_JSON_OBJECT) return false;
    sk_buffer_append_slice(rpc_topic, topic);
    sk_buffer_append_text(rpc_topic, RPC_SUFFIX);
    sk_buffer_append_text(notification, "{\"method\":\"NotifyFullStatus\",\"params\":");
    sk_buffer_append_slice(notification, status);
    sk_buffer_append_byte(notification, '}');
    return true;
}

// Takes the digits off the front. -1: there are none.
static int take_id(sk_slice *text)
{
    int id = -1;
    for (; text->size && text->data[0] >= '0' && text->data[0] <= '9'; *text = sk_text_after(*text, 1)) {
        if (id < DYNAMIC_ID_MIN) id = (id < 0 ? 0 : 10 * id) + (text->data[0] - '0');
    }
    return id;
}

bool sk_shelly_names_only_fixed(sk_slice template)
{
    bool names = false;
    for (size_t i = 0; i < template.size; i++) {
        if (template.data[i] != ':') continue;
        sk_slice rest = sk_text_after(template, i + 1);
        int id = take_id(&rest);
        if (id < 0 || !sk_text_take_one_of(&rest, "'\"")) continue;
        if (id >= DYNAMIC_ID_MIN) return false;
        names = true;
    }
    return names;
}

bool sk_shelly_lacks(sk_slice status, sk_slice path)
{
    sk_slice component, name;
    if (!sk_text_next(&path, ' ', &component)) return false;
    sk_slice rest = component;
    int id = sk_text_next(&rest, ':', &name) ? take_id(&rest) : -1;
    if (id < 0 || id >= DYNAMIC_ID_MIN || rest.size) return false;
    sk_slice value = sk_json_member(status, component);
    while (sk_json_type_of(value) == SK_JSON_OBJECT && sk_text_next(&path, ' ', &name))
        value = sk_json_member(value, name);
    return sk_json_type_of(value) == SK_JSON_NONE;
}

bool sk_shelly_is_blu(sk_slice component)
{
    sk_slice type;
    return sk_text_next(&component, ':', &type) && sk_text_is_among(type, "bthomesensor bthomedevice blutrv");
}

// Small numbers are no dates. They could come again after each restart, and a change would look like a repetition.
uint64_t sk_shelly_stamp(sk_slice component_status)
{
    double seconds;
    bool is_date =
        sk_template_number(member(component_status, "last_updated_ts"), &seconds) && seconds > 1e9 && seconds < 1e10;
    return is_date ? (uint64_t)(seconds * 1000) : 0;
}
