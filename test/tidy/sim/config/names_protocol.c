// rule: protocol
const char sim_favourite[] = "crdt";
