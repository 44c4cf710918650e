#include "sim/study/circuit.h"

#include <math.h>
#include "base/assert.h"

static void add(sim_circuit *circuit, sim_gate gate)
{
    SK_ASSERT(circuit->count < SIM_GATES_MAX && gate.target < circuit->qubits && circuit->qubits <= SIM_QUBITS_MAX);
    circuit->gates[circuit->count++] = gate;
}

static void add_ry(sim_circuit *circuit, double angle, unsigned target)
{
    add(circuit, (sim_gate){.kind = SIM_GATE_RY, .target = target, .angle = angle});
}

static void add_cx(sim_circuit *circuit, unsigned control, unsigned target)
{
    add(circuit, (sim_gate){.kind = SIM_GATE_CX, .target = target, .control = control});
}

sim_circuit sim_circuit_singlet(void)
{
    sim_circuit circuit = {.qubits = 4};
    add(&circuit, (sim_gate){.kind = SIM_GATE_H, .target = 0});
    add_ry(&circuit, -acos(1.0 / 3), 1); // in a third of the cases, qubits 0 and 1 will differ
    add_ry(&circuit, M_PI / 4, 2);
    add_cx(&circuit, 1, 2);
    add_ry(&circuit, -M_PI / 4, 2);
    add_cx(&circuit, 0, 2);
    add(&circuit, (sim_gate){.kind = SIM_GATE_X, .target = 2});
    add_cx(&circuit, 2, 3);
    add_cx(&circuit, 1, 3);
    add_cx(&circuit, 0, 1);
    return circuit;
}

sim_circuit sim_circuit_ghz(unsigned qubits)
{
    sim_circuit circuit = {.qubits = qubits};
    add(&circuit, (sim_gate){.kind = SIM_GATE_H, .target = 0});
    for (unsigned i = 1; i < qubits; i++) add_cx(&circuit, i - 1, i);
    return circuit;
}

// Each qubit keeps its share of the one and hands on the rest, by a controlled rotation, which qelib1.inc lacks.
sim_circuit sim_circuit_w(unsigned qubits)
{
    sim_circuit circuit = {.qubits = qubits};
    add(&circuit, (sim_gate){.kind = SIM_GATE_X, .target = 0});
    for (unsigned i = 0; i + 1 < qubits; i++) {
        double half = acos(sqrt(1.0 / (qubits - i)));
        add_ry(&circuit, half, i + 1);
        add_cx(&circuit, i, i + 1);
        add_ry(&circuit, -half, i + 1);
        add_cx(&circuit, i, i + 1);
        add_cx(&circuit, i + 1, i);
    }
    return circuit;
}

static void apply(const sim_gate *gate, double *amplitudes, unsigned count)
{
    double matrix[2][2] = {{0, 1}, {1, 0}};
    if (gate->kind == SIM_GATE_H) {
        matrix[0][0] = matrix[0][1] = matrix[1][0] = M_SQRT1_2;
        matrix[1][1] = -M_SQRT1_2;
    } else if (gate->kind == SIM_GATE_RY) {
        matrix[0][0] = matrix[1][1] = cos(gate->angle / 2);
        matrix[1][0] = sin(gate->angle / 2);
        matrix[0][1] = -matrix[1][0];
    }
    for (unsigned zero = 0, bit = 1u << gate->target; zero < count; zero++) {
        if ((zero & bit) || (gate->kind == SIM_GATE_CX && !(zero >> gate->control & 1))) continue;
        double a = amplitudes[zero], b = amplitudes[zero | bit];
        amplitudes[zero] = matrix[0][0] * a + matrix[0][1] * b;
        amplitudes[zero | bit] = matrix[1][0] * a + matrix[1][1] * b;
    }
}

void sim_circuit_run(const sim_circuit *circuit, double *amplitudes)
{
    unsigned count = 1u << circuit->qubits;
    for (unsigned i = 0; i < count; i++) amplitudes[i] = i == 0;
    for (unsigned i = 0; i < circuit->count; i++) apply(&circuit->gates[i], amplitudes, count);
}

void sim_circuit_print_qasm(FILE *out, const sim_circuit *circuit)
{
    fprintf(out, "OPENQASM 2.0;\ninclude \"qelib1.inc\";\nqreg q[%u];\n", circuit->qubits);
    for (const sim_gate *gate = circuit->gates; gate < circuit->gates + circuit->count; gate++) {
        switch (gate->kind) {
        case SIM_GATE_H: fputs("h ", out); break;
        case SIM_GATE_X: fputs("x ", out); break;
        case SIM_GATE_RY: fprintf(out, "ry(%.17g) ", gate->angle); break;
        case SIM_GATE_CX: fprintf(out, "cx q[%u],", gate->control); break;
        }
        fprintf(out, "q[%u];\n", gate->target);
    }
}

void sim_circuit_print_amplitudes(FILE *out, const sim_circuit *circuit)
{
    double amplitudes[1 << SIM_QUBITS_MAX] = {0};
    sim_circuit_run(circuit, amplitudes);
    for (unsigned outcome = 0; outcome < 1u << circuit->qubits; outcome++) {
        if (fabs(amplitudes[outcome]) < 1e-13) continue;
        for (unsigned i = 0; i < circuit->qubits; i++) fputc(outcome >> i & 1 ? '1' : '0', out);
        fprintf(out, " %+.15f\n", amplitudes[outcome]);
    }
}
