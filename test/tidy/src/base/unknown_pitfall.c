// rule: pitfall
// R99 is not listed.
