import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { AccessRole } from "@mon/proto";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { accessibilityProblems, routeOf } from "./support/inspection.ts";
import { buildPage } from "./support/page-build.ts";
import { Visitor } from "./support/visitor.ts";

const isFull = process.env.MON_TEST === "full";

let visitor: Visitor;
let broker: BrokerProcess;

beforeAll(async () => {
  await buildPage();
  [visitor, broker] = await Promise.all([
    Visitor.start(),
    BrokerProcess.start({ args: ["--node-id", "n1", "--peer-port", "0", "--bootstrap"] }),
  ]);
});

afterAll(async () => {
  await visitor?.[Symbol.asyncDispose]();
  await broker?.[Symbol.asyncDispose]();
});

// Browsers log refused requests as errors.
afterEach(async () =>
  expect((await visitor.leave()).filter((text) => !/status of 40\d/.test(text))).toEqual([]),
);

const click = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();
const shows = (page: Page, where: string, hasText: string | RegExp): Promise<void> =>
  page.locator(`main ${where}`, { hasText }).first().waitFor();

async function edit(page: Page, key: string, value: string): Promise<void> {
  await click(page, `Set ${key}`);
  await page.getByRole("textbox", { name: key }).fill(value);
}

async function apply(page: Page): Promise<void> {
  await click(page, "Review");
  await click(page, "Apply");
}

async function settingOf(key: string): Promise<[value: string, source: string]> {
  const { value, source } = (await broker.admin.getConfig({})).keys.find((known) => known.key === key)!;
  return [value, source];
}

it.runIf(isFull)(
  "finds, checks, sets, confirms, unsets and rolls back keys",
  { timeout: 120_000 },
  async () => {
    const page = await visitor.open(broker.httpUrl, "#/settings");
    await page.getByRole("link", { name: "Configuration" }).click();
    await page.getByLabel("Search keys").fill("limits labelsmax");
    await expect.poll(() => page.locator(".config-keys tbody tr").count(), { timeout: 15_000 }).toBe(1);
    expect(routeOf(page)).toMatch(/^#\/settings\/configuration\?q=limits/);

    await edit(page, "limits.labelsMax", "64");
    await click(page, "Review");
    await shows(page, "dialog", /Nothing has changed yet.*limits.labelsMax: 128 → 64/);
    expect(await settingOf("limits.labelsMax")).toEqual(["128", "default"]);
    expect(await accessibilityProblems(page)).toEqual([]);
    await click(page, "Cancel");

    await page.getByLabel("Comment").fill("<b>more</b> labels");
    await page.getByLabel("Roll back automatically").selectOption("15");
    await apply(page);
    await shows(page, "[role=status]", "Version 1 is in force on 1/1 brokers.");
    await shows(
      page,
      ".config-history li",
      /Version 1.*by anonymous<b>more<\/b> labelslimits.labelsMax: 128 → 64/,
    );
    await shows(page, "tr", /n11Up to date/);
    await click(page, "Confirm");
    await page.getByText("Version 1 is confirmed.").waitFor();
    expect((await broker.admin.getConfig({})).confirmByMs).toBe(0n);

    await click(page, "Unset limits.labelsMax");
    await apply(page);
    await shows(page, ".config-history li", "limits.labelsMax: 64 → 128 (unset)");
    await click(page, "Roll back to version 1");
    await apply(page);
    await shows(page, ".config-keys tr", /64cluster/);
    expect(await settingOf("limits.labelsMax")).toEqual(["64", "cluster"]);
  },
);

it.runIf(isFull)(
  "shows a refusal, and does not overwrite a change that came meanwhile",
  { timeout: 120_000 },
  async () => {
    const page = await visitor.open(broker.httpUrl, "#/settings/configuration", {
      viewport: { width: 390, height: 900 },
    });
    await edit(page, "limits.messageBytesMax", "32MiB");
    await click(page, "Review");
    await shows(page, "[role=alert] li", /n1.*limits.messageBytesMax.*would never pass/);
    expect(
      await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth),
    ).toBeLessThanOrEqual(0);

    await page.getByRole("textbox", { name: "limits.messageBytesMax" }).fill("2MiB");
    await broker.admin.changeConfig({ set: { "limits.messageBytesMax": "1MiB" } });
    await shows(page, "form", "You began at version");
    await click(page, "Review");
    await shows(page, "[role=alert]", "1MiB");
    await page.getByRole("button", { name: "Continue from version" }).click();
    await apply(page);
    await shows(page, "[role=status]", "limits.messageBytesMax: 1MiB → 2MiB");
  },
);

// This test comes last, because the broker requires tokens once the first one exists.
it.runIf(isFull)("asks a reader for an admin's token", { timeout: 120_000 }, async () => {
  const admin = await broker.admin.createToken({ role: AccessRole.ADMIN });
  const headers = { authorization: `Bearer ${admin.token}` };
  const reader = await broker.admin.createToken({ role: AccessRole.READER }, { headers });
  const page = await visitor.open(broker.httpUrl, "#/settings/configuration");
  await page.getByPlaceholder("mon_…").fill(reader.token);
  await click(page, "Sign in");
  await shows(page, "code", "monctl token create admin");
  await page.getByPlaceholder("mon_…").fill(admin.token);
  await click(page, "Sign in");
  await shows(page, ".config-keys tr", "store.retentionMs");
});

it.runIf(isFull)(
  "shows an edit of the configuration file in the timeline, which links to the history",
  async () => {
    await using directory = await TempDirectory.create();
    const path = join(directory.path, "broker.yaml");
    await writeFile(path, "query.timeoutMs: 20s\n");
    await using edited = await BrokerProcess.start({ args: ["--config", path, "--node-id", "one"] });
    await writeFile(path, "query.timeoutMs: 40s\n");
    edited.signal("SIGHUP");
    await edited.logged("configuration reloaded");
    // The Overview has a timeline once there is a host.
    await edited.monitor.push({
      reports: [
        { hostId: "web-1", timestampMs: BigInt(Date.now()), samples: [{ name: "node_load1", value: 1 }] },
      ],
    });
    const page = await visitor.open(edited.httpUrl);
    const event = page.getByRole("row").filter({ hasText: "Configuration file edited" });
    expect(await event.textContent()).toContain("query.timeoutMs");
    await event.getByRole("link", { name: "Configuration file edited" }).click();
    await shows(page, "li", /query.timeoutMs.*20s.*40s/);
    await page.close();
  },
);
