// The users, and the certificate that their browsers and devices must trust.
import { ask, session } from "./client.js";
import { closeForm, openForm, randomSecret } from "./dialog.js";
import { button, card, facts, make, nothing, problem, quiet, text } from "./elements.js";
import { action } from "./rights.js";

// The first and the last are those of `skein user add`.
const VIEWER = "%R~* +@read +@connection -@admin +client|list +@status +mqtt|links topic-read=# topic-read=$skein/device/#".split(" ");
/** @type {[words: string, rights: string[]][]} */
const ROLES = [
  ["Only look", VIEWER],
  ["Look, switch devices and acknowledge alarms", [...VIEWER, "topic-write=$skein/device/+/desire", "+device|desire", "(~* +alarm|ack +alarm|shelve)"]],
  ["Change everything", ["~*", "&*", "+@all"]],
];

const addUser = () => openForm({
  title: "Add a user", verb: "Add",
  fields: [
    { name: "name", label: "Name", hint: "Letters, digits and _ - . @", attributes: { required: "", pattern: "[\\w.@\\-]{1,64}" } },
    { name: "role", label: "May", options: ROLES.map(([words], index) => [String(index), words]) },
  ],
  async run({ name, role }, act) {
    if ((await ask(["ACL", "USERS"])).includes(name)) throw new Error("There is a user of this name.");
    const password = randomSecret();
    await act(["ACL", "SETUSER", name, "on", `>${password}`, ...ROLES[Number(role)][1]]);
    return [make("h2", { id: "question" }, `${name} is added`), nothing("The password is shown only this once."),
      facts([["User", name], ["Password", make("code", "selectable", password)]]), make("div", "buttons", button("Done", closeForm, "primary"))];
  },
});

/** @param {string} name */
const removeUser = (name) => openForm({
  title: ["Remove the user ", text(name)], about: "Whatever logs in with it is cut off, and its rules and links may stop.", verb: "Remove", danger: true,
  run: (_, act) => act(["ACL", "DELUSER", name]).then(() => "Removed."),
});

// skein-setup saves the login of `admin` on each machine, for `sudo skein`.
/** @param {string} name */
const drawUser = (name) => make("div", "item row", text(name), name === session?.user ? quiet("you")
  : !["default", "admin"].includes(name) && action(["ACL", "DELUSER", ""], "Remove", () => removeUser(name), "small"));

export const drawCertificateLink = () => make("a", { href: "ca.crt", download: "ca.crt" }, "Download ca.crt");

/** @returns {Promise<View>} */
export async function users() {
  const list = await ask(["ACL", "USERS"]).then((names) => names.filter((name) => !/^(connector|profile):/.test(name)).map(drawUser), problem);
  return {
    title: "Users", detail: "People and programs log in as users. Devices have logins of their own.",
    buttons: action(["ACL", "SETUSER", ""], "Add a user", addUser, "primary"),
    cards: [card("wide users", "Who may log in", list), card("", "The site's certificate", location.protocol === "https:"
      ? [nothing("Browsers and devices need it to recognise this site."), make("p", "pager", drawCertificateLink())] : nothing("This page was opened without TLS, which needs none."))],
  };
}
