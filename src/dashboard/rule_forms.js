// Making a rule from a plot, and changing or removing one.
import { openForm } from "./dialog.js";
import { code, decode, encode, text } from "./elements.js";
import { selectorOf } from "./promql.js";
import { changesOf, comparesItself, isBelowLevel6, wordsOf } from "./rule_words.js";

const REMIND = "4h"; // as skein rule add

/** @param {string} name @param {string} label @param {Attributes} [more] */
const number = (name, label, more) => ({ name, label, half: true, attributes: { type: "number", step: "any", ...more } });
/** @param {string} word @param {string} value */
const minutes = (word, value) => (+value > 0 ? [word, Math.round(+value * 6e4)] : []);

/** @type {Field} */
const SEVERITY = { name: "severity", label: "Severity", half: true, options: ["warning", "critical", "info"].map((one) => [one, one]) };
const SAY = { name: "say", label: "Text of the alarm", hint: "Optional. {value} and labels such as {device} are filled in." };
const HYSTERESIS = number("margin", "Hysteresis", { min: 0, placeholder: "0", title: "The alarm ends only when the value is back within its limit by this much." });

/** @param {number} value */
const exactly = (value) => String(+value.toPrecision(14));
// The values of CLEAR.
/** @param {Texts} values */
const clearsOf = ({ above, below, margin }) => (+margin > 0 ? [below && exactly(+below + +margin), above && exactly(+above - +margin)].filter(Boolean) : []);

/** @param {string} subject @param {Texts} values */
function conditionOf(subject, { above, below }) {
  if (above && below && Number(below) >= Number(above)) throw new Error("Every value would be an alarm: Below must be less than Above.");
  return [below && `${subject} < ${Number(below)}`, above && `${subject} > ${Number(above)}`].filter(Boolean).join(" or ") || subject;
}

// `subjectOf` gives the PromQL that the limits are compared with, from the form's values. `prefix` is that of the rule's space.
/** @param {{ about: Child, words: string, fields: Field[], subjectOf: (values: Texts) => string, prefix: string, hasLimits?: boolean }} form */
function openRuleForm({ about, words, fields, subjectOf, prefix, hasLimits = true }) {
  openForm({
    title: "Add a rule", about, verb: "Add the rule",
    fields: [
      ...(hasLimits ? [number("above", "Above"), number("below", "Below")] : []), ...fields, number("lasts", "Must last (minutes)", { min: 0, placeholder: "0" }),
      SEVERITY, SAY,
      { name: "name", label: "Name of the rule", value: words.replace(/[^\w.]+/g, "-").replace(/^-|-$/g, "").slice(0, 48), attributes: { required: "" } },
    ],
    async run(values, act) {
      const { above, below, silent, lasts, name, severity, say } = values, clears = clearsOf(values);
      if (hasLimits && !above && !below && !(+silent > 0)) throw new Error("Give a limit.");
      await act(["RULE", "CREATE", prefix + name, "WHEN", conditionOf(subjectOf(values), values), ...(clears.length ? ["CLEAR", ...clears] : []),
        ...minutes("IDLE", silent), ...minutes("FOR", lasts), "SEVERITY", severity, "REMIND", REMIND, ...(say ? ["SAY", say] : [])]);
      return "The rule is watching.";
    },
  });
}

// Off and on are 0 and 1 in every state. Other words have their numbers series by series.
/** @param {string} key @param {Labels} labels @param {string[]} words @param {number} value */
const isWord = (key, labels, words, value) => (value < 2 ? `${selectorOf(key, labels)} == ${value}` : `${selectorOf(key, [...labels, ["__state__", words[value]]])} == 1`);

/** @param {Series} series @param {string} prefix */
export function addRule({ key, labels, description: { words = [] } }, prefix) {
  const { __name__: name, ...others } = Object.fromEntries(labels), values = Object.values(others);
  /** @type {Choices} */
  const scopes = [["", "This series"]];
  if (name !== undefined && values.length) scopes.push(["all", `All named ${decode(name)}`]);
  /** @type {Field} */
  const state = { name: "word", label: "When it is", value: String(words.length - 1), options: words.map((word, value) => [String(value), text(word)]) };
  openRuleForm({
    about: ["An alarm for ", text(key, 120), "."], words: name === undefined ? key : [name, ...values].join("-"), prefix,
    hasLimits: !words.length,
    fields: [...(words.length ? [state] : [HYSTERESIS, number("silent", "Or silent for (minutes)", { min: 0 })]), { name: "scope", label: "Watches", options: scopes }],
    subjectOf: ({ scope, word }) => encode((word ? isWord : selectorOf)(scope ? name : key, scope ? [] : labels, words, Number(word))),
  });
}

