#include "tlog/policy.h"

#include "base/text.h"

static bool is(sk_slice word, const char *text)
{
    return sk_slice_equal(word, sk_slice_text(text));
}

// ---- Reading. Each function has the rest of its line ----

static sk_tlog_party *find_party(sk_tlog_policy *policy, sk_slice name)
{
    for (size_t i = 0; i < policy->party_count; i++) {
        if (sk_slice_equal(policy->parties[i].name, name)) return &policy->parties[i];
    }
    return NULL;
}

static const char *read_key(sk_tlog_policy *policy, sk_slice line, enum sk_tlog_role role)
{
    sk_slice word, url = {0};
    if (policy->key_count == SK_TLOG_KEYS_MAX) return "more than 64 logs and witnesses";
    if (!sk_text_next_field(&line, &word)) return "the key is missing";
    sk_tlog_key *key = &policy->keys[policy->key_count];
    const char *problem = sk_tlog_key_read(word, role, key);
    if (problem) return problem;
    if (sk_text_next_field(&line, &url) && line.size) return "only a URL may follow the key";
    for (const sk_tlog_key *other = policy->keys; other < key; other++) {
        if (other->role == role && !memcmp(&other->public_key, &key->public_key, SK_PUBLIC_KEY_SIZE))
            return "an earlier line has the same public key";
    }
    if (role == SK_TLOG_LOG && !policy->url.size) policy->url = url;
    policy->key_count++;
    return NULL;
}

static const char *read_members(sk_tlog_policy *policy, sk_slice line, sk_tlog_party *group)
{
    sk_slice threshold = {0};
    uint64_t count = 0;
    (void)sk_text_next_field(&line, &threshold);
    for (sk_slice name; sk_text_next_field(&line, &name); count++) {
        sk_tlog_party *member = find_party(policy, name);
        if (!member) return "a member is not defined on an earlier line";
        if (member->group) return "a member is in a group already";
        member->group = policy->party_count;
    }
    if (is(threshold, "all")) group->threshold = count;
    else if (is(threshold, "any")) group->threshold = 1;
    else if (!sk_tlog_read_number(threshold, &group->threshold)) group->threshold = 0;
    return group->threshold && group->threshold <= count ? NULL
                                                         : "a group needs all, any, or 1 to its count of members";
}

static const char *read_party(sk_tlog_policy *policy, sk_slice line, bool is_group)
{
    if (policy->party_count == SK_TLOG_NAMES_MAX) return "more than 128 witnesses and groups";
    sk_tlog_party *party = &policy->parties[policy->party_count];
    if (!sk_text_next_field(&line, &party->name)) return "the name is missing";
    if (is(party->name, "none") || find_party(policy, party->name)) return "the name is taken";
    const char *problem = is_group ? read_members(policy, line, party) : read_key(policy, line, SK_TLOG_COSIGNER);
    if (problem) return problem;
    if (!is_group) party->key = &policy->keys[policy->key_count - 1];
    policy->party_count++;
    return NULL;
}

static const char *read_line(sk_tlog_policy *policy, sk_slice line, bool *has_quorum)
{
    sk_slice word;
    for (size_t i = 0; i < line.size; i++) {
        if ((line.data[i] < ' ' && line.data[i] != '\t') || line.data[i] == 0x7f) return "it has a control character";
    }
    if (!sk_text_next_field(&line, &word) || word.data[0] == '#') return NULL;
    if (is(word, "log")) return read_key(policy, line, SK_TLOG_LOG);
    if (is(word, "witness") || is(word, "group")) return read_party(policy, line, is(word, "group"));
    if (!is(word, "quorum")) return "a line begins with log, witness, group or quorum";
    if (*has_quorum) return "a second quorum";
    *has_quorum = true;
    policy->quorum = find_party(policy, line);
    return policy->quorum || is(line, "none") ? NULL : "the quorum is none, or a name from an earlier line";
}

const char *sk_tlog_policy_read(sk_slice text, sk_tlog_policy *out, size_t *line)
{
    bool has_quorum = false;
    *out = (sk_tlog_policy){0};
    *line = 0;
    for (sk_slice one; sk_text_next_line(&text, &one, line);) {
        const char *problem = read_line(out, one, &has_quorum);
        if (problem) return problem;
    }
    return has_quorum ? NULL : "the policy ends without a quorum";
}

// ---- Judging ----

static bool is_log_of(const sk_tlog_key *key, const sk_checkpoint *checkpoint)
{
    return key->role == SK_TLOG_LOG && sk_slice_equal(key->name, checkpoint->origin);
}

static bool reaches_quorum(const sk_tlog_policy *policy, const bool *has_signed, sk_buffer *why)
{
    uint64_t votes[SK_TLOG_NAMES_MAX] = {0};
    if (!policy->quorum) return true;
    for (size_t i = 0; i < policy->party_count; i++) {
        const sk_tlog_party *party = &policy->parties[i];
        bool agrees = party->key ? has_signed[party->key - policy->keys] : votes[i] >= party->threshold;
        if (agrees && party == policy->quorum) return true;
        if (party->group) votes[party->group] += agrees;
    }
    sk_buffer_append_text(why, "the checkpoint lacks the policy's quorum; it has no cosignature of");
    for (const sk_tlog_party *party = policy->parties; party < policy->parties + policy->party_count; party++) {
        if (!party->key || has_signed[party->key - policy->keys]) continue;
        sk_buffer_append_byte(why, ' ');
        sk_buffer_append_slice(why, party->name);
    }
    return false;
}

bool sk_tlog_policy_accepts(const sk_tlog_policy *policy, const sk_checkpoint *checkpoint,
                            const sk_signature_scheme *scheme, sk_buffer *why)
{
    bool has_signed[SK_TLOG_KEYS_MAX] = {0}, known = false, logged = false;
    for (size_t i = 0; i < policy->key_count; i++) known |= is_log_of(&policy->keys[i], checkpoint);
    if (!known) {
        sk_buffer_append_text(why, "the checkpoint is of a log that the policy does not name: ");
        sk_text_append_quoted(why, checkpoint->origin);
        return false;
    }
    for (size_t i = 0; i < policy->key_count; i++) {
        const sk_tlog_key *key = &policy->keys[i];
        enum sk_tlog_signed found = sk_checkpoint_signed_by(checkpoint, key, scheme, NULL);
        if (found == SK_TLOG_FORGED) {
            sk_buffer_append_text(why, "the checkpoint's text does not fit the signature of ");
            sk_tlog_key_write(why, key);
            return false;
        }
        has_signed[i] = found == SK_TLOG_SIGNED;
        logged |= has_signed[i] && is_log_of(key, checkpoint);
    }
    if (!logged) sk_buffer_append_text(why, "none of the policy's logs has signed the checkpoint");
    return logged && reaches_quorum(policy, has_signed, why);
}
