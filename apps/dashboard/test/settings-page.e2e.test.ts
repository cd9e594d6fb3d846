import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { createClient } from "@connectrpc/connect";
import { UsageOrder, UsageService } from "@mon/proto";
import type { Locator, Page } from "playwright-core";
import { describe, expect, it } from "vitest";
import { accessibilityProblems, countActions, figureOf, overflowPx, routeOf } from "./support/inspection.ts";
import { startPrefixingProxy } from "./support/prefixing-proxy.ts";
import { setUpSite } from "./support/site.ts";

const site = setUpSite({ hasFleet: false, args: ["--set", "alerts.starterRules=false"] });

const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
const openSettings = (page: Page): Promise<void> => page.getByRole("link", { name: "Settings" }).click();

it("shows what fills the storage after one action, and which label causes it after two", async () => {
  const sessions = Array.from({ length: 50 }, (_, i) => ({
    name: "sessions",
    value: i,
    labels: [{ name: "user", value: `<b>${i}` }],
  }));
  const timestampMs = BigInt(Date.now());
  await site.broker.monitor.push({
    reports: [
      { hostId: "api-1", timestampMs, samples: sessions },
      { hostId: "db-1", timestampMs, samples: [{ name: "queue_length", value: 1 }] },
    ],
  });
  const page = await site.open("#/");
  const actions = await countActions(page);
  const first = (table: string): Locator =>
    page.getByRole("table", { name: table }).locator("tbody tr").first();
  await openSettings(page);
  const { metrics } = await createClient(UsageService, site.broker.transport).getUsage({
    order: UsageOrder.BYTES,
  });
  expect(await first("Largest metrics").locator("th").textContent()).toBe("sessions");
  expect(await figureOf(first("Largest metrics").locator("data").first())).toBe(metrics!.largest[0]!.bytes);
  expect(await first("What grew").textContent()).toBe("sessions0+50");
  expect(await accessibilityProblems(page)).toEqual([]);

  await first("Largest metrics").getByRole("link", { name: "sessions", exact: true }).click();
  await page
    .getByRole("table", { name: "Largest labels" })
    .getByRole("row", { name: /^user .* 50 / })
    .waitFor();
  expect(await actions()).toBe(2);

  await button(page, "Clear filter").click();
  await page.getByRole("radio", { name: "Host" }).check();
  await page
    .getByRole("table", { name: "Largest hosts" })
    .getByRole("link", { name: "db-1", exact: true })
    .click();
  await expect.poll(() => first("Largest metrics").locator("th").textContent()).toBe("queue_length");
  await page.setViewportSize({ width: 390, height: 800 });
  expect(await overflowPx(page)).toBe(0);
});

