// Switching a device. A press gives an order, and the switch moves only when the device reports that it has followed.
import { askAll, fieldsOf, isSure } from "./client.js";
import { now } from "./clock.js";
import { actAtOnce, openForm } from "./dialog.js";
import { card, decode, encode, make, text } from "./elements.js";
import { action } from "./rights.js";

const CONFIRMED_SHOWN_MS = 30000, FAILED_SHOWN_MS = 864e5;

/** @param {Entity} entity */
export const wordsToSend = (entity) => (entity?.command && (!entity.disabled || entity.role === "setting") ? entity.sends.map(([word]) => word) : []);

/** @param {Present} present @returns {Command} */
export const needsOf = ({ id }) => ["DEVICE", "DESIRE", id, "{}"];
/** @param {Present} present @param {string | number} wanted a word as bytes, or a number @param {Act} act */
export const giveOrder = ({ id, entity }, wanted, act) =>
  act(["DEVICE", "DESIRE", id, encode(JSON.stringify({ [entity.key]: typeof wanted === "string" ? decode(wanted) : wanted }))]).then(() => "");

// A browser refuses a number between steps, and a device may report one.
/** @param {Present} present @returns {Partial<Field>} */
export function fieldOf({ entity, value, description: { unit } }) {
  const { low, high, step } = entity, words = wordsToSend(entity);
  if (!words.includes("*")) return { options: words.map((word) => [decode(word), text(word)]) };
  const isOnStep = Number(step) > 0 && Number.isInteger((Number(value ?? low) - Number(low)) / Number(step));
  return {
    value, hint: low && high && `From ${low} to ${high} ${decode(unit ?? "")}`,
    attributes: { type: "number", step: isOnStep ? step : "any", required: "", ...(low && { min: low }), ...(high && { max: high }) },
  };
}

// Only what is on or off moves at one touch. A lock or a set-point asks first.
/** @param {Present} present @param {string} title */
export function drawSwitch(present, title) {
  const { entity, value } = present, words = wordsToSend(entity), needs = needsOf(present);
  if (words.length === 2 && words.includes("on") && words.includes("off") && value !== undefined) {
    const isOn = Number(value) === 1, wanted = isOn ? "off" : "on";
    const one = action(needs, "", () => actAtOnce({ title: text(title), verb: `Switch ${wanted}`, run: (_, act) => giveOrder(present, wanted, act) }), "switch");
    for (const pair of Object.entries({ role: "switch", "aria-checked": String(isOn), "aria-label": decode(title) })) one.setAttribute(...pair);
    return one;
  }
  return words.length > 0 && action(needs, "Set", () => openForm({
    title: text(title), verb: "Set", fields: [{ name: "wanted", label: "Set it to", ...fieldOf(present) }],
    run: ({ wanted }, act) => giveOrder(present, words.includes("*") ? Number(wanted) : wanted, act),
  }), "small");
}

// Who wants what, as the daemon has worked it out.
/** @param {Output} output */
function drawWanted({ id, point, wanted, reason, rule, trouble, why, wishes }) {
  const others = wishes.map(fieldsOf).filter((wish) => wish.wants && wish.wants !== wanted).map((wish) => `; ${wish.rule} wants ${wish.wants}`).join("");
  const verb = wanted === "null" ? "leaves it to the device" : `${reason === "latched" ? "has latched" : "wants"} it ${wanted}`;
  const who = reason === "person" ? `Set to ${wanted} by hand` : `The rule ${rule} ${verb}`;
  const resume = /** @type {[string, Word, ...Word[]]} */ (["DEVICE", "DESIRE", id, JSON.stringify({ [point]: null }), "FOR", 0]);
  const canResume = ["person", "latched"].includes(reason) || ["against", "differs"].includes(trouble);
  return (wanted || why) && make("p", `order ${trouble ? "toned bad" : "quiet"}`,
    text(trouble ? why[0].toUpperCase() + why.slice(1) : who + others + (why && `; ${why}`)), " ",
    canResume && action(resume, "Resume", () => openForm({
      title: ["Hand ", text(id), " back to its rules"], verb: "Resume", fields: [], run: (_, act) => act(resume).then(() => ""),
    }), "small"));
}

// A Modbus device's set-points have no switch among its readings, and some have no reading either.
/** @param {Device} device @returns {Promise<Child>} */
export async function drawSetPoints({ id, via }) {
  if (!via.startsWith("modbus:")) return null;
  const [reply] = await askAll([["DEVICE", "ORDERS", id]]), outputs = isSure(reply) ? (fieldsOf(reply).outputs ?? []).map(fieldsOf) : [];
  return outputs.length > 0 && card("full set-points", "Set-points",
    outputs.map((output) => make("div", "item", make("b", "", text(output.point)), drawWanted(output) || make("p", "order quiet", "No rule wants anything now"))));
}

/** @param {Present} present @returns {Child} */
export const drawOrder = ({ order, output }) => [drawProgress(order), output && drawWanted(output)];

// An appliance says only once that it has followed.
/** @param {Present[]} all @returns {Child} */
export function drawOrders(all) {
  const confirmed = all.filter(({ order }) => order?.state === "confirmed").sort((a, b) => b.order.given - a.order.given);
  return all.map((one) => drawOrder(confirmed.indexOf(one) > 0 ? { ...one, order: undefined } : one));
}

/** @param {Order} order */
function drawProgress(order) {
  if (!order) return false;
  const { state, why, given } = order, wanted = text(order.value.replace(/^"(.*)"$/, "$1")), age = now() - given;
  /** @param {string} tone @param {...Child} words */
  const line = (tone, ...words) => make("p", { class: `order toned ${tone}`, role: "status" }, words);
  if (state === "confirmed") return age < CONFIRMED_SHOWN_MS && line("good", "The device has followed");
  if (state === "delivered") return age < CONFIRMED_SHOWN_MS && line("warn", "Sent, but no reading can confirm it");
  if (["given", "writing"].includes(state)) return line("warn", "Switching to ", wanted, state === "given" ? " once the device is back" : "…");
  return age < FAILED_SHOWN_MS && line("bad", "Not switched to ", wanted, ": ", text(why || state));
}
