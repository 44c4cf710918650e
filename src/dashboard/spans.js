// The time that a plot shows: a span that ends now, or the range into which the user has zoomed.
import { localDate, startOf } from "./calendar.js";
import { now } from "./clock.js";
import { openForm } from "./dialog.js";
import { address, button, choice, link, make } from "./elements.js";

const POINTS_MAX = 600, DAY_MS = 864e5;
const SPANS = new Map([["5 min", 3e5], ["1 h", 36e5], ["1 day", DAY_MS], ["7 days", 7 * DAY_MS], ["30 days", 30 * DAY_MS], ["1 year", 365 * DAY_MS], ["All", Infinity]]);
const STEPS = [1, 10, 100, 500, 1e3, 2e3, 5e3, 1e4, 3e4, 6e4, 12e4, 3e5, 6e5, 12e5, 18e5, 36e5, 72e5, 216e5, 432e5];

// Until the user chooses: a day, but less for series that are younger, and more for those that have been silent for longer.
/** @param {State} state @param {Series[]} series */
export function spanOf({ span }, series) {
  if (SPANS.has(span)) return span;
  if (!series.length) return "1 day";
  const first = Math.min(...series.map((one) => one.first)), last = Math.max(...series.map((one) => one.last));
  const wanted = Math.min(now() - first, Math.max(DAY_MS, 2 * (now() - last)));
  return [...SPANS].find(([, ms]) => ms >= wanted)[0];
}

/** @param {State} state */
function zoomOf(state) {
  const from = Math.floor(Number(state.from)), to = Math.floor(Number(state.to));
  return from >= 0 && to > from && to < 8e15 && { from, to };
}

// Buckets of `step` lie at its multiples, so they stay the same from one refresh to the next. Chosen days begin at their midnight.
/** @param {State} state @param {string} span @param {number} oldest @returns {PlotRange} */
export function rangeOf(state, span, oldest) {
  const end = now(), { from, to } = zoomOf(state) || { from: span === "All" ? Math.min(oldest, end - 6e4) : end - SPANS.get(span), to: end };
  const step = STEPS.find((ms) => ms * POINTS_MAX >= to - from) ?? Math.ceil((to - from) / POINTS_MAX / DAY_MS) * DAY_MS;
  return { from, to, step, start: zoomOf(state) && from === startOf("day", from) ? from : Math.max(0, from - (from % step)), name: zoomOf(state) || span };
}

/** @param {Interval} interval */
function chooseDates({ from, to }) {
  /** @param {string} name @param {string} label @param {number} time */
  const field = (name, label, time) => ({ name, label, half: true, value: localDate(time), attributes: { type: "date", required: "", min: "1970-01-02", max: "9999-01-01" } });
  openForm({
    title: "Choose the days", verb: "Show", local: true, fields: [field("first", "First day", from), field("last", "Last day", to)],
    run({ first, last }) {
      if (last < first) throw new Error("The last day is before the first.");
      location.hash = address({ from: startOf("day", Date.parse(`${first}T12:00`)), to: startOf("day", Date.parse(`${last}T12:00`), 1) - 1 });
      return "";
    },
  });
}

/** @param {State} state @param {string} span */
export function drawSpans(state, span) {
  /** @type {Changes} */
  const whole = { from: null, to: null };
  const zoomed = zoomOf(state), month = { from: startOf("month", now(), -1), to: startOf("month", now()) - 1 };
  const isMonth = zoomed.from === month.from && zoomed.to === month.to;
  return make("div", "choices", [...SPANS.keys()].map((name) => choice(!zoomed && name === span, { span: name, ...whole }, name)), choice(isMonth, month, "Last month"),
    button("Dates", () => chooseDates(zoomed || { from: month.to + 1, to: now() }), "small"), zoomed && !isMonth && link(whole, "Zoom out"));
}
