// rule: sim-room
