// A new command, to be appended to the string family. ZZBITS key: the length of a string in bits.
void sk_run_zzbits(sk_command_call *call)
{
    sk_value value;
    if (sk_call_string(call, call->argv[1], &value) == SK_WRONG) return;
    sk_reply_integer(&call->reply, 8 * (int64_t)value.bytes.size);
}
