// The names and places of the site's devices, for the pages that sort and search by them.
import { askEvery, fieldsOf, sure } from "./client.js";
import { decode } from "./elements.js";
import { live } from "./report.js";
import { deviceCountsOf } from "./verdict.js";

export const DIRECTORY_MAX = 2000;
const AT_ONCE = 250, FEW_AT_ONCE = 8, KNOWN_MS = 30000;

/** @type {number} */
let registered;

// It is read anew when the number of devices changes. Large twins may make a page more than the node sends at once.
export async function readDirectory() {
  /** @type {Device[]} */
  const all = [];
  const before = registered;
  registered = live.cluster && deviceCountsOf(live.cluster)?.registered;
  for (let size = AT_ONCE; all.length < DIRECTORY_MAX;) {
    /** @type {["DEVICE", "FIND", ...Word[]]} */
    const command = ["DEVICE", "FIND", ...(all.length ? ["AFTER", all.at(-1).id] : []), "COUNT", size, "FULL"];
    const [page] = await askEvery(before === registered ? KNOWN_MS : 0, [command]).catch((/** @type {Error} */ error) => [error]);
    if (page instanceof Error && page.status === 413 && size > FEW_AT_ONCE) {
      size = FEW_AT_ONCE;
      continue;
    }
    all.push(...sure(page).map(fieldsOf));
    if (sure(page).length < size) break;
  }
  return all;
}

/** @param {string} bytes @param {string} wanted */
export const hasWords = (bytes, wanted) => decode(bytes ?? "").toLowerCase().includes(decode(wanted).trim().toLowerCase());
