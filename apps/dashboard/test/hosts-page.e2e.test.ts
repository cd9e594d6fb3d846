import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { Kind, ScanState } from "@mon/proto";
import type { Locator, Page } from "playwright-core";
import { afterAll, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { Format } from "../src/i18n/format.ts";
import { FLEET_HOSTS, HOSTILE_TEXTS } from "./support/fleet.ts";
import { accessibilityProblems, chartValues, overflowPx, routeOf } from "./support/inspection.ts";
import { rankingOfApi, rankingOfRows } from "./support/resources.ts";
import { setUpSite } from "./support/site.ts";

/** Accepts connections, but is not an agent. */
const server = createServer((socket) => socket.on("error", () => {}).end("hello\r\n"));
await once(server.listen(0, "127.0.0.1"), "listening");
afterAll(() => void server.close());
const { port } = server.address() as AddressInfo;

const check = {
  hosts: "db-eu-02",
  checkId: "port",
  kind: "tcp",
  host: "127.0.0.1",
  port,
  intervalMs: 1_000,
  timeoutMs: 900,
};
const settings = [
  `hosts.checks=${JSON.stringify([check])}`,
  'hosts.ranges=["127.0.0.1"]',
  "alerts.everyMs=1s",
];
const site = setUpSite({ args: settings.flatMap((setting) => ["--set", setting]) });

const rowsOf = (page: Page): Locator =>
  page.getByRole("table", { name: "Hosts" }).locator("tbody tr[aria-rowindex]");
const namesOf = (page: Page): Promise<string[]> => rowsOf(page).locator("th a").allTextContents();

it("sorts agent, node_exporter and Collector hosts by each resource, with the values of the query API", async () => {
  const page = await site.open("#/hosts");
  await page.getByText("99.0").waitFor();
  const titles = { cpu: "CPU", memory: "Memory", disk: "Disk", load: "Load" } as const;
  for (const resource of ["cpu", "memory", "disk", "load"] as const) {
    await page.getByRole("button", { name: titles[resource], exact: true }).click();
    const expected = await rankingOfApi(site.broker, resource, 100);
    expect(expected).toHaveLength(FLEET_HOSTS.length);
    await expect.poll(() => rankingOfRows(rowsOf(page), `.hosts-${resource} data`)).toEqual(expected);
    expect(routeOf(page)).toBe(`#/hosts?sort=${resource}`);
  }
  expect(await accessibilityProblems(page)).toEqual([]);

  const [from, to] = [site.fleet.incident.startMs, site.fleet.incident.endMs].map((ms) =>
    new Date(ms).toISOString(),
  );
  await page.goto(`${site.broker.httpUrl}/#/hosts?sort=cpu&from=${from}&to=${to}`);
  await page.getByText("Averages over").waitFor();
  expect((await namesOf(page)).slice(0, 3).sort()).toEqual(["api-us-02", "db-eu-01", "db-eu-02"]);
});

it("searches, groups, compares and opens hosts by the keyboard", async () => {
  const page = await site.open("#/hosts?sort=host");
  await page.getByRole("searchbox").pressSequentially("role=db 01");
  await expect.poll(() => namesOf(page)).toEqual(["db-eu-01", "db-us-01"]);
  await page.getByRole("combobox", { name: "Group by" }).selectOption("region");
  await expect.poll(() => namesOf(page)).toEqual(["eu", "db-eu-01", "us", "db-us-01"]);
  for (const id of ["db-eu-01", "db-us-01"])
    await page.getByRole("checkbox", { name: `Compare ${id}` }).press("Space");
  await expect
    .poll(async () => [...(await chartValues(page, "CPU")).keys()])
    .toEqual(["db-eu-01", "db-us-01"]);
  expect(routeOf(page)).toMatch(
    /^#\/hosts\?sort=host&q=role%3Ddb\+01&group=region&compare=db-eu-01(,|%2C)db-us-01$/,
  );
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "db-us-01", level: 1 }).waitFor();
});

it("draws the resources of each kind of host", async () => {
  const page = await site.open("#/hosts/web-eu-01");
  for (const { id, cpu, memory, disk } of FLEET_HOSTS.slice(0, 3)) {
    await page.goto(`${site.broker.httpUrl}/#/hosts/${id}`);
    await page.getByRole("heading", { name: id }).waitFor();
    const lines = {
      CPU: { [id]: cpu },
      Memory: { [id]: memory },
      Disk: { "/data": disk },
      Load: { [id]: 4 * cpu },
    };
    for (const [title, expected] of Object.entries({ ...lines, Network: { received: 2_048, sent: 1_024 } })) {
      const drawn = [...(await chartValues(page, title))].map(([name, values]) => [
        name,
        [...values.values()][1],
      ]);
      const close = Object.entries(expected).map(([name, value]) => [name, expect.closeTo(value, 9)]);
      expect(Object.fromEntries(drawn), `${title} of ${id}`).toEqual(Object.fromEntries(close));
    }
  }
});

