// Hours, days and months in the browser's zone.
const HOUR_MS = 36e5, DAY_MS = 864e5;

export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;

// The beginning of the period that has this time, or of the one that is `later` periods after that.
/** @param {CalendarUnit} unit @param {number} time @param {number} later */
export function startOf(unit, time, later = 0) {
  const date = new Date(time);
  if (unit === "hour") return time - (date.getMinutes() * 6e4 + date.getSeconds() * 1000 + date.getMilliseconds()) + later * HOUR_MS;
  return +(unit === "day" ? new Date(date.getFullYear(), date.getMonth(), date.getDate() + later) : new Date(date.getFullYear(), date.getMonth() + later));
}

// What a meter's bars stand for in this range. Undefined: it is too short or too long for bars.
/** @param {Interval} interval @returns {CalendarUnit} */
export function unitOf({ from, to }) {
  const days = (to - from) / DAY_MS;
  return days < 0.125 || days > 3660 ? undefined : days <= 2.5 ? "hour" : days <= 93 ? "day" : "month";
}

// The whole periods that cover a range, each as [beginning, end].
/** @param {Interval} interval @param {CalendarUnit} unit */
export function periodsIn({ from, to }, unit) {
  /** @type {[number, number][]} */
  const periods = [];
  for (let at = Math.max(0, startOf(unit, from)); at <= to; at = periods.at(-1)[1]) periods.push([at, startOf(unit, at, 1)]);
  return periods;
}

/** @param {CalendarUnit} unit @param {number} time */
export const nameOfPeriod = (unit, time) => new Date(time).toLocaleString("en-GB", /** @type {const} */ ({
  hour: { weekday: "short", hour: "2-digit", minute: "2-digit" }, day: { weekday: "short", day: "numeric", month: "short" }, month: { month: "long", year: "numeric" },
})[unit]);

// As in 2031-03-14 15:09:26.535, which spreadsheets of every country read.
/** @param {number} time */
export const localTime = (time) => new Date(time - new Date(time).getTimezoneOffset() * 6e4).toISOString().replace("T", " ").slice(0, -1);
/** @param {number} time */
export const localDate = (time) => localTime(time).slice(0, 10);
