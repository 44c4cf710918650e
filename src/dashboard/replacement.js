// New hardware in the place of a device that its gateway has withdrawn.
import { askEvery, fieldsOf } from "./client.js";
import { openForm } from "./dialog.js";
import { address, make, quiet, text } from "./elements.js";
import { action } from "./rights.js";

const KNOWN_MS = 10000;

// A user who may not list them is offered nothing.
export async function readWithdrawn() {
  const [reply] = await askEvery(KNOWN_MS, [["DEVICE", "WITHDRAWN"]]);
  return Array.isArray(reply) ? reply.map(fieldsOf) : [];
}

/** @param {Device} device @param {Withdrawn[]} olds */
const replace = (device, olds) => openForm({
  title: [text(device.name || device.id), " replaces another device"], verb: "Replace",
  about: "It takes over the old device's id, and so its history, rules and pins. Those rules will switch it.",
  fields: [{ name: "old", label: "The old device", options: olds.map(({ id, name }) => [id, [text(name, 60), ` (${id})`]]) }],
  async run({ old }, act) {
    await act(["DEVICE", "REPLACE", old, device.id]);
    location.hash = address({ id: old }, "devices");
    return "Replaced.";
  },
});

// Any withdrawn device can be chosen, and those of the same name come first.
/** @param {Device} device @param {Withdrawn[]} withdrawn @param {string} [style] */
export function drawReplaceButton(device, withdrawn, style) {
  if (!device.adopted || device.secret || device.certificate || !withdrawn.length || withdrawn.some(({ id }) => id === device.id)) return false;
  const olds = [...withdrawn].sort((a, b) => Number(b.name === device.name) - Number(a.name === device.name));
  return action(["DEVICE", "REPLACE", device.id, device.id], "Replace an old one", () => replace(device, olds), style);
}

/** @param {Device} device @param {Withdrawn[]} withdrawn */
export function drawReplaceOffer(device, withdrawn) {
  const offer = drawReplaceButton(device, withdrawn.filter(({ name }) => name === device.name), "small");
  return offer && make("p", "order", quiet("An earlier device had this name. "), offer);
}