it("shows a host's alerts, checks, state history and rejected samples", async () => {
  const { alerts, hosts, monitor } = site.broker;
  const rules = [{ alert: "Hot", expr: "vector(1)", labels: { instance: "db-eu-02" } }];
  await alerts.applyRules({ name: "own", text: JSON.stringify({ groups: [{ name: "own", rules }] }) });
  const samples = [{ name: HOSTILE_TEXTS[0]!, value: 1, kind: Kind.GAUGE }];
  await monitor.push({ reports: [{ hostId: "db-eu-02", timestampMs: BigInt(Date.now()), samples }] });
  await expect
    .poll(async () => (await hosts.getHost({ key: "db-eu-02" })).host?.strip.length)
    .toBeGreaterThan(1);
  const page = await site.open("#/hosts/db-eu-02");
  const region = (name: string): Locator => page.getByRole("region", { name });

  await region("Alerts").getByRole("link", { name: "Hot" }).waitFor();
  await region("Checks").getByText(`127.0.0.1:${port} accepts connections`).waitFor();
  await region("Checks")
    .getByRole("img", { name: /^0 of the last \d+ runs failed/ })
    .waitFor();
  const format = new Format("en", "UTC", Date.now);
  // On a busy machine the host may be late once, which the page shows with its next refresh.
  await vi.waitFor(async () => {
    const { transitions } = await hosts.getHost({ key: "db-eu-02" });
    expect(await region("State history").locator("small").allTextContents()).toEqual(
      transitions.toReversed().map(({ evidence }) => format.withLocalTimes(evidence)),
    );
  }, waiting);
  await region("State history").getByText("Healthy").first().waitFor();
  const rejected = region("Rejected samples").getByRole("row", { name: "Metric name invalid" });
  expect(await rejected.getByRole("rowheader").textContent()).toBe(HOSTILE_TEXTS[0]);
  expect(await accessibilityProblems(page)).toEqual([]);
  for (const width of [768, 390]) {
    await page.setViewportSize({ width, height: 900 });
    await expect.poll(() => overflowPx(page)).toBe(0);
  }
});

it("starts a maintenance after a confirmation, and lists the host under its filter", async () => {
  const page = await site.open("#/hosts/web-us-01");
  await page.getByRole("button", { name: "Start maintenance" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Reason" }).fill("new disks");
  expect((await site.broker.hosts.getHost({ key: "web-us-01" })).host?.maintenance).toBeUndefined();
  await dialog.getByRole("button", { name: "Start maintenance" }).click();
  await page.getByRole("button", { name: "End maintenance" }).waitFor();
  await page.goto(`${site.broker.httpUrl}/#/hosts?maintenance=yes`);
  await rowsOf(page).getByText("new disks").waitFor();
  expect(await namesOf(page)).toEqual(["web-us-01"]);
});

it("shows which addresses a scan has rejected, and why", async () => {
  const { hosts } = site.broker;
  await hosts.startScan({ ranges: ["127.0.0.1"], port });
  await expect.poll(async () => (await hosts.listScans({})).scans[0]?.state).toBe(ScanState.DONE);
  const { address, reason } = (await hosts.listScans({})).scans[0]!.rejected[0]!;
  const page = await site.open("#/hosts");
  const card = page.getByRole("region", { name: "Scan of 127.0.0.1" });
  expect(await card.getByRole("row", { name: address }).getByRole("cell").textContent()).toBe(reason);
});

it("renders only the visible ones of ten thousand hosts, and filters them without a request", async () => {
  const file = join(site.broker.directory, "hosts.json");
  const list = Array.from({ length: 10_000 }, (_, i) => ({
    hostId: `node-${String(i).padStart(5, "0")}`,
    labels: { env: i % 10 === 0 ? "test" : "prod" },
  }));
  await writeFile(file, JSON.stringify(list));
  await using large = await BrokerProcess.start({ args: ["--set", `hosts.file=${file}`] });
  const page = await site.visitor.open(large.httpUrl, "#/hosts");
  const unknown = page.getByRole("button", { name: "Unknown 10,000" });
  await unknown.waitFor();
  expect(await rowsOf(page).count()).toBeLessThan(60);
  await page.getByRole("group", { name: "Hosts" }).press("End");
  await page.getByRole("link", { name: "node-09999" }).waitFor();

  await page.route("**/mon.v1.FleetService/*", () => {});
  await page.getByRole("searchbox").fill("env=test node-012");
  await unknown.click();
  await page.getByText(/^10 of 10,00\d hosts$/).waitFor();
  expect(routeOf(page)).toBe("#/hosts?q=env%3Dtest+node-012&state=registered");
  await page.goto(`${large.httpUrl}/#/hosts?source=scan`);
  await page.getByRole("button", { name: "Show all hosts" }).click();
  await page.getByRole("link", { name: "node-00000" }).waitFor();
});
