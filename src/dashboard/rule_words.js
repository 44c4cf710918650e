// The words that change a rule which RULE LIST has described.
const SPAN_STEPS = 10, QUERY_EVERY_MS = 10000;

/** @param {string} word @param {...Word} values */
const option = (word, ...values) => (values[0] ? [word, ...values] : []);
/** @param {string} query */
const withoutStrings = (query) => query.replace(/"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|`[^`]*`/g, "");

// Its limits are part of its PromQL.
/** @param {Rule} rule */
export const comparesItself = ({ when }) => Boolean(when) && /[<>]|==/.test(withoutStrings(when));

/** @param {Rule} rule */
const limitsOf = (rule) => (comparesItself(rule) ? [] : [...option("ABOVE", rule.above), ...option("BELOW", rule.below), ...option("OUTSIDE", ...rule.outside.slice(0, 2))]);

// For RULE ALTER. `clears` are the values of CLEAR, or false if the limits have not moved.
/** @param {Rule} old @param {Rule} rule @param {string[] | false} clears */
export const changesOf = (old, rule, clears) => [
  .../** @type {const} */ (["when", "severity", "for", "remind", "say"]).filter((name) => (rule[name] || "") !== (old[name] || ""))
    .flatMap((name) => (rule[name] || name === "for" ? [name, rule[name]] : ["UNSET", name])),
  ...(clears ? [...limitsOf(rule), ...(clears.length ? ["CLEAR", ...clears] : ["UNSET", "CLEAR"])] : []),
];

// ---- Below level 6 a rule can only be replaced whole. Later options need nothing here ----

/** @param {Rule} rule */
export const isBelowLevel6 = (rule) => !("safe" in rule);

/** @param {Rule} rule */
function sourceOf({ when, type, source }) {
  if (when) return ["WHEN", when];
  return type === "series" ? ["SERIES", "FILTER", ...source] : [type, ...option("KIND", type === "devices" && /** @type {string} */ (source))];
}

/** @param {Rule} rule */
function usualEvery({ type, change, still, window }) {
  return type === "query" ? QUERY_EVERY_MS : Math.ceil((change + still) / SPAN_STEPS) || window;
}

// `clears` are the values of CLEAR, and `prefix` is that of its space. Not for a rule on a stream.
/** @param {Rule} rule @param {string[]} clears @param {string} prefix */
export const wordsOf = (rule, clears, prefix) => [
  ...sourceOf(rule), ...(rule.to ? ["TO", prefix + rule.to, ...option("MAXLEN", rule.maxlen)] : []),
  ...(rule.aggregation ? ["WINDOW", rule.window, "AGGREGATION", rule.aggregation] : []), ...option("EVERY", rule.every !== usualEvery(rule) && rule.every),
  ...limitsOf(rule), ...option("CLEAR", ...clears), ...(rule.for || rule.type === "health" ? ["FOR", rule.for] : []),
  .../** @type {const} */ (["late", "idle", "still", "change", "severity", "remind", "say", "call", "publish", "keys"]).flatMap((name) => option(name, rule[name])),
  ...option("DESIRE", ...rule.desire), ...option("VALID", ...rule.valid), ...option("UNKNOWN", rule.unknown_after === 0 ? "OFF" : rule.unknown_after),
];
