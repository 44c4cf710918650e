// An owner's first week, in Berlin. Only the devices are outside the page. Started by dashboard-home.py.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { call, callAll, KWH_AN_HOUR, MARKUP, openHouse, until } from "./house.mjs";
import { DESKTOP, finish, openTab, PHONE, setup } from "./scenes.mjs";

const { http, password, hook, devices, onPhone, thorough } = setup, base = `http://127.0.0.1:${http}/`, size = onPhone ? PHONE : DESKTOP;
const { page, press, fill, submit, logIn, shows, go, rows, snap, photograph, audit, play } = await openTab(size, { timezoneId: "Europe/Berlin", locale: "de-DE" });

const BOARD = "Strom & Wärme", passwords = { admin: password };
const within = (selector, words) => `${selector}:has-text("${words}")`;
let house;

async function look(name, audited = thorough) {
  if (!audited) return snap(`${devices}-${name}`);
  await photograph(`${devices}-${name}`, "light", "dark", audited);
  await page.setViewportSize(size);
}

async function openDevice(name) {
  await go("Home");
  await go(name, ".places");
  await shows("h1", name);
}

async function saved(scope) {
  const [file] = await Promise.all([page.waitForEvent("download"), press("CSV", scope)]);
  return readFileSync(await file.path(), "utf8").split("\r\n").slice(0, -1);
}

async function presentValues() {
  await page.goto(base);
  await logIn("admin", password);
  await shows("#content", "From a sensor to an alarm");
  house = await openHouse();
  await page.reload();
  await rows(".device", Math.min(devices, 24));
  await shows(".place", /^Living roomHeaterSwitch.*onPower.* ago807.6 W/);
  await shows(".device", /^FreezerTemperature[^L]*-18.5 °C$/);
  await shows(".present.old", /^GreenhouseTemperature · out of date, 6.h ago/);
  await rows(".present.old", 1);
  await shows(".device", /^BoilerTemperature.* ago57.5 °C$/);
  await shows(".present", `7 ${MARKUP}`);
  await look("home", true);
  if (!onPhone) await snap("picture", { clip: { x: 40, y: 0, width: 1200, height: 776 } });
  const boiler = house.keyOf("Boiler", "temperature");
  call("TS.ALTER", boiler, "VALID", "0,50");
  await page.reload();
  await shows(".device", /^BoilerTemperature.* agonot valid$/);
  call("TS.ALTER", boiler, "VALID", "");
}

async function search() {
  if (devices > 24) {
    await go("Next page", "#content");
    await shows("#content", `Devices 25 to 48 of ${devices}`);
    await look("second-page");
  }
  for (const [tab, label, found] of [["Devices", "Search devices", "tbody tr"], ["Home", "Device or place", ".device"]]) {
    await go(tab);
    await page.getByLabel(label).fill("living");
    await page.keyboard.press("Enter");
    await rows(found, 3);
  }
}

// The switch stays where it is until the device reports.
async function switches() {
  const heater = page.getByRole("switch", { name: "Heater: Switch" });
  await heater.tap();
  await shows(".order", "Switching to off");
  await until(() => house.commands.includes("Heater OFF"));
  assert.ok(await heater.isChecked());
  await house.report("Heater", { relay: "OFF", power: 0 });
  await page.getByRole("switch", { name: "Heater: Switch", checked: false }).waitFor();
  await rows(".order:not(.good)", 0);
  const [{ id, point }] = call("DEVICE", "ORDERS").orders;
  call("DEVICE", "WISH", "frost", id, JSON.stringify({ first: { [point]: "on" }, second: { [point]: "off" }, holds: 1 }), "QUIETLY");
  await shows(".order", "Set to off by hand; frost wants on");
  await snap(`${devices}-wanted`);
  await press("Resume");
  await submit("Resume");
  await until(() => house.commands.includes("Heater ON"));
  await house.report("Heater", { relay: "ON", power: 0 });
  await shows(".order", "The rule frost wants it on");
  call("DEVICE", "WISH", "frost");
  await house.report("Heater", { relay: "OFF", power: 0 });
  await go("Heater", ".places");
  await rows(".reading .word", 2);
  await press("Edit");
  await submit("Save", { Place: "Attic" });
  await shows("#headline", "Attic");
  await look("device");
}

