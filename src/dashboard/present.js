// The present value of a series. That is its newest sample, unless a wrong clock has left that in the future.
import { askAll } from "./client.js";
import { now } from "./clock.js";

const NEAR_MS = 6e4, FAR_MS = 864e5; // a day is more than a wrong time zone explains

/** @param {number} time */
export const isAhead = (time) => time > now() + NEAR_MS;

// `newest` is the reply of TS.GET. Several samples that are ahead by less than a day come from a clock that is always so.
/** @param {string} key @param {Sample | []} newest @param {string} [space] */
async function readingOf(key, newest, space) {
  if (!Array.isArray(newest) || !isAhead(newest[0])) return newest;
  const [rows] = await askAll([["TS.REVRANGE", key, "-", Math.round(now()) + FAR_MS, "COUNT", 2]], space);
  return (Array.isArray(rows) && (rows.find(([time]) => !isAhead(time)) ?? rows[0])) || newest;
}

// The node calibrates it: its value is the mean of the millisecond that follows it. An invalid reading has none.
/** @param {string} key @param {Sample | []} newest @param {Description} description @param {string} [space] @returns {Promise<Sample | []>} */
export async function presentOf(key, newest, { valid, offset, scale }, space) {
  const sample = await readingOf(key, newest, space);
  if (!sample.length || !(valid || offset || scale)) return sample;
  const [rows] = await askAll([["TS.RANGE", key, sample[0], sample[0], "AGGREGATION", "mean", 1]], space);
  return [sample[0], (Array.isArray(rows) && rows[0]?.[1]) || "NaN"];
}
