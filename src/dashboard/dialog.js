// The form in which every change is made. It lies outside the views, so no refresh disturbs what is being typed.
import { act, loginOf, session } from "./client.js";
import { button, decode, encode, make, problem, quiet } from "./elements.js";

const DONE_MS = 4000, SECRET_BYTES = 16;
const LOGIN = [
  { name: "login", label: "Your user name", attributes: { placeholder: "default", autocomplete: "username" } },
  { name: "password", label: "Your password", hint: "A change needs a login. Leave this empty if the user has no password.",
    attributes: { type: "password", autocomplete: "current-password" } },
];

const dialog = document.querySelector("dialog"), done = document.querySelector("#done");
/** @type {number} */
let doneTimer;

// `options` are pairs of a value and its words. With `rows` the field takes several lines. With `only` it is there
// only while the form's first field has that value.
/** @param {Field} field */
function drawField({ name, label, hint, value = "", options, suggestions, rows, half, attributes }) {
  const common = { name, autocapitalize: "none", autocomplete: "off", spellcheck: false, ...(suggestions && { list: "suggestions" }), ...attributes };
  const field = options ? make("select", common, options.map(([one, words]) => make("option", { value: one, ...(one === value && { selected: "" }) }, words)))
    : rows ? make("textarea", { ...common, rows }, decode(value)) : make("input", { ...common, value: decode(value) });
  return make("div", half ? "field half" : "field", make("label", "", make("span", "", label), field), hint && quiet(hint),
    suggestions && make("datalist", { id: "suggestions" }, suggestions.map((one) => make("option", { value: decode(one) }))));
}

/** @param {HTMLFormElement} form @param {Field[]} fields */
function showChosen(form, fields) {
  for (const { name, only } of fields.filter((field) => field.only)) {
    const field = /** @type {HTMLInputElement} */ (form.elements.namedItem(name)), first = /** @type {HTMLSelectElement} */ (form.elements[0]);
    field.disabled = /** @type {HTMLElement} */ (field.closest(".field")).hidden = first.value !== only;
  }
}

/** @param {ArrayBuffer | Uint8Array} bytes */
export const hex = (bytes) => Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
export const randomSecret = () => hex(crypto.getRandomValues(new Uint8Array(SECRET_BYTES)));

/** @param {string} words */
function say(words) {
  done.textContent = words;
  clearTimeout(doneTimer);
  doneTimer = setTimeout(() => (done.textContent = ""), DONE_MS);
}

export const closeForm = () => dialog.close();

// `run` gets the fields' values as bytes, and a function that sends a command. It returns a line that says what was done, or the
// elements that take the form's place. What it throws is shown, and the form stays as it was filled in. A `local` form sends nothing.
/** @param {Form} form */
export function openForm({ title, about, fields = [], verb, danger, local, run }) {
  const outcome = make("div", { role: "alert" }), submit = make("button", danger ? "primary bad" : "primary", verb);
  const form = make("form", "", make("h2", { id: "question" }, title), about && make("p", "quiet", about),
    make("div", "fields", [...fields, ...(session || local ? [] : LOGIN)].map(drawField)), outcome, make("div", "buttons", button("Cancel", closeForm), submit));
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const typed = /** @type {Texts} */ (Object.fromEntries(new FormData(form))), login = session ?? loginOf(typed.login, typed.password);
    submit.disabled = true;
    try {
      const result = await run(Object.fromEntries(fields.map(({ name }) => [name, encode(typed[name] ?? "")])), (command) => act(command, login));
      if (typeof result === "string") {
        if (form.isConnected) closeForm();
        say(result);
      } else {
        show(result); // even if the form was closed meanwhile: it may be a secret that is shown only once
      }
      if (!local) dispatchEvent(new CustomEvent("changed", { detail: login }));
    } catch (error) {
      outcome.replaceChildren(problem(error));
      if (!form.isConnected) say(decode(error.message));
    }
    submit.disabled = false;
  });
  form.addEventListener("change", () => showChosen(form, fields));
  showChosen(form, fields);
  show([form]);
}

// For a form without fields, which opens only if it has to ask for a login.
/** @param {Omit<Form, "run"> & { run: (values: Texts, act: Act) => Promise<string> }} form */
export async function actAtOnce(form) {
  if (!session) return openForm(form);
  try {
    say(await form.run({}, act));
  } catch (error) {
    show([make("h2", { id: "question" }, form.title), problem(error), make("div", "buttons", button("Close", closeForm))]);
  }
  dispatchEvent(new CustomEvent("changed", { detail: session }));
}

/** @param {Element[]} elements */
function show(elements) {
  dialog.replaceChildren(...elements);
  dialog.setAttribute("aria-labelledby", "question");
  if (!dialog.open) dialog.showModal();
}

dialog.addEventListener("close", () => dialog.open || dialog.replaceChildren());
