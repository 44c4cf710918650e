// Stored series as the lines of a plot. The node sums them up, so the page gets as much for a billion samples as for a thousand.
// It also knows how long each value held, where samples have been downsampled, and what it could not know.
import { periodsIn, unitOf } from "./calendar.js";
import { askAll, fieldsOf, sparingly, sure } from "./client.js";
import { now } from "./clock.js";
import { captionOf, descriptionOf } from "./description.js";
import { presentOf } from "./present.js";
import { alarmsOf } from "./rules.js";
import { rangeOf, spanOf } from "./spans.js";

const DAY_MS = 864e5;

/** @param {string} key @param {string} space @param {Entity} [entity] @returns {Promise<Series>} */
export async function readSeries(key, space, entity) {
  const [described, info, newest] = await askAll([["TS.INFO", key, "DESCRIPTION"], ["TS.INFO", key], ["TS.GET", key]], space);
  const facts = fieldsOf(sure(info)), [last, value] = await presentOf(key, sure(newest), descriptionOf(described), space);
  return { ...facts, key, space, description: descriptionOf(described, entity), first: facts.firstTimestamp, last, value };
}

// Points are [time, low, mean, high], one for each step that has a value. One of NaN breaks the line where a step has none.
/** @param {Point[]} points @param {number} step */
export function withGaps(points, step) {
  const finite = points.filter((point) => point.every(Number.isFinite));
  return finite.flatMap((point, index) => (finite[index + 1]?.[0] - point[0] > step ? [point, [point[0] + step, NaN, NaN, NaN]] : [point]));
}

// The time before a line begins is no gap in it.
/** @param {Note[]} notes @param {Point[]} points */
export const notesWithin = (notes, points) => notes.filter(({ kind, to }) => points.length > 0 && (kind !== "gap" || to > points[0][0]));

/** @param {NotedSamples[1][number]} note @returns {Note} */
const noteOf = ([kind, from, to, words]) => ({ kind, from, to, words });

// `first` is only the first raw sample.
/** @param {Series} series */
async function oldestOf({ key, space, first }) {
  const [rows] = await askAll([["TS.RANGE", key, "-", first, "COUNT", 1, "AGGREGATION", "mean", DAY_MS]], space);
  const day = Array.isArray(rows) ? rows[0]?.[0] : undefined;
  return day < first - DAY_MS ? day : first;
}

/** @param {Series} series @param {PlotRange} plotRange @returns {Promise<Curve>} */
async function readLine({ key, space }, { start, to, step }) {
  /** @type {<More extends "NOTES"[]>(how: string, ...more: More) => ["TS.RANGE", string, number, number, string, number, string, string, number, ...More]} */
  const ask = (how, ...more) => ["TS.RANGE", key, start, to, "ALIGN", start, "AGGREGATION", how, step, ...more];
  const [held, least, greatest, rules] = await askAll([ask("mean", "NOTES"), ask("lowest"), ask("highest"), ["RULE", "LIST", "", "OF", key]], space);
  const [rows, noted] = sure(held), [means, lows, highs] = [rows, sure(least), sure(greatest)].map((some) => new Map(some));
  // A step may have only a sample that came too late to have held.
  const points = [...new Set([...means.keys(), ...lows.keys()])].sort((a, b) => a - b).map((time) => {
    const values = [means, lows, highs].map((some) => +Number(some.get(time)).toPrecision(14)).filter((value) => !Number.isNaN(value));
    return [time, Math.min(...values), values[0], Math.max(...values)];
  });
  return { points: withGaps(points, step), notes: notesWithin(noted.map(noteOf), points), ...await alarmsOf(rules, key, space) };
}

// A meter's use in each period. The node gets their edges, and so needs no rule for our zone.
/** @param {Series} series @param {PlotRange} plotRange @returns {Promise<Curve>} */
async function readBars({ key, space }, { from, to, periods }) {
  const [reply] = await askAll([["TS.RANGE", key, from, to - 1, "AGGREGATION", "increase", "EDGES", ...periods.slice(1).map(([start]) => start), "NOTES"]], space);
  const [rows, notes] = sure(reply), points = rows.map(([time, use]) => [time, +use, +use, +use]).filter((point) => point.every(Number.isFinite));
  return { points, notes: notesWithin(notes.map(noteOf), points) };
}

// Meters alone get bars, one for each of the `periods` of a `unit`. The user's own dates cut the first and the last.
/** @param {Series[]} all @param {PlotRange} range @returns {PlotRange} */
function rangeFor(all, range) {
  const unit = all.length > 0 && all.every(({ description }) => description.type === "counter") && unitOf(range);
  if (!unit) return range;
  const periods = periodsIn(range, unit), step = periods[0][1] - periods[0][0];
  if (typeof range.name !== "string") [periods[0][0], periods.at(-1)[1]] = [range.from, range.to + 1];
  else if (range.name !== "All") periods.shift(); // so that 7 days are 7 bars, with today
  return { unit, periods, from: periods[0][0], to: periods.at(-1)[1], step, name: [unit, periods[0], periods.at(-1)[1]] };
}

// The span that the address asks for or that fits, its range, and a line for each series that has samples.
/** @param {Series[]} all @param {State} state */
export async function readLines(all, state) {
  const some = all.filter((series) => series.last !== undefined), span = spanOf(state, some);
  const oldest = span === "All" && await Promise.all(some.map((series) => sparingly(["oldest", series.space, series.key], () => oldestOf(series))));
  const range = rangeFor(some, rangeOf(state, span, Math.min(...(oldest || []))));
  /** @type {Line[]} */
  const lines = await Promise.all(some.map(async (series) => {
    const line = await sparingly([series.space, series.key, range.name], () => (range.unit ? readBars : readLine)(series, range));
    const isEmpty = !line.points.length && series.last < range.from && now() - range.to < range.step;
    const silent = isEmpty || line.notes.some(({ kind, from }) => kind === "gap" && from >= series.last);
    return { ...line, series, name: captionOf(series.key, series.description), newest: [series.last, series.value], silent };
  }));
  return { span, range, lines };
}
