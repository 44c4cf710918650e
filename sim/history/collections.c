#include "sim/history/collections.h"

#include "base/assert.h"
#include "base/prng.h"

// @x: one of two keys of type x. %n: 1 to 9. %t: 1 to 5000. %m: a member. %l: several members. %p: pairs of them.
// %z: pairs of a score and a member.
static const char *const commands[] = {
    "HSET @h %m %m",
    "HSET @h %p",
    "HDEL @h %l",
    "HINCRBY @h n%n %n",
    "HINCRBYFLOAT @h f%n 0.%n",
    "HPEXPIRE @h %t FIELDS 2 %m %m",
    "HPERSIST @h FIELDS 1 %m",
    "HGETALL @h",
    "COPY @h @h REPLACE",
    "PEXPIRE @h %t",
    "RPUSH @l %l",
    "LPUSH @l %m",
    "LPOP @l %n",
    "LREM @l 0 %m",
    "LINSERT @l BEFORE %m %m",
    "LSET @l %n %m",
    "LTRIM @l %n 150",
    "LMOVE @l @l LEFT RIGHT",
    "LRANGE @l 0 -1",
    "RENAME @l @l",
    "SORT @s ALPHA STORE @l",
    "SADD @s %l",
    "SADD @s %n %t",
    "SREM @s %l",
    "SPOP @s %n",
    "SMOVE @s @s %m",
    "SUNIONSTORE @s @s @s",
    "SDIFFSTORE @s @s @s",
    "SMEMBERS @s",
    "UNLINK @s",
    "ZADD @z %z",
    "ZINCRBY @z 0.%n %m",
    "ZREM @z %l",
    "ZPOPMIN @z %n",
    "ZREMRANGEBYRANK @z %n 9",
    "ZUNIONSTORE @z 2 @z @s",
    "ZRANGE @z 0 -1 WITHSCORES",
    "PEXPIRE @z %t",
    "GEOADD @g %n.%t %n.%t %m",
    "XADD @x * %m %m",
    "XADD @x MAXLEN ~ 20 * %m %m",
    "XTRIM @x MAXLEN 1%n",
    "XGROUP CREATE @x g 0 MKSTREAM",
    "XREADGROUP GROUP g c%n COUNT %n STREAMS @x >",
    "XAUTOCLAIM @x g c%n %t 0 COUNT %n",
    "XGROUP DELCONSUMER @x g c%n",
    "XRANGE @x - +",
    "SETBIT @b %t 1",
    "BITFIELD @b INCRBY u8 %t %n",
    "PFADD @p %l",
    "PFMERGE @p @p",
    "PFCOUNT @p",
};

// A few members are long and a few lists of them are, so that collections leave their packed form.
static void write_placeholder(char letter, sk_prng *prng, sk_buffer *out)
{
    if (letter == 'n' || letter == 't') {
        sk_buffer_printf(out, "%d", (int)sk_prng_between(prng, 1, letter == 'n' ? 9 : 5000));
        return;
    }
    if (letter == 'm') {
        int member = (int)sk_prng_below(prng, sk_prng_chance(prng, 1, 2) ? 8 : 200);
        sk_buffer_printf(out, "m%0*d", member == 99 ? 300 : 1, member);
        return;
    }
    SK_ASSERT(letter == 'l' || letter == 'p' || letter == 'z');
    for (uint64_t left = sk_prng_between(prng, 1, sk_prng_chance(prng, 1, 10) ? 150 : 4); left; left--) {
        if (letter != 'l') write_placeholder(letter == 'z' ? 'n' : 'm', prng, out);
        sk_buffer_append_byte(out, ' ');
        write_placeholder('m', prng, out);
        sk_buffer_append_byte(out, ' ');
    }
}

void sim_collections_write(const sim_operation *op, const char *key, sk_buffer *out)
{
    sk_prng prng;
    sk_prng_init(&prng, op->expect);
    for (const char *at = commands[sk_prng_below(&prng, sizeof commands / sizeof *commands)]; *at; at++) {
        if (*at == '@') sk_buffer_printf(out, "%s.%c%d", key, *++at, (int)sk_prng_below(&prng, 2));
        else if (*at == '%') write_placeholder(*++at, &prng, out);
        else sk_buffer_append_byte(out, (uint8_t)*at);
    }
    sk_buffer_append_text(out, "\r\n");
}

bool sim_collections_expects(const sim_answer *answer)
{
    static const char *const errors[] = {"ERR no such key", "ERR index out of range", "ERR source and destination",
                                         "ERR The XGROUP subcommand requires the key", "NOGROUP"};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        size_t size = strlen(errors[i]);
        if (answer->text.size >= size && !memcmp(answer->text.data, errors[i], size)) return true;
    }
    return answer->kind != SIM_ANSWER_ODD;
}
