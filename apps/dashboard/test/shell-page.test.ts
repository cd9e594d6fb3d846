import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite();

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
}, 40_000);

describe("a broker that asks for a token", () => {
  it("is asked for when the page is opened, and then shows the data", async () => {
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using guarded = await BrokerProcess.start({ args: ["--set", `access.adminToken=${token}`] });
    const page = await site.visitor.open(guarded.httpUrl, "#/");
    await page.getByText("The broker asks for a token").waitFor();
    await page.getByPlaceholder("mon_…").fill(token);
    // What the broker refuses, browsers report as errors.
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
    await page.getByText("too many wrong tokens came from this address").waitFor();
    expect(await page.title()).toBe("Token needed · mon");
    await show(token);
    await page.getByRole("heading", { level: 1 }).waitFor();
    site.visitor.complaints = site.visitor.complaints.filter((text) => !/401|429/.test(text));
  });
});
