// Publishing, making and ending links, and closing a client's connection.
import { openForm } from "./dialog.js";
import { code, text } from "./elements.js";
import { action } from "./rights.js";

const DAY_MS = 864e5;
const required = { required: "" };

/** @param {string} topic */
const publish = (topic) => openForm({
  title: "Publish a message", verb: "Publish",
  fields: [
    { name: "topic", label: "Topic", value: topic, attributes: required },
    { name: "payload", label: "Payload", rows: 3, attributes: { placeholder: '21.5, or {"temp": 21.5}' } },
    { name: "retain", label: "Retained", options: [["", "No: only for those who listen"], ["yes", "Yes: also for those who subscribe later"]] },
  ],
  run: (values, act) => act(["MQTT", "PUBLISH", values.topic, values.payload, "QOS", 1, ...(values.retain ? ["RETAIN"] : [])]).then(() => "Published."),
});

/** @param {string} words @param {string} topic */
export const drawPublish = (words, topic) => action(["MQTT", "PUBLISH", topic || "topic", ""], words, () => publish(topic));

// Below devices/, one link serves all devices, and gives the label by which a device's page finds its series.
/** @param {string} topic */
function proposalFor(topic) {
  const levels = topic.split("/"), own = levels[0] === "devices" && levels.length > 1;
  const name = (levels.slice(own ? 2 : 0).findLast(Boolean) ?? "reading").replace(/\W+/g, "_").replace(/^\d/, "_$&");
  return { filter: own ? ["devices", "+", ...levels.slice(2)].join("/") : topic, name, labels: own ? "device" : "" };
}

/** @param {string} topic */
export function addLink(topic) {
  const { filter, name, labels } = proposalFor(topic);
  openForm({
    title: "Store as series", about: "Each number in these topics' messages becomes a series, from the next message on.", verb: "Store",
    fields: [
      { name: "filter", label: "Topics", value: filter, hint: "A + stands for any one level.", attributes: required },
      { name: "labels", label: "Labels", value: labels, hint: "A name for each +. Call a device's id device, and its page shows the series." },
      { name: "name", label: "Name of the series", value: name, half: true, attributes: required },
      { name: "days", label: "Keep for (days)", half: true, attributes: { type: "number", min: 1, placeholder: "while there is room" } },
    ],
    async run(values, act) {
      const names = values.labels.split(/[ ,]+/).filter(Boolean);
      await act(["MQTT", "LINK", values.filter, "SERIES", values.name, ...(values.days ? ["RETENTION", Number(values.days) * DAY_MS] : []),
        ...(names.length ? ["LABELS", ...names] : [])]);
      return "The next message will be stored.";
    },
  });
}

// `words` are those of MQTT LINK.
/** @param {string[]} words */
export const removeLink = (words) => openForm({
  title: "Remove this link", about: [code(words.join(" ")), ". What it has stored stays."], verb: "Remove", danger: true,
  run: (_, act) => act(["MQTT", "UNLINK", ...words.slice(0, 3)]).then(() => "Removed."),
});

/** @param {string} id */
const kick = (id) => openForm({
  title: ["Kick ", text(id, 120)], about: "Its connection is closed. It may connect again.", verb: "Kick", danger: true,
  fields: [{ name: "forget", label: "Its stored session", options: [["", "Stays"], ["yes", "Ends, with its subscriptions and queued messages"]] }],
  run: ({ forget }, act) => act(["MQTT", "KICK", id, ...(forget ? ["FORGET"] : [])]).then(() => "Kicked."),
});

/** @param {string} id */
export const drawKick = (id) => action(["MQTT", "KICK", ""], "Kick", () => kick(id), "small");
