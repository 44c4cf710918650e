// CLIENT TRACKING and its relatives (notify/tracking.h), with Redis's errors.
#include "server/command/family.h"

#include "redis/arguments.h"
#include "resp/number.h"

typedef struct tracking_request {
    sk_tracking_mode mode;
    sk_slice prefixes[SK_TRACKING_PREFIXES_MAX];
    size_t prefix_count;
} tracking_request;

// These return NULL, or the error.

static const char *read_redirect(const sk_node_call *call, sk_slice text, sk_tracking_mode *mode)
{
    int64_t id;
    if (mode->redirect) return "ERR A client can only redirect to a single other client";
    if (!sk_number_parse(text, &id)) return SK_ERR_NOT_INTEGER;
    mode->redirect = (uint64_t)id;
    return sk_clients_find(&call->node->clients, mode->redirect)
               ? NULL
               : "ERR The client ID you want redirect to does not exist";
}

static const char *read_options(const sk_node_call *call, tracking_request *out)
{
    const char *error = NULL;
    for (size_t i = 3; i < call->argc && !error; i++) {
        sk_slice word = call->argv[i];
        bool paired = i + 1 < call->argc;
        if (sk_slice_equal_nocase(word, "bcast")) out->mode.broadcast = true;
        else if (sk_slice_equal_nocase(word, "optin")) out->mode.opt_in = true;
        else if (sk_slice_equal_nocase(word, "optout")) out->mode.opt_out = true;
        else if (sk_slice_equal_nocase(word, "noloop")) out->mode.no_loop = true;
        else if (paired && sk_slice_equal_nocase(word, "redirect"))
            error = read_redirect(call, call->argv[++i], &out->mode);
        else if (!paired || !sk_slice_equal_nocase(word, "prefix")) error = SK_ERR_SYNTAX;
        else if (out->prefix_count == SK_TRACKING_PREFIXES_MAX) error = "ERR a client tracks at most 256 prefixes";
        else out->prefixes[out->prefix_count++] = call->argv[++i];
    }
    return error;
}

