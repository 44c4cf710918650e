// rule: reference
// See design.md.
