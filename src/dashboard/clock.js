// The site's time. It gives samples and alarms theirs, so a browser whose own clock differs goes by the site's.
const TOLERANCE_MS = 3000; // the header has whole seconds

let offset = 0;

export const now = () => Date.now() + offset;

// `date` is a response's header, and `sent` the browser's time of its request.
/** @param {string} date @param {number} sent */
export function noteClock(date, sent) {
  const theirs = Date.parse(date) + 500, isNear = (/** @type {number} */ shift) => theirs > sent + shift - TOLERANCE_MS && theirs < Date.now() + shift + TOLERANCE_MS;
  if (Number.isNaN(theirs) || isNear(offset)) return;
  offset = isNear(0) ? 0 : theirs - Date.now();
}

// With the day, unless it is today.
/** @param {number} ms @param {boolean} seconds */
export function timeOf(ms, seconds = true) {
  const date = new Date(ms), today = new Date(now());
  if (Number.isNaN(date.getTime())) return String(ms);
  return date.toLocaleString("en-GB", {
    ...(date.getFullYear() !== today.getFullYear() && { year: "numeric" }),
    ...(date.toDateString() !== today.toDateString() && { month: "short", day: "numeric" }),
    hour: "2-digit", minute: "2-digit", ...(seconds && { second: "2-digit" }),
  });
}
