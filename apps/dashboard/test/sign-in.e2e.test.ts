import type { ServerResponse } from "node:http";
import { AccessRole } from "@mon/proto";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { routeOf, screenshot } from "./support/inspection.ts";
import { startPrefixingProxy } from "./support/prefixing-proxy.ts";
import { setUpSite } from "./support/site.ts";

const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
const args = ["--set", `access.adminToken=${token}`];
const asAdmin = { headers: { authorization: `Bearer ${token}` } };
const site = setUpSite({ args, hasFleet: false });

async function signIn(page: Page, text: string, expected = "Signed in as"): Promise<void> {
  await page.getByPlaceholder("mon_…").fill(text);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByText(expected).waitFor();
}

it("signs all tabs in and out, through a load balancer with a path prefix", async () => {
  await using second = await BrokerProcess.start({ args });
  using proxy = await startPrefixingProxy([site.broker.httpUrl, second.httpUrl], "/mon");
  const page = await site.visitor.open(`${proxy.origin}/mon`, "#/settings");
  const tab = await page.context().newPage();
  await tab.goto(page.url());
  await tab.getByText("The broker asks for a token").waitFor();
  await signIn(page, token);
  await tab.getByText("Signed in as").waitFor();
  const stored = await page.context().storageState();
  expect(stored.cookies).toMatchObject([{ path: "/mon", httpOnly: true, sameSite: "Strict" }]);
  expect(JSON.stringify(stored)).not.toContain(token.slice(-43));
  expect(await page.evaluate(async () => (await fetch("api/v1/labels")).status)).toBe(401);

  await tab.getByRole("button", { name: "Sign out" }).click();
  for (const each of [page, tab]) await each.getByText("The broker asks for a token").waitFor();
  expect(await page.context().cookies()).toEqual([]);
  site.visitor.excuse(/401/);
});

it("explains why an agent cannot sign in, and ends the sign-in of a revoked token", async () => {
  const { admin } = site.broker;
  const agent = await admin.createToken({ role: AccessRole.AGENT }, asAdmin);
  const reader = await admin.createToken({ role: AccessRole.READER, note: "Ann" }, asAdmin);
  const page = await site.open("#/settings");
  await signIn(page, agent.token, "The console needs the token of a reader");
  await signIn(page, reader.token, "Signed in as Ann (Reader)");
  await admin.revokeToken({ id: reader.info!.id }, asAdmin);
  await page.getByText("Your sign-in has ended").waitFor();
  // The broker would count further requests as guesses, and throttle the address.
  await expect(page.waitForRequest(/Status$/, { timeout: 3_000 })).rejects.toThrow("Timeout");
  await signIn(page, token);
  site.visitor.excuse(/401|403|429/);
});

it("reloads when a sign-in proxy's cookie has expired, and returns to the same view", async () => {
  let isExpired = false;
  using proxy = await startPrefixingProxy(site.broker.httpUrl, "/mon", ({ url }, response) => {
    if (url === "/login")
      response.writeHead(200, { "content-type": "text/html" }).end('<a href="/mon/">Continue</a>');
    else if (isExpired) response.writeHead(302, { location: "/login" }).end();
  });
  const page = await site.visitor.open(`${proxy.origin}/mon`, "#/settings/intake");
  await signIn(page, token);
  isExpired = true;
  await page.waitForURL(/login/);
  isExpired = false;
  await page.getByRole("link", { name: "Continue" }).click();
  await page.getByText("Signed in as").waitFor();
  expect(routeOf(page)).toBe("#/settings/intake");
  site.visitor.excuse(/401|404/);
});

it.each<[string, (response: ServerResponse) => void]>([
  ["401", (response) => response.writeHead(401, { "content-type": "application/json" }).end("{}")],
  ["a page", (response) => response.writeHead(200, { "content-type": "text/html" }).end("Sign in")],
])("reloads only once while a proxy keeps answering calls with %s", async (_name, refuse) => {
  let loads = 0;
  let pollsSinceLoad = 0;
  using proxy = await startPrefixingProxy(site.broker.httpUrl, "/mon", ({ method, url }, response) => {
    if (url === "/mon/") [loads, pollsSinceLoad] = [loads + 1, 0];
    if (url?.endsWith("/Status")) pollsSinceLoad++;
    if (method === "POST") refuse(response);
  });
  const page = await site.visitor.open(`${proxy.origin}/mon`, "#/");
  await expect.poll(() => loads > 1 && pollsSinceLoad > 1, { timeout: 60_000 }).toBe(true);
  await page.getByRole("banner").getByText("asks you to sign in").waitFor();
  await screenshot(page, "proxy-refuses");
  expect([loads, await page.getByPlaceholder("mon_…").count()]).toEqual([2, 0]);
  site.visitor.excuse(/401/);
});