it("shows the disk forecast, the last backup and the slow queries", async () => {
  const page = await site.open("#/settings");
  await page.getByRole("table", { name: "Disk forecast" }).getByText("Default").waitFor();
  await page.getByText("Last complete backup").waitFor();
  await page.getByRole("link", { name: "Slow queries" }).click();
  await page.getByRole("region", { name: "Slow queries" }).waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("adds a host within three actions, through a proxy with a path, and links to it", async () => {
  using proxy = await startPrefixingProxy(site.broker.httpUrl, "/mon");
  const page = await site.visitor.open(`${proxy.origin}/mon`, "#/");
  const actions = await countActions(page);
  await openSettings(page);
  await page.getByRole("link", { name: "Add a host" }).click();
  await page.getByText(`mon-agent --broker '${site.broker.grpcUrl}'`).waitFor();
  await page.getByText("This works only on the broker's own machine").waitFor();
  await page.getByRole("radio", { name: "curl" }).check();
  await page.getByText("Waiting for the first data").waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);

  const command = await page.locator("pre", { hasText: `${proxy.origin}/mon/` }).textContent();
  await promisify(execFile)("sh", ["-c", command!]);
  const link = page.getByRole("link", { name: "web-1" });
  await link.waitFor();
  expect(await actions()).toBe(3);
  await link.click();
  expect(routeOf(page)).toBe("#/hosts/web-1");
});

// These close the broker to callers without a token, and build on each other.
describe("tokens", () => {
  const secrets = { admin: "", reader: "" };

  async function takeSecret(page: Page): Promise<string> {
    const secret = await page.getByRole("dialog", { name: "Token created" }).locator("code").textContent();
    await button(page, "Done").click();
    return secret!;
  }

  async function signIn(secret: string, hash: string): Promise<Page> {
    const page = await site.open(hash);
    await page.getByLabel("Token", { exact: true }).fill(secret);
    await button(page, "Sign in").click();
    await page.getByText("Signed in as").waitFor();
    return page;
  }

  it("makes the first within three actions, names the senders that it cuts off, and keeps its maker signed in", async () => {
    const page = await site.open("#/");
    const actions = await countActions(page);
    await openSettings(page);
    await button(page, "Create token").click();
    await page
      .getByRole("dialog")
      .getByText(/hosts are sending and will be refused/)
      .waitFor();
    await page
      .getByRole("dialog")
      .getByText(/api-1, db-1/)
      .waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await button(page, "Create and require tokens").click();
    expect(await actions()).toBe(3);
    secrets.admin = await takeSecret(page);
    await page.getByRole("row", { name: /Yours Admin/ }).waitFor();
    await expect(site.broker.admin.status({})).rejects.toThrow("a token or a certificate is needed");

    await button(page, "Create token").click();
    await page.getByLabel("Note").fill("<i>Grafana</i>");
    await page.getByLabel("Role").selectOption({ label: "Reader" });
    await button(page, "Create").click();
    secrets.reader = await takeSecret(page);
    await page.getByRole("row", { name: /<i>Grafana<\/i>.* Reader/ }).waitFor();
    site.visitor.excuse(/401/);
  });

  it("shows a reader no control that they cannot use, and signs them out", async () => {
    const page = await signIn(secrets.reader, "#/settings/add-host");
    await page.getByText("Ask an admin for one").waitFor();
    expect(
      await page.getByRole("navigation", { name: "Settings" }).getByRole("link").allInnerTexts(),
    ).toEqual(["Storage", "Add a host", "Intake", "Slow queries"]);
    expect(await page.locator("main button").allInnerTexts()).toEqual(["Copy"]);
    await button(page, "Sign out").click();
    await page.getByText("The broker asks for a token").waitFor();
    site.visitor.excuse(/401/);
  });

  it("revokes one after it has shown the effect, and audits each change with the token's id", async () => {
    const page = await signIn(secrets.admin, "#/settings/tokens");
    await page.getByRole("row", { name: "Yours" }).getByRole("button").click();
    await page.getByText("This is the last valid admin token.").waitFor();
    await page.keyboard.press("Escape");
    await button(page, "Revoke <i>Grafana</i>").click();
    await page.getByText("This broker last accepted it").waitFor();
    await button(page, "Revoke token").click();
    await page.getByRole("row", { name: "Grafana" }).waitFor({ state: "detached" });

    const [admin, reader] = [secrets.admin, secrets.reader].map((secret) => secret.split("_")[1]);
    const changes = (): unknown[] =>
      (site.broker.stdout.match(/^\{.*"audit":"action".*(Create|Revoke)Token.*\}$/gm) ?? []).map((line) =>
        JSON.parse(line),
      );
    await expect.poll(changes).toMatchObject([
      { who: "anonymous", request: { id: admin, role: "admin" }, outcome: "ok" },
      { who: `token:${admin}`, request: { id: reader, role: "reader" }, outcome: "ok" },
      {
        who: `token:${admin}`,
        operation: "mon.v1.AdminService/RevokeToken",
        request: { id: reader },
        outcome: "ok",
      },
    ]);
    site.visitor.excuse(/401/);
  });
});
