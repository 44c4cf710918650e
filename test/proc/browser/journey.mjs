// From an empty site to a plotted reading and an acknowledged alarm. Only the sensor is outside the page.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { openTab, PHONE } from "./scenes.mjs";

const MARKUP = '<img src="x">';

async function journey({ page, press, fill, submit, shows, go, snap }, name) {
  await shows("h1", "All is well");
  await shows("#content", "From a sensor to an alarm");
  await snap(`${name}-1-empty`);
  await press("Add a device");
  await fill({ Id: "freezer", Name: `Cellar ${MARKUP}` });
  await snap(`${name}-2-add`);
  await press("Add", "dialog");
  const [program, ...words] = (await page.locator("dialog .block").textContent()).split(" ");
  const measure = (value) => execFileSync(program, [...words.slice(0, -1), value, "-q", 1]);
  await snap(`${name}-3-secret`);
  await press("Open its page", "dialog");
  await shows(".topics", "Nothing has come");
  measure(-18);
  await press("Store as series");
  await snap(`${name}-4-link`);
  await submit("Store");
  await shows(".topics", "stored as temp");
  measure(-18.5);
  await shows(".reading .legend", /^-18.5/);
  await press("Add a rule");
  await press("Add the rule", "dialog");
  await shows("dialog .note", "Give a limit");
  await snap(`${name}-5-rule`);
  await submit("Add the rule", { Above: "-15" });
  await press("Publish");
  await submit("Publish", { Topic: "devices/freezer/temp", Payload: "-11.5" });
  await page.waitForFunction(() => document.querySelector(".plot").plot.lines[0].periods.length === 1);
  await shows(".reading .legend", /^-11.5/);
  assert.deepEqual(await page.locator(".plot").evaluate(({ plot }) => plot.lines[0].limits), [-15]);
  await snap(`${name}-6-device`);
  await go("Site");
  await shows("h1", "1 alarm firing");
  await shows(".alarm", `Cellar ${MARKUP}: temp is -11.5`);
  await snap(`${name}-7-alarm`);
  const { height } = await page.getByRole("button", { name: "Acknowledge" }).boundingBox();
  assert.ok(name !== "phone" || height >= 44, "the button is too small for a finger");
  await page.getByRole("button", { name: "Acknowledge" }).tap();
  await submit("Acknowledge", { Comment: `door ${MARKUP} é` });
  await shows(".alarm", new RegExp(`warning, acknowledged.*default: door ${MARKUP} é`));
  await shows("h1", "1 alarm acknowledged");
  measure(-19);
  await shows("h1", "All is well");
}

// What was made can be removed.
async function undo({ press, submit, shows, go }) {
  await go("Rules");
  await shows("tbody tr", 'temp{device="freezer"} > -15');
  await press("Remove");
  await submit("Remove");
  await shows("#headline", "0 rules");
  await go("Topics");
  await shows("tbody tr", "SERIES temp");
  await press("Remove");
  await submit("Remove");
  await go("Devices");
  await go("freezer", "#content");
  await press("Publish"); // a node forgets topics that no page has asked for in a while
  await submit("Publish", { Topic: "devices/freezer/temp", Payload: "-19" });
  await shows(".topics", "Store as series");
  await press("Remove");
  await submit("Remove");
  await shows("h1", "No devices yet");
}

// No user has a password here, so the first form asks for the login.
export async function atTheDesk(port) {
  const tab = await openTab();
  await tab.play([() => tab.page.goto(`http://127.0.0.1:${port}/`), () => journey(tab, "desktop"), () => undo(tab)]);
}

async function zoomByFinger({ page, go, shows }) {
  await go("Series");
  await shows(".legend", /^-19 ?\d+.(s|min) ago/);
  await page.locator(".area").scrollIntoViewIfNeeded();
  const { x, y } = await page.locator(".area").boundingBox(), screen = await page.context().newCDPSession(page);
  for (const [type, ...at] of [["touchStart", 100], ["touchMove", 150], ["touchMove", 200], ["touchEnd"]]) {
    await screen.send("Input.dispatchTouchEvent", { type, touchPoints: at.map((offset) => ({ x: x + offset, y: y + 100 })) });
  }
  await shows(".choices", "Zoom out");
}

// This phone's clock is a day behind, which must not move the plots.
export async function onThePhone(port) {
  const tab = await openTab(PHONE), { page, shows, logIn } = tab;
  async function enter() {
    await page.addInitScript(() => (Date.now = ((now) => () => now() - 864e5)(Date.now)));
    await page.goto(`http://127.0.0.1:${port}/`);
    await shows("h1", "Log in");
    await logIn("", "sésame");
  }
  await tab.play([enter, () => journey(tab, "phone"), () => zoomByFinger(tab)]);
}