static const char *check_mode(const tracking_request *asked, const sk_tracker *now)
{
    const sk_tracking_mode *mode = &asked->mode;
    if (asked->prefix_count && !mode->broadcast) return "ERR PREFIX option requires BCAST mode to be enabled";
    if (now && now->mode.broadcast != mode->broadcast)
        return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
               "re-enabling it with a different mode.";
    if (mode->broadcast && (mode->opt_in || mode->opt_out)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if (mode->opt_in && mode->opt_out) return "ERR You can't use both OPTIN and OPTOUT";
    if (now && ((mode->opt_in && now->mode.opt_out) || (mode->opt_out && now->mode.opt_in)))
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
               "re-enabling it with a different mode.";
    if (now && now->prefix_count + asked->prefix_count > SK_TRACKING_PREFIXES_MAX)
        return "ERR a client tracks at most 256 prefixes";
    return NULL;
}

static bool overlap(sk_node_call *call, sk_slice prefix, sk_slice other, const char *which)
{
    if (!sk_text_begins(other, prefix) && !sk_text_begins(prefix, other)) return false;
    sk_reply_errorf(&call->reply,
                    "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single client must not overlap.",
                    SK_CALL_TEXT(prefix), which, SK_CALL_TEXT(other));
    return true;
}

static bool any_overlap(sk_node_call *call, const tracking_request *asked, const sk_tracker *now)
{
    for (size_t i = 0; i < asked->prefix_count; i++) {
        sk_reader old = sk_reader_make(now ? sk_buffer_slice(&now->prefixes) : sk_slice_text(""));
        while (sk_reader_left(&old)) {
            if (overlap(call, asked->prefixes[i], sk_read_sized(&old), "an existing")) return true;
        }
        for (size_t k = i + 1; k < asked->prefix_count; k++) {
            if (overlap(call, asked->prefixes[i], asked->prefixes[k], "another provided")) return true;
        }
    }
    return false;
}

void sk_node_run_client_tracking(sk_node_call *call)
{
    tracking_request asked = {0};
    sk_tracker *tracker = sk_tracker_of(call->client);
    bool on = sk_slice_equal_nocase(call->argv[2], "on");
    const char *error = read_options(call, &asked);
    if (!error && !on && !sk_slice_equal_nocase(call->argv[2], "off")) error = SK_ERR_SYNTAX;
    if (!error && on) error = check_mode(&asked, tracker);
    if (error) sk_reply_error(&call->reply, error);
    if (error || (on && any_overlap(call, &asked, tracker))) return;
    sk_reply_simple(&call->reply, "OK");
    if (!on) {
        sk_client_set_gate(call->client, SK_GATE_TRACKING, NULL);
        return;
    }
    tracker = sk_tracker_begin(&call->node->notifier.trackers, call->client, asked.mode);
    for (size_t i = 0; i < asked.prefix_count; i++) sk_tracker_add_prefix(tracker, asked.prefixes[i]);
    if (asked.mode.broadcast && !tracker->prefix_count) sk_tracker_add_prefix(tracker, sk_slice_text(""));
}

void sk_node_run_client_caching(sk_node_call *call)
{
    sk_tracker *tracker = sk_tracker_of(call->client);
    bool yes = sk_slice_equal_nocase(call->argv[2], "yes");
    if (!tracker) {
        sk_reply_error(&call->reply, "ERR CLIENT CACHING can be called only when the client is in tracking mode with "
                                     "OPTIN or OPTOUT mode enabled");
    } else if (!yes && !sk_slice_equal_nocase(call->argv[2], "no")) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (yes ? !tracker->mode.opt_in : !tracker->mode.opt_out) {
        sk_reply_errorf(&call->reply, "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode.",
                        yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT");
    } else {
        tracker->caching_slot = call->slot + 1;
        sk_reply_simple(&call->reply, "OK");
    }
}

int64_t sk_client_redirect(const sk_client *client)
{
    const sk_tracker *tracker = sk_tracker_of(client);
    return tracker ? (int64_t)tracker->mode.redirect : -1;
}

void sk_node_run_client_getredir(sk_node_call *call)
{
    sk_reply_integer(&call->reply, sk_client_redirect(call->client));
}

static size_t reply_flag(sk_reply *reply, bool is_set, const char *name)
{
    if (is_set) sk_reply_text(reply, name);
    return is_set;
}

void sk_node_run_client_trackinginfo(sk_node_call *call)
{
    static const sk_tracker off;
    sk_reply *reply = &call->reply;
    const sk_tracker *tracker = sk_tracker_of(call->client) ? sk_tracker_of(call->client) : &off;
    bool caching = tracker->caching_slot == call->slot;
    sk_reply_map(reply, 3);
    sk_reply_text(reply, "flags");
    size_t begin = reply->out->size, count = reply_flag(reply, true, tracker == &off ? "off" : "on");
    count += reply_flag(reply, tracker->mode.broadcast, "bcast");
    count += reply_flag(reply, tracker->mode.opt_in, "optin");
    count += reply_flag(reply, tracker->mode.opt_in && caching, "caching-yes");
    count += reply_flag(reply, tracker->mode.opt_out, "optout");
    count += reply_flag(reply, tracker->mode.opt_out && caching, "caching-no");
    count += reply_flag(reply, tracker->mode.no_loop, "noloop");
    count += reply_flag(reply, tracker->redirect_broken, "broken_redirect");
    sk_reply_insert_head(reply, begin, sk_reply_set, count);
    sk_reply_text(reply, "redirect");
    sk_reply_integer(reply, sk_client_redirect(call->client));
    sk_reply_text(reply, "prefixes");
    sk_reply_array(reply, tracker->prefix_count);
    sk_reader prefixes = sk_reader_make(sk_buffer_slice(&tracker->prefixes));
    for (size_t i = 0; i < tracker->prefix_count; i++) sk_reply_bulk(reply, sk_read_sized(&prefixes));
}
