#include "host/framing.h"

#include "base/words.h"
#include "host/http/upgrade.h"
#include "mqtt/packet.h"

size_t sk_framing_read(sk_framing *framing, sk_slice bytes, const char *origins, const char *hosts)
{
    size_t used = 0;
    if (framing->refused) return bytes.size;
    if (!framing->upgraded) {
        sk_http_message *request = &framing->request;
        enum sk_http_progress progress = sk_http_read(request, bytes, &used);
        if (progress == SK_HTTP_MORE) return used;
        if (progress == SK_HTTP_REFUSED) sk_http_write_refusal(&framing->output, request->status, request->why);
        else framing->upgraded = sk_http_upgrade(request, origins, hosts, &framing->output);
        sk_http_message_deinit(request);
        *request = (sk_http_message){0};
        framing->refused = !framing->upgraded;
        if (framing->refused) return bytes.size;
    }
    return used + sk_websocket_read(&framing->socket, sk_text_after(bytes, used), &framing->input, &framing->output);
}

// The standard allows any cut, but some clients in browsers take each frame for one packet.
void sk_framing_write(sk_framing *framing, sk_buffer *packets)
{
    for (sk_slice rest = sk_buffer_slice(packets); rest.size > 0;) {
        sk_mqtt_frame frame;
        bool whole = sk_mqtt_frame_read(rest, SIZE_MAX, &frame) == SK_MQTT_SUCCESS && frame.whole;
        size_t size = whole ? frame.size : rest.size;
        sk_websocket_put_binary(&framing->output, sk_slice_make(rest.data, size));
        rest = sk_text_after(rest, size);
    }
    sk_buffer_clear(packets);
}

void sk_framing_end(sk_framing *framing)
{
    enum sk_websocket_status status = framing->socket.status;
    if (framing->upgraded)
        sk_websocket_put_close(&framing->output, status == SK_WEBSOCKET_OPEN ? SK_WEBSOCKET_NORMAL : status);
}

void sk_framing_deinit(sk_framing *framing)
{
    sk_http_message_deinit(&framing->request);
    sk_buffer_deinit(&framing->input);
    sk_buffer_deinit(&framing->output);
}
