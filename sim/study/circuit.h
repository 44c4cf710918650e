// Small quantum circuits, simulated exactly. Their four gates have real matrices, so amplitudes are real, and all are in
// OpenQASM 2's qelib1.inc. In an outcome, bit i is qubit i.
#ifndef SIM_STUDY_CIRCUIT_H
#define SIM_STUDY_CIRCUIT_H

#include <stdio.h>

enum { SIM_QUBITS_MAX = 12, SIM_GATES_MAX = 5 * SIM_QUBITS_MAX };

typedef struct sim_gate {
    enum { SIM_GATE_H, SIM_GATE_X, SIM_GATE_RY, SIM_GATE_CX } kind;
    unsigned target, control;
    double angle;
} sim_gate;

typedef struct sim_circuit {
    unsigned qubits, count;
    sim_gate gates[SIM_GATES_MAX];
} sim_circuit;

sim_circuit sim_circuit_singlet(void);        // (2|0011> - |0101> - |0110> - |1001> - |1010> + 2|1100>) / sqrt 12
sim_circuit sim_circuit_ghz(unsigned qubits); // all zeros or all ones
sim_circuit sim_circuit_w(unsigned qubits);   // a single one, anywhere

void sim_circuit_run(const sim_circuit *circuit, double *amplitudes); // from all zeros; 2^qubits of them
void sim_circuit_print_qasm(FILE *out, const sim_circuit *circuit);
void sim_circuit_print_amplitudes(FILE *out, const sim_circuit *circuit); // a line for each outcome, qubit 0 first

#endif
