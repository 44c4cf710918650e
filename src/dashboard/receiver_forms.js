// Adding, testing and removing a receiver of alarms. The requests are those of `skein connector add NAME notify`
// (src/connectors/notify/kind.c), and test/proc/dashboard-home.py holds the two against each other.
import { zone } from "./calendar.js";
import { ask, askAll, fieldsOf } from "./client.js";
import { closeForm, openForm, randomSecret } from "./dialog.js";
import { button, make, text } from "./elements.js";
import { action } from "./rights.js";

const LEVEL = 5, CONNECTORS_MAX = 64, GATHER_MS = 30000, RECIPIENTS_MAX = 32;
const URL_FORM = /^([a-z+]+:\/\/(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?)([/?][\w/?&=%:@+,;~!$'()*.[\]-]*)?$/;

/** @param {string} name @param {string} label @param {string} only @param {string} placeholder @param {Attributes} [more] */
const needed = (name, label, only, placeholder, more) => ({ name, label, only, attributes: { required: "", placeholder, ...more } });
/** @type {Field[]} */
const FIELDS = [
  { name: "kind", label: "Send by", half: true, options: [["ntfy", "ntfy"], ["mail", "Mail"], ["telegram", "Telegram"], ["slack", "Slack"]] },
  { name: "severity", label: "Which alarms", half: true, options: [["", "All"], ["warning", "Warning and critical"], ["critical", "Only critical"]] },
  needed("topic", "Address of the topic", "ntfy", "https://ntfy.sh/a-name-that-nobody-guesses"),
  needed("hook", "Address of the web hook", "slack", "https://hooks.slack.com/services/…"),
  needed("token", "Token of the bot", "telegram", "123456:ABC…"), needed("chat", "Id of the chat", "telegram", "", { maxlength: 100 }),
  needed("server", "Mail server", "mail", "smtp+tls://mail.example.org"),
  { name: "user", label: "User at that server", only: "mail", half: true },
  { name: "secret", label: "Its password", only: "mail", half: true, attributes: { type: "password", autocomplete: "new-password" } },
  needed("from", "From", "mail", "site@example.org", { type: "email" }), needed("to", "Recipients", "mail", "me@example.org", { type: "email", multiple: "" }),
  { ...needed("name", "Name", undefined, "phone", { pattern: "[a-z0-9_\\-]{1,63}" }), hint: "Lower-case letters, digits, - and _" },
];

// The path of a URL is a secret, which no list shows.
/** @param {Texts} values */
function destinationOf({ kind, topic, hook, token, server, user, secret }) {
  const url = { ntfy: topic, slack: hook, telegram: `https://api.telegram.org/bot${token.trim()}/sendMessage`,
    mail: server.includes("://") ? server : `${/:465\s*$/.test(server) ? "smtps" : "smtp+tls"}://${server.trim()}` }[kind].trim();
  const [, origin = "", path = "/"] = url.match(URL_FORM) ?? [];
  if (kind !== "mail" && (!/^https?:/.test(origin) || path === "/")) throw new Error("The address is like https://HOST/PATH, without blanks or a user.");
  if (kind === "mail" && (!/^smtp(s|\+tls)?:/.test(origin) || path !== "/")) throw new Error("The mail server is like smtp+tls://HOST or smtps://HOST:PORT.");
  if (origin.startsWith("smtp:") && (user || secret)) throw new Error("A login for mail needs smtp+tls:// or smtps://.");
  return path === "/" ? { "--to": url } : { "--to": `${origin}/***`, "secret:to": url };
}

/** @param {Texts} values */
function settingsOf(values) {
  const { name, kind, severity, chat, from, to, user, secret } = values;
  const login = [["user", user], ["password", secret]].filter(([, value]) => value).map(([word, value]) => `${word}="${value}"\n`).join("");
  return Object.entries({
    ...destinationOf(values), "--recipe": kind !== "mail" && kind, "--chat": chat.trim(), "--from": from, "--recipients": to, "--severity": severity,
    "--credentials": login && `${name}.conf`, [`secret:file:${name}.conf`]: login, "--dashboard": location.origin, "--tz": zone,
  }).filter(([, value]) => value).flat();
}

/** @param {string} name */
const rightsOf = (name) => [`(+receiver|next +receiver|note +receiver|confirm +receiver|defer ~notify:${name})`, "(+xread ~alarms)", "(+rule|list ~health*)",
  "(+alarm|list ~*)", `(+get +set +publish +subscribe +readmode ~connector:${name} &connector:${name})`];
const readDefinitions = async () => (await ask(["CONNECTOR", "LIST"])).map(fieldsOf);

// The definition comes last, so the form can be sent again after any failure.
/** @param {Texts} values @param {Act} act */
async function define(values, act) {
  const { name, severity, to } = values, settings = settingsOf(values), password = randomSecret(), recipients = to ? [...new Set(to.split(","))] : ["hook"];
  if (recipients.length > RECIPIENTS_MAX) throw new Error(`A receiver has at most ${RECIPIENTS_MAX} recipients.`);
  if (fieldsOf(await ask(["NODE", "LEVEL"])).level < LEVEL) throw new Error("This site's upgrade is not finished: until then, use skein connector add.");
  const all = await readDefinitions(), [rules] = await askAll([["RULE", "LIST", "health"]]);
  if (all.some((one) => one.name === name)) throw new Error("There is a connector of this name.");
  if (all.length >= CONNECTORS_MAX) throw new Error(`There are ${CONNECTORS_MAX} connectors: remove one first.`);
  await act(["RECEIVER", "SET", `notify:${name}`, "STREAM", "alarms", "PREFIX", "", ...recipients.flatMap((one) => ["TO", one]),
    ...(severity ? ["SEVERITY", severity] : []), "GATHER", GATHER_MS]);
  if (Array.isArray(rules) && !rules.some((rule) => fieldsOf(rule).name === "health")) await act(["RULE", "CREATE", "health", "HEALTH", "REMIND", "4h"]);
  await act(["ACL", "SETUSER", `connector:${name}`, "reset", "on", `>${password}`, ...rightsOf(name)]);
  await act(["CONNECTOR", "SET", name, "kind", "notify", ...settings, "claim", `connector:${name}`, "notify-prefix", "", "notify-news", "yes",
    "rights", rightsOf(name).join(" "), "secret:password", password]);
  return "Added. Press Test to send a message.";
}

/** @param {string} name */
const tryOut = (name) => openForm({
  title: `Test ${name}`, about: "This machine sends one message.", verb: "Send",
  async run(_, act) {
    const { passed, answer } = fieldsOf(await act(["CONNECTOR", "TEST", name]));
    if (!passed) throw new Error(`It was not taken: ${answer}`);
    return [make("h2", { id: "question" }, "The message was taken"), make("p", "note good", text(answer)), make("div", "buttons", button("Done", closeForm, "primary"))];
  },
});

/** @param {string} name */
const remove = (name) => openForm({
  title: `Remove ${name}`, about: "No more alarms are sent there.", verb: "Remove", danger: true,
  async run(_, act) {
    const one = (await readDefinitions()).find((other) => other.name === name);
    if (one && !one["notify-news"]) throw new Error(`It has a queue of events, which would be lost: use skein connector remove ${name}.`);
    if (one) await act(["CONNECTOR", "REMOVE", name]);
    await act(["ACL", "DELUSER", `connector:${name}`]);
    await act(["RECEIVER", "DROP", `${one?.["notify-prefix"] ?? ""}notify:${name}`]);
    return "Removed.";
  },
});

export const drawAddReceiver = () => action([["CONNECTOR", "SET", "", "kind", "notify"], ["ACL", "SETUSER", ""]], "Add a receiver",
  () => openForm({ title: "Add a receiver", about: "It is told of alarms, and of the site's own troubles.", fields: FIELDS, verb: "Add", run: define }), "primary");

/** @param {string} name */
export const drawReceiverButtons = (name) => [action(["CONNECTOR", "TEST", name], "Test", () => tryOut(name), "small"), " ",
  action([["CONNECTOR", "REMOVE", name], ["ACL", "DELUSER", ""]], "Remove", () => remove(name), "small")];