// A bare selector stays bare, so that the rule judges each sample.
/** @param {string} query @param {string} prefix */
export const addQueryRule = (query, prefix) => openRuleForm({
  about: ["An alarm for each series of ", code(query, 120), "."], words: query, prefix, fields: [],
  subjectOf: () => (/^[\w:]*(\{[^}]*\})?$/.test(query.trim()) ? query.trim() : `(${query})`),
});

// A rule's limits as the form has them, and the selector that its PromQL compares with them.
/** @param {Rule} rule */
function limitsOf(rule) {
  const [below = rule.below ?? "", above = rule.above ?? "", ...band] = rule.outside, clears = band.length ? band : [rule.clear];
  const hasMargin = Boolean(above || below) && String(clears) !== String([below, above].filter(Boolean));
  const subject = comparesItself(rule) && rule.when.match(/^\s*((?:[a-z_:][\w:]*)?(?:\{(?:"(?:\\.|[^"\\])*"|[^"}])*\})?)\s*[<>]/i)?.[1];
  return { above, below, subject, clears: hasMargin ? clears : [], margin: hasMargin ? exactly(Math.abs(Number(above || below) - Number(clears.at(-1)))) : "" };
}

// What the form does not show, or the user does not touch, stays exactly as it is.
/** @param {InSpace<Rule>} rule */
export function editRule(rule) {
  const { prefix } = rule.space, old = limitsOf(rule), hasLimits = Boolean(old.above || old.below) && Boolean(old.subject || !comparesItself(rule));
  /** @type {Texts} */
  const shown = { above: old.above, below: old.below, margin: old.margin };
  /** @param {"for" | "remind"} name @param {string} label */
  const time = (name, label) => ({ ...number(name, label, { min: 0 }), value: exactly(rule[name] / 6e4) });
  openForm({
    title: ["Edit the rule ", text(prefix + rule.name)], about: hasLimits && code(old.subject || rule.when || [rule.source].flat().join(" "), 200), verb: "Save",
    fields: [
      ...(hasLimits ? [number("above", "Above"), number("below", "Below"), HYSTERESIS].map((field) => ({ ...field, value: shown[field.name] }))
        : rule.when ? [{ name: "when", label: "Condition, in PromQL", rows: 3, value: rule.when, attributes: { required: "" } }] : []),
      ...(rule.severity ? [time("for", "Must last (minutes)"), { ...SEVERITY, value: rule.severity }, time("remind", "Remind every (minutes)"),
        { ...SAY, rows: 2, value: rule.say ?? "" }] : []),
    ],
    async run(values, act) {
      const { above, below, when = rule.when, severity, say } = values, isMoved = hasLimits && Object.keys(shown).some((name) => values[name] !== shown[name]);
      if (hasLimits && !above && !below) throw new Error("Give a limit.");
      const condition = conditionOf(old.subject, values);
      /** @type {Partial<Rule>} */
      const limits = old.subject ? { when: condition } : above && below ? { above: null, below: null, outside: [below, above] } : { above, below, outside: [] };
      const changed = { ...rule, when, ...(isMoved && limits), ...(severity && { severity, say, for: Math.round(+values.for * 6e4), remind: Math.round(+values.remind * 6e4) }) };
      const clears = isMoved ? clearsOf(values) : old.clears, name = prefix + rule.name, changes = changesOf(rule, changed, isMoved && clears);
      if (isBelowLevel6(rule)) await act(["RULE", "CREATE", name, ...wordsOf(changed, clears, prefix), "REPLACE"]);
      else if (changes.length) await act(["RULE", "ALTER", name, ...changes]);
      return "Saved.";
    },
  });
}

/** @param {string} name @param {Rule} rule */
export const removeRule = (name, { desire: [device] }) => openForm({
  title: ["Remove the rule ", text(name)], verb: "Remove", danger: true,
  about: ["Its open alarms end with it.", ...(device ? [" If it has switched ", text(device), ", that is not switched back."] : [])],
  run: (_, act) => act(["RULE", "DROP", name]).then(() => "Removed."),
});
