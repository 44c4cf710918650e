// Reads a JSON array of OpenQASM programs. Prints the state of each as {outcome: [re, im]}, with qubit 0 on the left.
const QuantumCircuit = require("quantum-circuit");

function amplitudes(program) {
    const circuit = new QuantumCircuit();
    circuit.importQASM(program, errors => {
        if (errors && errors.length) throw new Error(JSON.stringify(errors));
    });
    circuit.run();
    return Object.fromEntries(circuit.stateAsArray().map(one => [[...one.indexBinStr].reverse().join(""), [one.amplitude.re, one.amplitude.im]]));
}

console.log(JSON.stringify(JSON.parse(require("fs").readFileSync(0, "utf8")).map(amplitudes)));
