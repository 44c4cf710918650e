#include "sim/study/quantum.h"

#include <math.h>
#include "base/assert.h"

// The singlet's outcomes, each as often as it comes in twelve. The sender has bits 0 and 1, the receivers bits 2 and 3.
static const uint8_t singlet[12] = {0x3, 0x3, 0x3, 0x3, 0xc, 0xc, 0xc, 0xc, 0x5, 0x6, 0x9, 0xa};

sim_circuit sim_quantum_circuit(enum sim_quantum_task task, unsigned nodes)
{
    if (task == SIM_TASK_BROADCAST) return sim_circuit_singlet();
    return task == SIM_TASK_COIN ? sim_circuit_ghz(nodes) : sim_circuit_w(nodes);
}

// ---- Sources ----

void sim_source_init(sim_source *source, enum sim_quantum_task task, unsigned nodes, bool classical, double flip,
                     uint64_t seed)
{
    sim_circuit circuit = sim_quantum_circuit(task, nodes);
    *source = (sim_source){.task = task, .classical = classical, .qubits = circuit.qubits, .flip = flip};
    sk_prng_init(&source->prng, seed * 2 + classical);
    sim_circuit_run(&circuit, source->below);
    double sum = 0;
    for (unsigned i = 0; i < 1u << circuit.qubits; i++) source->below[i] = sum += source->below[i] * source->below[i];
    SK_ASSERT(fabs(sum - 1) < 1e-12);
}

static double uniform(sim_source *source)
{
    return (double)(sk_prng_next(&source->prng) >> 11) * 0x1p-53;
}

static unsigned deal(sim_source *source)
{
    if (source->task == SIM_TASK_BROADCAST) return singlet[sk_prng_below(&source->prng, sizeof singlet)];
    if (source->task == SIM_TASK_COIN) return sk_prng_below(&source->prng, 2) ? (1u << source->qubits) - 1 : 0;
    return 1u << sk_prng_below(&source->prng, source->qubits);
}

static unsigned collapse(sim_source *source)
{
    double drawn = uniform(source);
    unsigned outcome = 0;
    for (unsigned bit = 1u << source->qubits; bit >>= 1;)
        outcome |= source->below[outcome + bit - 1] <= drawn ? bit : 0;
    return outcome;
}

unsigned sim_source_measure(sim_source *source)
{
    unsigned outcome = source->classical ? deal(source) : collapse(source);
    for (unsigned i = 0; source->flip > 0 && i < source->qubits; i++)
        outcome ^= (unsigned)(uniform(source) < source->flip) << i;
    return outcome;
}

// ---- Weak broadcast: the rules ----

enum { ABORT = 2 };
enum { SENDER = 0x3, FIRST = 0x4, SECOND = 0x8 }; // whose bits they are

typedef struct broadcast {
    unsigned states;
    unsigned enough;   // T: the indexes that a claim needs
    unsigned too_many; // Q: the contradictions at which a forwarded claim is not believed
    uint8_t measured[SIM_STATES_MAX];
} broadcast;

// A claim: a bit, and the indexes that back it.
typedef struct backed_bit {
    unsigned bit, count;
    uint16_t indexes[SIM_STATES_MAX];
} backed_bit;

static unsigned enough_of(unsigned states)
{
    return (272 * states + 999) / 1000;
}

static unsigned too_many_of(unsigned enough)
{
    return enough - (94 * enough + 99) / 100 + 1;
}

static unsigned contradictions(const broadcast *run, const backed_bit *said, unsigned receiver)
{
    unsigned count = 0;
    for (unsigned i = 0; i < said->count; i++) count += !!(run->measured[said->indexes[i]] & receiver) == said->bit;
    return count;
}

static unsigned receive(const broadcast *run, const backed_bit *said, unsigned receiver)
{
    return said->count >= run->enough && !contradictions(run, said, receiver) ? said->bit : ABORT;
}

// The second receiver's last word, after the first has forwarded a claim.
static unsigned settle(const broadcast *run, unsigned own, const backed_bit *forwarded)
{
    if (own == ABORT || forwarded->bit == ABORT || forwarded->count < run->enough) return own;
    return contradictions(run, forwarded, SECOND) < run->too_many ? forwarded->bit : own;
}

// ---- Weak broadcast: the parties. Each looks only at its own bits, and at what it was sent ----

static unsigned pair_of(unsigned bit)
{
    return bit ? SENDER : 0;
}

// Adds indexes at which the sender measured a pair of this bit, or else (ABORT) two different bits, up to a count.
static void back(const broadcast *run, backed_bit *said, unsigned bit, unsigned count)
{
    for (uint16_t i = 0; i < run->states && said->count < count; i++) {
        unsigned pair = run->measured[i] & SENDER;
        if (bit == ABORT ? pair && pair != SENDER : pair == pair_of(bit)) said->indexes[said->count++] = i;
    }
}

static void claim_truly(const broadcast *run, backed_bit *said, unsigned bit)
{
    said->bit = bit;
    said->count = 0;
    back(run, said, bit, run->states);
}

static bool honest_fail(const broadcast *run, unsigned bit)
{
    backed_bit said;
    claim_truly(run, &said, bit);
    unsigned second = receive(run, &said, SECOND);
    said.bit = receive(run, &said, FIRST);
    return said.bit != bit || settle(run, second, &said) != bit;
}

