// What a series measures, as TS.INFO key DESCRIPTION has it, in the words of legends and headings.
import { fieldsOf } from "./client.js";
import { text } from "./elements.js";

// What off and on mean for Home Assistant's classes of binary sensors.
/** @type {[classes: RegExp, off: string, on: string][]} */
const MEANINGS = [[/^(door|garage_door|window|opening)$/, "closed", "open"], [/^moisture$/, "dry", "wet"], [/^battery$/, "normal", "low"],
  [/^(motion|occupancy|smoke|gas|carbon_monoxide|vibration|tamper)$/, "clear", "detected"]];

// A node of an earlier release refuses the question. An entity knows what the series of an older link does not.
/** @param {Flat<Description> | Error} reply @param {Entity} [entity] @returns {Description} */
export function descriptionOf(reply, entity) {
  const own = reply instanceof Error ? {} : fieldsOf(reply);
  const meaning = entity?.component === "binary_sensor" && own.words?.length === 2 && MEANINGS.find(([classes]) => classes.test(entity.class));
  return { ...own, ...(meaning && { words: [meaning[1], meaning[2]] }), title: own.title || entity?.title, unit: own.unit || entity?.unit };
}

// For a glance. Plots have all digits. A comma between thousands would be a decimal one to many.
/** @param {number | string} value */
export function rounded(value) {
  const size = Math.abs(Number(value));
  if (!Number.isFinite(size)) return String(value);
  if (size >= 1e12 || (size > 0 && size < 1e-4)) return Number(value).toExponential(2);
  return Number(value).toLocaleString("en", size < 1000 ? { maximumSignificantDigits: 4 } : { maximumFractionDigits: 1 }).replaceAll(",", "\u202f");
}

export const NOT_VALID = "not valid"; // in place of an error code

// A value as its word, or with its unit. `number` is the value as text.
/** @param {number | string} number @param {Description} description */
export function reading(number, { unit, words = [] } = {}) {
  const word = number === "NaN" ? NOT_VALID : words[Number(number)];
  return word ? text(word) : [number, unit ? [" ", text(unit)] : ""];
}

// Series of one pattern share their title, so the labels of the key stay behind it.
/** @param {string} key @param {Description} description */
export function captionOf(key, { title } = {}) {
  const labels = key.indexOf("{");
  return title ? `${title} ${labels < 0 ? `(${key})` : key.slice(labels)}` : key;
}
