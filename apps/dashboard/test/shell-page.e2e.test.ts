import type { Page } from "playwright-core";
import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import {
  accessibilityProblems,
  countActions,
  overflowPx,
  routeOf,
  screenshot,
} from "./support/inspection.ts";
import { startPrefixingProxy } from "./support/prefixing-proxy.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite();

const paramOf = (page: Page, name: string): string | null =>
  new URLSearchParams(page.url().split("?")[1]).get(name);

it("shows 03:00 to 04:00 within three actions, keeps it across views, and goes back", async () => {
  const page = await site.open("#/", { timezoneId: "Asia/Shanghai" });
  const picker = page.getByRole("button", { name: "Time range" });
  const actions = await countActions(page);
  await picker.click();
  await screenshot(page, "time-picker");
  await page.getByRole("textbox", { name: "From" }).fill("03:00-04:00");
  await page.keyboard.press("Enter");
  await picker.getByText("03:00 – 04:00").waitFor();
  expect(await actions()).toBe(3);
  expect(await picker.textContent()).toContain("UTC+8");

  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Cluster" }).click();
  await expect.poll(() => page.title()).toBe("Cluster · mon");
  await expect.poll(() => page.evaluate(() => document.activeElement?.tagName)).toBe("H1");
  expect([paramOf(page, "from")?.slice(11), paramOf(page, "tz")]).toEqual(["19:00:00Z", "Asia/Shanghai"]);
  await page.goBack();
  await page.goBack();
  await picker.getByText("Last 1").waitFor();
});

it("copies a link with the time frozen, also without the clipboard API", async () => {
  const page = await site.open("#/cluster?from=now-15m&to=now");
  await page.evaluate(() => Object.defineProperty(navigator, "clipboard", { value: undefined }));
  await page.getByRole("button", { name: "Copy link" }).click();
  await page.getByText("Link copied").waitFor();
  await page.keyboard.press("/");
  const field = page.getByRole("dialog").getByRole("combobox");
  await field.press("ControlOrMeta+v");
  const [, from, to] = /#\/cluster\?from=(.+Z)&to=(.+Z)&tz=UTC$/.exec(await field.inputValue())!;
  expect(Math.round((Date.parse(to!) - Date.parse(from!)) / 60_000)).toBe(15);
});

it("finds hosts and metrics in the command palette, by the keyboard", async () => {
  const page = await site.open("#/cluster");
  const field = page.getByRole("dialog").getByRole("combobox");
  await page.keyboard.press("Control+k");
  await field.fill("db-us-02");
  await field.press("Enter");
  await expect.poll(() => routeOf(page)).toBe("#/hosts/db-us-02");
  await page.keyboard.press("/");
  await field.fill("requests http");
  await page.getByRole("option", { name: "http_requests_total" }).waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await field.press("Enter");
  await expect.poll(() => routeOf(page)).toContain("#/explore?metric=http_requests_total");
});

it("lets the keyboard skip the navigation", async () => {
  const page = await site.open("#/hosts");
  await page.getByText("web-eu-01").first().waitFor();
  await page.keyboard.press("Tab");
  expect(await page.locator(":focus").textContent()).toBe("Skip to the content");
  await page.keyboard.press("Enter");
  expect(await page.locator("main h1:focus").textContent()).toBe("Hosts");
});

it("speaks the browser's language, remembers another one, and fits a phone", async () => {
  const page = await site.open("#/nowhere", {
    locale: "zh-CN",
    colorScheme: "dark",
    viewport: { width: 390, height: 800 },
  });
  await page.getByRole("heading", { name: "页面不存在" }).waitFor();
  await page.getByRole("button", { name: "时间范围" }).click();
  await screenshot(page, "phone");
  expect(await overflowPx(page)).toBe(0);
  expect(await accessibilityProblems(page)).toEqual([]);
  await page.getByRole("button", { name: "English" }).click();
  await page.reload();
  await page.getByRole("heading", { name: "Page not found" }).waitFor();
  expect(await page.locator("html").getAttribute("lang")).toBe("en");
});