async function appliances() {
  const row = (name) => within(".device", name), sends = (command) => until(() => house.commands.includes(command));
  await page.goto(base);
  await page.setViewportSize(PHONE);
  await shows(".device", /^RadiatorThermostat.*21.5 °Cset to 22 °CSet$/);
  const seen = await page.locator(".value b").evaluateAll((all) => all.filter((one) => one.getBoundingClientRect().bottom <= innerHeight).length);
  assert.ok(seen >= 6, `a phone's first screen has ${seen} values`);
  await page.setViewportSize(size);
  await shows(".device", /^Front doorLock.*agolockedUnlock/);
  await press("Set", row("Radiator"));
  assert.equal(await page.getByLabel("Set-point").getAttribute("max"), "35");
  await submit("Set", { "Set-point": "19.5" });
  await sends("Radiator 19.5");
  await house.report("Radiator", { setpoint: 19.5 });
  await press("Dim", row("Ceiling lamp"));
  await submit("Set", { Brightness: "254" });
  await sends('Ceiling lamp {"state":"ON","brightness":254}');
  await house.report("Ceiling lamp", { brightness: 254 });
  await shows(".device", /^Ceiling lamp.*on100 %/);
  await press("Sound", row("Siren"));
  await submit("Sound");
  await sends("Siren fire");
  await house.report("Blind", { state: "constructor", position: 70 }); // every object of JavaScript has that
  await shows(".device", /^Blind.*constructor/);
  await house.renewBlind();
  await press("Replace an old one");
  await submit("Replace");
  await shows("#headline", /cover · Kitchen/);
  await press("Stop");
  await sends("New blind STOP");
}

// The clocks go back in October, so one of its days has 25 hours.
async function energy() {
  const today = new Date(), year = today.getUTCFullYear() - (today.getUTCMonth() < 10 ? 1 : 0), meter = within(".reading", "Energy");
  await openDevice("Main meter");
  await press("Dates");
  await submit("Show", { "First day": `${year}-10-01`, "Last day": `${year}-10-31` });
  await shows(".legend", `${(31 * 24 + 1) * KWH_AN_HOUR} kWh in all, by the day`);
  const [head, ...days] = await saved(meter), longest = 31 - new Date(Date.UTC(year, 9, 31)).getUTCDay();
  assert.match(head, /^\ufeff"day \(Europe\/Berlin\)";"Energy .* \(kWh\)";"note"$/);
  assert.deepEqual(days, Array.from({ length: 31 }, (_, index) => `${year}-10-${String(index + 1).padStart(2, "0")};${index + 1 === longest ? "12,5" : "12"};`));
  await look("month");
  await press("Dates");
  await submit("Show", { "First day": `${year}-06-15`, "Last day": `${year}-10-14` });
  await shows(".legend", "by the month");
  const months = await saved(meter);
  assert.ok(months[1].startsWith(`${year}-06-15;`), months[1]);
  assert.equal(months.at(-1), `${year}-10-01;${14 * 24 * KWH_AN_HOUR};`);
  const chosen = await page.locator(".legend", { hasText: "by the month" }).first().locator("b").innerText();
  await go("All", ".choices");
  await page.locator(".legend", { hasText: chosen }).waitFor({ state: "detached" });
  await shows(".legend", "by the month");
  assert.ok((await saved(meter)).includes(`${year}-10-01;372,5;`));
  await press("Pin", meter);
  await submit("Pin", { Board: BOARD });
}

