// What the dashboard's tests share: a browser whose tabs note all that a page must not do, and ways to wait and to look.
import assert from "node:assert/strict";
import axe from "axe-core";
import { chromium } from "playwright-core";

export const PHONE = { width: 360, height: 800 }, DESKTOP = { width: 1280, height: 800 };
export const setup = JSON.parse(process.argv[2]);

const browser = await chromium.launch({ executablePath: setup.browser, args: ["--disable-gpu", "--disable-quic"] });

export async function openTab(viewport = DESKTOP, options = {}) {
  const context = await browser.newContext({ viewport, hasTouch: true, ...options }), page = await context.newPage();
  context.setDefaultTimeout(60000);

  const problems = [];
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("console", (message) => /Content.Security.Policy|Trusted/.test(message.text()) && problems.push(message.text()));
  page.on("request", (request) => new URL(request.url()).hostname === "127.0.0.1" || problems.push(request.url()));
  page.on("dialog", (dialog) => dialog.accept());

  const press = (name, scope = "main") => page.locator(scope).getByRole("button", { name, exact: true }).first().click();

  async function fill(values) {
    for (const [label, value] of Object.entries(values)) await page.locator("dialog").getByLabel(label).first().fill(value);
  }

  async function submit(verb, values = {}) {
    await fill(values);
    await press(verb, "dialog");
    await page.locator("dialog").waitFor({ state: "hidden" });
  }

  async function logIn(user, password) {
    await page.locator("#login").getByLabel("User").fill(user);
    await page.locator("#login").getByLabel("Password").fill(password);
    await page.keyboard.press("Enter");
  }

  // The page as it is. It must fit the width, and no text from the cluster may have become an element.
  async function snap(name, options) {
    if (setup.screenshots) {
      await page.screenshot({ path: `${setup.screenshots}/${name}.png`, ...(options ?? { fullPage: !(await page.locator("dialog[open]").count()) }) });
    }
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
    assert.equal(await page.locator("main img, dialog img").count(), 0);
  }

  async function audit(name) {
    if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"], preload: false }));
    for (const { id, impact, nodes } of violations) if (["serious", "critical"].includes(impact)) problems.push(`${name}: ${id} at ${nodes[0].html}`);
  }

  // A part of a tab has its link only while that tab is open.
  async function go(name, scope) {
    const parts = !scope && page.locator("#parts div", { hasText: name });
    if (parts && await parts.count()) await page.locator(`#tabs [href="${await parts.locator("a").first().getAttribute("href")}"]`).click();
    await page.locator(scope ?? "nav").getByRole("link", { name }).first().click();
  }

  async function photograph(name, desktop = "light", phone = "dark", audited = Boolean(process.env.SKEIN_LONG)) {
    for (const [device, size, colorScheme] of [["phone", PHONE, phone], ["desktop", DESKTOP, desktop]]) {
      await page.setViewportSize(size);
      await page.emulateMedia({ colorScheme });
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
      await snap(`${name}-${device}`);
      if (audited) await audit(`${name}-${device}`);
    }
  }

  async function play(scenes) {
    try {
      for (const scene of scenes) await scene();
      assert.deepEqual(problems, []);
    } catch (error) {
      console.log(await page.innerText("body"), problems);
      throw error;
    } finally {
      await page.close();
    }
  }

  return {
    page, press, fill, submit, logIn, snap, photograph, audit, go, play,
    shows: (selector, hasText) => page.locator(selector, { hasText }).filter({ visible: true }).first().waitFor(),
    rows: (selector, wanted) => page.waitForFunction(([all, count]) => document.querySelectorAll(all).length === count, [selector, wanted]),
  };
}

// Tabs that play at the same time.
export const finish = (...plays) => Promise.all(plays).finally(() => browser.close());