// It sends different bits. The first receiver gets Q doubtful indexes: if it accepts them all, the second will not.
static bool sender_wins(const broadcast *run, unsigned bit)
{
    backed_bit to_first = {.bit = bit}, to_second;
    claim_truly(run, &to_second, !bit);
    back(run, &to_first, bit, run->enough - run->too_many);
    if (to_second.count < run->enough || to_first.count < run->enough - run->too_many) return true;
    back(run, &to_first, ABORT, run->enough);
    if (to_first.count < run->enough) return true;
    to_first.bit = receive(run, &to_first, FIRST);
    unsigned second = settle(run, receive(run, &to_second, SECOND), &to_first);
    return to_first.bit != ABORT && second != ABORT && second != to_first.bit;
}

// It forwards the other bit, with indexes that the sender has not used: first those that are certain to pass.
static bool receiver_wins(const broadcast *run, unsigned bit)
{
    backed_bit said, forged = {.bit = !bit};
    claim_truly(run, &said, bit);
    if (said.count > run->states - run->enough) return true;
    for (unsigned certain = 2; certain--;) {
        for (uint16_t i = 0, next = 0; i < run->states && forged.count < run->enough; i++) {
            if (next < said.count && said.indexes[next] == i) next++;
            else if ((!!(run->measured[i] & FIRST) == forged.bit) == certain) forged.indexes[forged.count++] = i;
        }
    }
    return settle(run, receive(run, &said, SECOND), &forged) != bit;
}

bool sim_broadcast_fails(sim_source *source, unsigned states, enum sim_quantum_liar liar)
{
    SK_ASSERT(states && states <= SIM_STATES_MAX && source->task == SIM_TASK_BROADCAST);
    broadcast run = {.states = states, .enough = enough_of(states), .too_many = too_many_of(enough_of(states))};
    for (unsigned i = 0; i < states; i++) run.measured[i] = (uint8_t)sim_source_measure(source);
    unsigned bit = (unsigned)sk_prng_below(&source->prng, 2);
    if (liar == SIM_LIAR_IS_NOBODY) return honest_fail(&run, bit);
    return liar == SIM_LIAR_IS_SENDER ? sender_wins(&run, bit) : receiver_wins(&run, bit);
}

// ---- Weak broadcast: exact chances ----

// The chances of 0 to n hits in n tries; 0 < p < 1.
static void binomial(unsigned n, double p, double *out)
{
    double logarithm = n * log1p(-p);
    for (unsigned k = 0; k <= n; k++) {
        out[k] = exp(logarithm);
        if (k < n) logarithm += log((n - k) * p / ((k + 1) * (1 - p)));
    }
}

// That they are at least `from`, and fewer than `end`.
static double between(unsigned n, double p, unsigned from, unsigned end)
{
    double chances[SIM_STATES_MAX + 1], sum = 0;
    binomial(n, p, chances);
    for (unsigned k = from; k < end && k <= n; k++) sum += chances[k];
    return sum;
}

// Given how many indexes the true claim has left: a quarter of those are certain to pass, and a third of the others fail.
static double forgery_passes(unsigned left, unsigned enough, const double *passes_with)
{
    double certain[SIM_STATES_MAX + 1], sum = 0;
    binomial(left, 0.25, certain);
    for (unsigned k = 0; k <= left; k++) sum += certain[k] * (k < enough ? passes_with[k] : 1);
    return sum;
}

// Sums over the size of the true claim, for which a third of the states count.
double sim_broadcast_bound(unsigned states, enum sim_quantum_liar liar)
{
    SK_ASSERT(states && states <= SIM_STATES_MAX);
    unsigned enough = enough_of(states), too_many = too_many_of(enough);
    double sizes[SIM_STATES_MAX + 1], passes_with[SIM_STATES_MAX] = {0}, sum = 0;
    binomial(states, 1.0 / 3, sizes);
    for (unsigned k = 0; liar == SIM_LIAR_IS_RECEIVER && k < enough; k++)
        passes_with[k] = between(enough - k, 1.0 / 3, 0, too_many);
    for (unsigned size = 0; size <= states; size++) {
        unsigned left = states - size;
        double fails = 1;
        if (size >= enough && liar == SIM_LIAR_IS_NOBODY) fails = 0;
        else if (size >= enough && left >= enough && liar == SIM_LIAR_IS_SENDER)
            fails = 1 - between(left, 0.5, enough - too_many, left - too_many + 1) * (1 - ldexp(1, -(int)too_many));
        else if (size >= enough && left >= enough) fails = forgery_passes(left, enough, passes_with);
        sum += sizes[size] * fails;
    }
    return sum;
}

// It succeeds if no state that the sender names is contradicted, and enough of the others are named.
double sim_broadcast_noisy(unsigned states, double flip)
{
    double good = 0, bad = 0;
    for (size_t i = 0; i < sizeof singlet; i++) {
        for (unsigned read = 0; read < 16; read += SENDER + 1) { // the sender reads 00
            int flips = __builtin_popcount(read ^ singlet[i]);
            *(read == (FIRST | SECOND) ? &good : &bad) += pow(flip, flips) * pow(1 - flip, 4 - flips) / sizeof singlet;
        }
    }
    return 1 - pow(1 - bad, states) * between(states, good / (1 - bad), enough_of(states), states + 1);
}

unsigned sim_broadcast_least_states(enum sim_quantum_liar liar, double bound)
{
    unsigned states = 1;
    while (sim_broadcast_bound(states, liar) >= bound) states++;
    return states;
}
