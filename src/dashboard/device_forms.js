// Adding, naming and removing a device, and setting its desired state.
import { ask, fieldsOf, literally } from "./client.js";
import { closeForm, hex, openForm, randomSecret } from "./dialog.js";
import { readDirectory } from "./directory.js";
import { address, button, facts, make, nothing, problem, text } from "./elements.js";
import { declareProfile, FAMILIES, plainPortOf, prepareProfile, setupOf } from "./profiles.js";
import { action } from "./rights.js";
import { drawCertificateLink } from "./users.js";

// The secret is made here, and only its hash is sent.
async function makeSecret() {
  if (!crypto.subtle) throw new Error("A browser makes a secret only on a page with HTTPS: use skein device add.");
  const secret = randomSecret();
  return { secret, hash: hex(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(secret))) };
}

// This node's port for MQTT, if it has one and the user may know.
const portOf = () => ask(["CONFIG", "GET", "mqtt-port"]).then(([, port]) => Number(port), () => 0);

/** @param {{ id: string, secret: string, port: number, tls: boolean, profile?: Profile, failure?: Error }} login */
function drawLogin({ id, secret, port, tls, profile, failure }) {
  const selectable = (/** @type {string} */ words) => make("code", "selectable", words), host = location.hostname.replace(/^\[|\]$/g, "");
  const line = `mosquitto_pub -h ${host}${port ? ` -p ${port}` : ""}${tls ? " --cafile ca.crt" : ""} -u ${id} -P ${secret} -t devices/${id}/temp -m 21.5`;
  const open = () => {
    closeForm();
    location.hash = address({ id }, "devices");
  };
  return [
    make("h2", { id: "question" }, `${id} is added`), nothing("Put these into its firmware. The secret is shown only this once."),
    facts([["Broker", selectable(port ? `${location.hostname}:${port}` : host)], ["User", selectable(id)], ["Password", selectable(secret)],
      ["Its topics", !profile && selectable(`devices/${id}/#`)], ["Certificate", tls && drawCertificateLink()]]),
    make("h3", "", profile ? "In the device" : "To try it"),
    make("div", { class: "block", tabindex: 0 }, profile ? make("code", "setup", setupOf(profile, { id, host, port: port || "PORT", password: secret })) : selectable(line)),
    profile && tls && nothing("This port needs TLS. Turn that on in the device, or give the site a port without it."), failure && problem(failure),
    make("div", "buttons", button("Open its page", open, "primary")),
  ].filter(Boolean);
}

// `skein` takes a name in place of an id, but an id comes first. A user who may not search is let through.
/** @param {"ID" | "NAME"} field @param {string} word @param {string} id */
async function refuseClash(field, word, id) {
  /** @type {["DEVICE", "FIND", ...Word[]]} */
  const command = ["DEVICE", "FIND", field, literally(word), "FULL"];
  /** @type {Device[]} */
  const found = word ? await ask(command).then((list) => list.map(fieldsOf), () => []) : [];
  if (found.some((other) => other.id !== id && (field === "ID" ? other.id : other.name) === word))
    throw new Error(`Another device has this ${field === "ID" ? "name as its id" : "id as its name"}, so commands would mix the two up.`);
}

const addDevice = () => openForm({
  title: "Add a device", verb: "Add",
  fields: [
    { name: "id", label: "Id", hint: "Also its user name. Letters, digits and _ - . : @", attributes: { required: "", pattern: "[\\w.:@\\-]{1,128}" } },
    { name: "name", label: "Name", attributes: { placeholder: "optional" } },
    { name: "family", label: "Profile", hint: "It gives a bought device its rights, readings and switches.", options: [["", "None: my own firmware"], ...FAMILIES] },
    { name: "kind", label: "Kind", half: true, attributes: { placeholder: "sensor" } },
    { name: "place", label: "Place", half: true, attributes: { placeholder: "plant/hall2" } },
    { name: "every", label: "Wakes every (seconds)", hint: "Only for a device that sleeps between its messages.", attributes: { type: "number", min: 1 } },
  ],
  async run({ id, family, ...options }, act) {
    await refuseClash("NAME", id, id);
    await refuseClash("ID", options.name, id);
    const { secret, hash } = await makeSecret(), plain = family && await plainPortOf(), port = plain || await portOf();
    const profile = family && await prepareProfile(family, id, act);
    await act(["DEVICE", "ADD", id, "SHA256", hash, ...Object.entries({ ...options, user: profile.user }).filter(([, value]) => value).flat()]);
    const failure = profile && await declareProfile(profile, id, act).catch((error) => error); // the secret must be shown all the same
    return drawLogin({ id, secret, port, tls: !plain && location.protocol === "https:", profile, failure });
  },
});

/** @param {string} [style] */
export const drawAddDevice = (style) => action(["DEVICE", "ADD", "id"], "Add a device", addDevice, style);

/** @param {Device} device */
export async function editDevice(device) {
  const places = [...new Set((await readDirectory().catch(() => /** @type {Device[]} */ ([]))).map(({ place }) => place).filter(Boolean))];
  /** @param {DeviceText} name @param {string} label @param {Partial<Field>} [more] */
  const field = (name, label, more) => ({ name, label, value: device[name] ?? "", ...more });
  openForm({
    title: ["Edit ", text(device.id)], verb: "Save",
    fields: [field("name", "Name"), field("place", "Place", { half: true, suggestions: places }), field("kind", "Kind", { half: true })],
    async run(values, act) {
      const changes = Object.entries(values).filter(([name, value]) => value !== (device[/** @type {DeviceText} */ (name)] ?? ""));
      if (values.name !== device.name) await refuseClash("ID", values.name, device.id);
      if (changes.length) await act(["DEVICE", "SET", device.id, ...changes.flat()]);
      return "Saved.";
    },
  });
}

/** @param {string} id */
export const removeDevice = (id) => openForm({
  title: ["Remove ", text(id)], about: "Its login, twin and session end. Its readings stay.", verb: "Remove", danger: true,
  async run(_, act) {
    await act(["DEVICE", "DEL", id]);
    location.hash = "devices";
    return "Removed.";
  },
});

// The patch starts as the present state, so the change is refused if somebody else has changed that meanwhile.
/** @param {Device} device */
export const desire = (device) => openForm({
  title: ["Desired state of ", text(device.id)], verb: "Set",
  fields: [{ name: "patch", label: "JSON", rows: 7, value: device.desired, hint: "Members that you leave out stay as they are, and null removes one." }],
  run: ({ patch }, act) => act(["DEVICE", "DESIRE", device.id, patch, "IFVERSION", device["desired-version"]]).then(() => "The desired state is set."),
});