it("works behind a proxy under a path prefix, with and without a trailing slash", async () => {
  using proxy = await startPrefixingProxy(site.broker.httpUrl, "/tools/mon");
  const page = await site.visitor.open(`${proxy.origin}/tools/mon`, "#/hosts");
  await page.getByText("web-eu-01").first().waitFor();
  expect(site.visitor.complaints).toEqual([]);
  await page.goto(`${proxy.origin}/tools/mon#/hosts?from=now-6h`, { waitUntil: "commit" });
  await page.getByText("web-eu-01").first().waitFor();
  expect(page.url()).toBe(`${proxy.origin}/tools/mon/#/hosts?from=now-6h&to=now&tz=UTC`);
  // The browser may request the assets before it follows the redirect.
  site.visitor.excuse(/404|MIME type/);
});

it("is served with a policy that allows nothing unsafe", async () => {
  const policy = (await fetch(site.broker.httpUrl)).headers.get("content-security-policy");
  expect(policy).toMatch(/^default-src 'self';.*script-src 'self' 'sha256-[^']+'$/);
  expect(policy).not.toContain("unsafe");
});

it("follows the system's theme, and remembers another one", async () => {
  const page = await site.open("", { colorScheme: "dark" });
  const background = (): Promise<string> =>
    page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const dark = await background();
  await page.emulateMedia({ colorScheme: "light" });
  await expect.poll(background).not.toBe(dark);
  const button = page.getByRole("button", { name: "Theme" });
  await button.click();
  await button.click();
  await expect.poll(background).toBe(dark);
  await page.reload();
  await expect.poll(background).toBe(dark);
});

it("says that its data is stale while the broker is gone, and recovers by itself", async () => {
  const page = await site.open("#/hosts");
  await page.getByText("web-eu-01").first().waitFor();
  await site.broker.kill();
  await page.getByText("Stale data.").waitFor();
  expect(await page.locator("main").getAttribute("class")).toBe("outdated");
  expect(await page.title()).toBe("No answer · mon");
  expect(await page.getByText("web-eu-01").first().count(), "the last data stays").toBe(1);
  site.broker = await site.broker.restart();
  await page.getByText("Stale data.").waitFor({ state: "detached" });
});

describe("a broker that requires a token", () => {
  it("makes the page ask for it, and then shows the data", async () => {
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using guarded = await BrokerProcess.start({ args: ["--set", `access.adminToken=${token}`] });
    const page = await site.visitor.open(guarded.httpUrl, "#/");
    await page.getByText("The broker asks for a token").waitFor();
    await page.getByPlaceholder("mon_…").fill(token);
    // Browsers log refused requests as errors.
    expect(site.visitor.complaints.filter((text) => !text.includes("401"))).toEqual([]);
    site.visitor.complaints = [];
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("heading", { level: 1 }).waitFor();
    expect(await page.content()).not.toContain(token);
    site.visitor.complaints = site.visitor.complaints.filter((text) => !text.includes("401"));
  });

  it("says that a token is wrong, and takes the right one at once, however many were wrong", async () => {
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using guarded = await BrokerProcess.start({ args: ["--set", `access.adminToken=${token}`] });
    const page = await site.visitor.open(guarded.httpUrl, "#/");
    const show = async (text: string): Promise<void> => {
      await page.getByPlaceholder("mon_…").fill(text);
      await page.getByRole("button", { name: "Sign in" }).click();
    };
    await show(`${token.slice(0, -1)}y`);
    await page.getByText("The broker refuses this token").waitFor();
    await page.getByText("the token is not one of this cluster").waitFor();
    const throttled = page.getByText("too many wrong tokens came from this address");
    for (let attempt = 0; attempt < 50 && !(await throttled.isVisible()); attempt++)
      await show(`${token.slice(0, -1)}y`);
    await throttled.waitFor();
    await page.locator("[type=submit][aria-busy=false]").waitFor();
    expect(await page.title()).toBe("Token needed · mon");
    await show(token);
    await page.getByRole("heading", { level: 1 }).waitFor();
    site.visitor.complaints = site.visitor.complaints.filter((text) => !/401|429/.test(text));
  });
});
