// The present value of a series. That is its newest sample, unless a wrong clock has left that in the future.
import { askAll } from "./client.js";
import { now } from "./clock.js";

const NEAR_MS = 6e4, FAR_MS = 864e5; // a day is more than a wrong time zone explains

/** @param {number} time */
export const isAhead = (time) => time > now() + NEAR_MS;

// `newest` is the reply of TS.GET. Several samples that are ahead by less than a day come from a clock that is always so.
/** @param {string} key @param {Sample | []} newest @param {string} [space] */
export async function presentOf(key, newest, space) {
  if (!Array.isArray(newest) || !isAhead(newest[0])) return newest;
  const [rows] = await askAll([["TS.REVRANGE", key, "-", Math.round(now()) + FAR_MS, "COUNT", 2]], space);
  return (Array.isArray(rows) && (rows.find(([time]) => !isAhead(time)) ?? rows[0])) || newest;
}