async function board() {
  await openDevice(MARKUP);
  assert.match((await saved(".reading"))[0], /;"'=<img src=""x"">/);
  await press("Pin");
  await submit("Pin", { Board: BOARD });
  await page.goto(`${base}#series?query=sum(power)`);
  await shows(".detail h2", "sum(power)");
  await press("Pin");
  await submit("Pin", { Board: BOARD });
  await go("Home");
  await go(BOARD, ".rooms");
  await rows(".reading .legend", 3);
  await look("board");
  await press("Unpin", within(".reading", "img"));
  await submit("Unpin");
  await rows(".reading", 2);
}

async function receivers() {
  await go("Connectors");
  await press("Add a receiver");
  await fill({ "Address of the topic": "my topic", Name: "phone" });
  await press("Add", "dialog");
  await shows("dialog .note", "The address is like");
  await submit("Add", { "Address of the topic": hook });
  await press("Add a receiver");
  await page.getByLabel("Send by").selectOption("mail");
  await fill({ "Mail server": new URL(hook).host, "User at": "me", "Its password": ' "a=b ', From: "site@example.org", Recipients: "a@example.org, b@example.org", Name: "post" });
  await look("receiver");
  await submit("Add");
  await shows("tbody tr", /^postnotify\w+Node 1/); // its machine has accepted it, though no mail server answers there
  await press("Remove", within("tr", "post"));
  await submit("Remove");
  await shows("tbody tr", /^phonenotifyready/);
  await press("Test");
  await press("Send", "dialog");
  await shows("dialog", "The message was taken");
  await press("Done", "dialog");
}

async function rules() {
  await openDevice("Front door");
  for (const [title, label] of [["Lock", "LOCKED"], ["Door", "closed"]]) {
    await press("Add a rule", within(".reading", title));
    await page.getByLabel("When it is").selectOption({ label });
    await submit("Add the rule", { "Name of the rule": label });
    await house.report("Front door", { lock: "LOCKED", door: "OFF" });
    await until(() => call("ALARM", "LIST", label).length === 1);
    call("RULE", "DROP", label);
  }
  await openDevice("Freezer");
  await press("Add a rule");
  await submit("Add the rule", { Above: "-10", Hysteresis: "1", "Name of the rule": "warm" });
  await go("Rules");
  await press("Edit", within("tr", "warm"));
  assert.equal(await page.getByLabel("Hysteresis").inputValue(), "1");
  await look("rule");
  await submit("Save", { Above: "-15", Hysteresis: "2.1", "Text of the alarm": "The freezer thaws" });
  await shows("tbody tr", /> -15clear at -17.1/);
}

// Saving a form that was not touched leaves any rule as it is.
async function rulesStay() {
  const definitions = [`WHEN "t < 2 or t > 8" CLEAR 3 7.5 PUBLISH t/t VALID -50 50 UNKNOWN OFF SAY "a\\nb" FOR 1001`, 'WHEN "a - b > 3" EVERY 1m', "WHEN a IDLE 10m STILL 1h",
    'WHEN "a == 1"', 'WHEN "a > 3" CHANGE 10m', "DEVICES KIND pump", "WHEN a BELOW 0 FOR 1m", "EXTERNAL SEVERITY info", "HEALTH FOR 1h",
    "SERIES FILTER k=t WINDOW 60000 AGGREGATION avg EVERY 30000 LATE 5 ABOVE 30 CLEAR 28 TO events MAXLEN 50 KEYS a* DESIRE d0 {} {}",
    `WHEN "a < 4" DESIRE heater '{"switch":"on"}' '{"switch":"off"}' SAFE off KEEP REFRESH 2m LEAST 1m 3m SWITCHONLY`];
  const read = () => call("RULE", "LIST", "x").map((rule) => ({ ...rule, state: 0, unknown: 0, waiting: 0, alarms: 0, events: 0, inputs: 0, absent: 0, absent_series: 0, remarks: 0 }));
  callAll(definitions.map((words, index) => `RULE CREATE x${index.toString(16)} ${words}`));
  const before = read();
  assert.equal(before.length, definitions.length);
  for (const { name } of before) {
    await press("Edit", within("tr", name));
    await submit("Save");
  }
  assert.deepEqual(read(), before);
  const heating = before.find(({ safe }) => safe);
  await press("Edit", within("tr", heating.name));
  await submit("Save", { Below: "5" });
  assert.deepEqual(read().find(({ safe }) => safe), { ...heating, when: "a < 5", below: "5", clear: "5" });
  callAll(before.map(({ name }) => `RULE DROP ${name}`));
}

async function users() {
  await go("Users");
  for (const [name, index] of [["guest", 0], ["anna", 1]]) {
    await press("Add a user");
    await fill({ Name: name });
    await page.getByLabel("May").selectOption({ index });
    await press("Add", "dialog");
    passwords[name] = await page.locator("dialog code").textContent();
    await press("Done", "dialog");
  }
  await look("users");
}

async function become(name) {
  await page.getByText("Log out").click();
  await logIn(name, passwords[name]);
}

async function viewer() {
  await house.report("Freezer", { temperature: -9 });
  await become("guest");
  const pages = [["home", "The freezer thaws"], ["devices?id=d15", "Twin"], ["rules", "clear at"], ["connectors", "phone"], ["series", "Newest"], ["users", "permissions"]];
  for (const [address, words] of pages) {
    await page.goto(`${base}#${address}`);
    await shows("#content", words);
    const buttons = await page.locator("#headline button, #content button").allTextContents();
    assert.deepEqual(buttons.filter((name) => !["CSV", "Dates"].includes(name)), [], address);
    if (thorough) await audit(address);
  }
}

// A notification's link opens in a tab of its own, which needs no second login.
async function alarm() {
  await become("anna");
  await go("Home");
  await page.getByRole("switch", { name: "Lathe" }).tap();
  await until(() => house.commands.includes("Lathe ON"));
  await house.report("Lathe", { relay: "ON" });
  const link = `${base}#alarms?rule=warm&id=${call("ALARM", "LIST", "warm")[0].id}`, other = await page.context().newPage();
  await other.goto(link);
  await other.getByText("This alarm is firing").waitFor();
  await other.close();
  await page.goto(link);
  await shows("h1", "This alarm is firing");
  await press("Acknowledge");
  await submit("Acknowledge", { Comment: "door shut" });
  await house.report("Freezer", { temperature: -18 });
  await shows("h1", "This alarm is over");
  await look("alarm");
  await go("Alarms");
  await shows(".past tr", /^The freezer thawswarm.*anna: door shut$/);
  await look("past");
}

async function setPoints() {
  await become("admin");
  call("DEVICE", "ADD", "pump", "VIA", "modbus:line");
  call("DEVICE", "REPORT", "pump", JSON.stringify({ $orders: { points: { speed: { low: "0", high: "100" } } } }));
  call("DEVICE", "WISH", "fill", "pump", JSON.stringify({ first: { speed: 60 }, second: { speed: 10 }, holds: 1 }));
  call("DEVICE", "DESIRE", "pump", JSON.stringify({ speed: 20 }));
  await page.goto(`${base}#devices?id=pump`);
  await shows(".set-points .item", /speed.*Set to 20 by hand; fill wants 60/);
  await snap(`${devices}-set-points`);
  await press("Resume");
  await submit("Resume");
  await shows(".set-points .item", "The rule fill wants it 60");
}

// dashboard-home.py makes these again with `skein`, and compares.
async function sameAsByTheShell() {
  await go("Devices");
  for (const [id, profile] of [["plug", "tasmota"], ["attic", "esphome"], ["shed", "esphome"]]) {
    await press("Add a device");
    await page.getByLabel("Profile").selectOption(profile);
    await fill({ Id: id });
    await press("Add", "dialog");
    await shows("dialog .setup", new RegExp(`127.0.0.1\\W+\\w+:? ${setup.plain}\\W+\\w+:? ${id}\\W+\\w+\\W+[0-9a-f]{32}`));
    if (id === "plug") await look("profile");
    await page.keyboard.press("Escape");
  }
  await page.evaluate((origin) => { // the test's own server stands in for Telegram
    const send = fetch, name = "X-Skein-Command";
    window.fetch = (path, options) => {
      options.headers[name] &&= options.headers[name].replaceAll("https://api.telegram.org", origin);
      return send(path, options);
    };
  }, new URL(hook).origin);
  await go("Connectors");
  for (const [kind, values] of Object.entries({
    slack: { "Address of the web hook": hook }, telegram: { "Token of the bot": "1:a", "Id of the chat": "7" },
    mail: { "Mail server": new URL(hook).host, "User at": "me", "Its password": "word", From: "site@example.org", Recipients: "a@example.org,b@example.org" },
  })) {
    await press("Add a receiver");
    await page.getByLabel("Send by").selectOption(kind);
    await page.getByLabel("Which alarms").selectOption("critical");
    await submit("Add", { ...values, Name: kind });
  }
}

await finish(play([presentValues, search, switches, appliances, energy, board, receivers, rules, rulesStay, users, viewer, alarm, setPoints, sameAsByTheShell]).finally(() => house?.close()));
