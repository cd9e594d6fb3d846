import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HostState, ScanState, type WatchedHost } from "@mon/proto";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { routeOf } from "./support/inspection.ts";
import { buildPage } from "./support/page-build.ts";
import { Visitor } from "./support/visitor.ts";

/** It answers at each address of this machine, as no agent does. */
const stranger = createServer((socket) => socket.on("error", () => {}).end("hello\r\n"));

/** Ten thousand hosts, node-00000 and so on: every tenth is a test machine, the last hundred are checked. */
function hostList(port: number): object[] {
  return Array.from({ length: 10_000 }, (_, i) => ({
    hostId: `node-${String(i).padStart(5, "0")}`,
    labels: { env: i % 10 === 0 ? "test" : "prod" },
    ...(i >= 9_900 && { address: `127.0.1.${i - 9_899}:${port}` }),
  }));
}

let port: number;
let directory: string;
let visitor: Visitor;
let broker: BrokerProcess;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mon-hosts-"));
  await once(stranger.listen(0, "0.0.0.0"), "listening");
  port = (stranger.address() as AddressInfo).port;
  const file = join(directory, "hosts.json");
  await Promise.all([buildPage(), writeFile(file, JSON.stringify(hostList(port)))]);
  const settings = [`hosts.file=${file}`, 'hosts.ranges=["127.0.0.0/8"]'];
  [visitor, broker] = await Promise.all([
    Visitor.start(),
    BrokerProcess.start({ args: settings.flatMap((setting) => ["--set", setting]) }),
  ]);
});

afterAll(async () => {
  await visitor?.[Symbol.asyncDispose]();
  await broker?.[Symbol.asyncDispose]();
  stranger.close();
  await rm(directory, { recursive: true, force: true });
});

afterEach(async () => expect(await visitor.leave()).toEqual([]));

const host = (page: Page, id: string): Locator => page.locator(`[id="host-${id}"]`);

it("shows ten thousand hosts a page at a time, and its URL leads to the same page", async () => {
  const page = await visitor.open(broker.httpUrl, "#/hosts");
  // The broker is one more, once it reports what it has found.
  await page.locator("#hosts .count", { hasText: /^10,00\d$/ }).waitFor();
  expect(await page.locator(".rows [role=row]").count()).toBe(50);
  await page.getByRole("button", { name: "Next" }).click();
  await host(page, "node-00050").waitFor();
  expect(await host(page, "node-00049").count()).toBe(0);

  const other = await visitor.open(broker.httpUrl, routeOf(page));
  await host(other, "node-00099").waitFor();
  expect(await host(other, "node-00049").count()).toBe(0);
  await page.getByRole("button", { name: "Previous" }).click();
  await host(page, "node-00000").waitFor();
  expect(routeOf(page)).toBe("#/hosts");
});

it("filters by label, text and state, which are in its URL", async () => {
  const page = await visitor.open(broker.httpUrl, "#/hosts");
  await page.getByRole("searchbox").fill("env=test node-012");
  await page.locator("#hosts .count", { hasText: /^10 of 10,00\d$/ }).waitFor();
  await page.getByRole("checkbox", { name: "registered" }).check({ force: true });
  await page.getByRole("combobox", { name: "Known by" }).selectOption("file");
  expect(routeOf(page)).toBe("#/hosts?q=env%3Dtest+node-012&state=registered&source=file");
  const other = await visitor.open(broker.httpUrl, routeOf(page));
  await host(other, "node-01290").waitFor();
  expect(await other.locator(".rows [role=row]").count()).toBe(10);

  await page.getByRole("combobox", { name: "Known by" }).selectOption("scan");
  await page.getByText("No host matches.").waitFor();
  await page.getByRole("button", { name: "Show all" }).click();
  await host(page, "node-00000").waitFor();
});

it("says how a host is, since when and why", async () => {
  await broker.monitor.register({ hostId: "web-1" });
  await broker.monitor.heartbeat({ hostId: "web-1" });
  const page = await visitor.open(broker.httpUrl, "#/hosts?q=web-1");
  await host(page, "web-1").getByText("its heartbeat comes").waitFor();
  await page.getByRole("button", { name: "Details of web-1" }).click();
  expect(routeOf(page)).toBe("#/hosts?q=web-1&open=web-1");
  const { transitions } = await broker.hosts.getHost({ key: "web-1" });
  expect(transitions.map(({ reason }) => reason)).toContain("its heartbeat comes");
  const rows = page.getByRole("region", { name: "Changes of its state" }).locator("tbody tr");
  await rows.first().waitFor();
  expect(await rows.locator("td:last-child").allTextContents()).toEqual(
    transitions.toReversed().map(({ reason, evidence }) => reason + evidence),
  );
  await page
    .locator("#host")
    .getByText(/Healthy for .*: its heartbeat comes/i)
    .waitFor();
});

it.runIf(process.env.MON_TEST === "full")(
  "hears of a change from the broker, and asks for hosts less often than how the broker is",
  async () => {
    await using quiet = await BrokerProcess.start({ args: ["--set", 'hosts.ranges=["127.0.0.1"]'] });
    const asked: string[] = [];
    const page = await visitor.open(quiet.httpUrl, "#/hosts");
    page.on("request", (request) => asked.push(new URL(request.url()).pathname.split("/").at(-1)!));
    await quiet.hosts.registerHost({ hostId: "web-1" });
    await host(page, "web-1").getByText("nothing is known of its health").waitFor();
    const times = (name: string): number => asked.filter((each) => each === name).length;
    const before = { status: times("Status"), hosts: times("FindHosts") };
    // With each of these three questions about hosts would come.
    await vi.waitFor(() => expect(times("Status") - before.status).toBe(3), { timeout: 30_000 });
    expect(times("FindHosts") - before.hosts).toBeLessThan(6);
  },
  40_000,
);

it("shows a bar for each of a host's last checks, and what they said", async () => {
  const checked = await vi.waitFor(
    async () => {
      const { hosts } = await broker.hosts.findHosts({ text: "127.0.1.", pageSize: 100 });
      // The next check of the one that was checked last is the furthest away.
      const lastMs = ({ strip }: WatchedHost): number => Number(strip.at(-1)?.atMs ?? 0);
      const [latest] = hosts.sort((a, b) => lastMs(b) - lastMs(a));
      expect(lastMs(latest!)).toBeGreaterThan(0);
      return latest!;
    },
    { timeout: 30_000 },
  );
  const count = checked.strip.length;
  const page = await visitor.open(broker.httpUrl, `#/hosts?q=${checked.key}&open=${checked.key}`);
  const strip = host(page, checked.key).getByRole("img", { name: `0 of ${count} check` });
  expect((await strip.locator(".good").getAttribute("d"))?.match(/M/g)).toHaveLength(count);
  await page.locator("#host").getByText(`${checked.addresses[0]} accepts connections`).waitFor();
});

it("is worked by the keyboard: into a host and out of it", async () => {
  const page = await visitor.open(broker.httpUrl, "#/hosts?q=node-00007");
  await host(page, "node-00007").waitFor();
  await page.getByRole("grid").focus();
  await page.keyboard.press("ArrowRight");
  await page.getByRole("heading", { name: "node-00007" }).waitFor();
  await page.keyboard.press("ArrowLeft");
  await page.getByRole("heading", { name: "node-00007" }).waitFor({ state: "detached" });
});

it("shows how far a scan is, and whom it turned down and why", async () => {
  const { scan } = await broker.hosts.startScan({ ranges: ["127.7.0.0/20"], port, probesPerSecond: 20 });
  const page = await visitor.open(broker.httpUrl, "#/hosts");
  const card = page.locator(".scan", { hasText: "127.7.0.0/20" });
  await card.getByText(/Turned down: \d+ no agents/).waitFor();
  const [first] = (await broker.hosts.listScans({})).scans;
  expect(first?.state).toBe(ScanState.SCANNING);
  const { address, reason } = first!.rejected[0]!;
  const row = card.locator("tr", { hasText: address });
  await row.waitFor();
  expect(await row.locator("td").textContent()).toBe(reason);
  expect(await card.locator("progress").getAttribute("max")).toBe(String(first!.addresses));
  await broker.hosts.cancelScan({ scanId: scan!.scanId });
  await card.getByText("Was called off").waitFor();
});

it("leaves hosts in maintenance out of what needs a look", async () => {
  await broker.hosts.updateHost({ key: "node-00003", maintenance: { reason: "new disks" } });
  const page = await visitor.open(broker.httpUrl, "#maintenance=yes");
  await host(page, "node-00003").getByText("in maintenance: new disks").waitFor();
  expect(await page.locator(".rows [role=row]").count()).toBe(1);
  expect((await broker.hosts.findHosts({ states: [HostState.DOWN], isInMaintenance: true })).total).toBe(0n);
});

it.runIf(process.env.MON_TEST === "full")(
  "reports hosts that look down all at once as down, when an admin confirms it",
  async () => {
    const file = join(directory, "silent.json");
    const silent = Array.from({ length: 8 }, (_, i) => ({ hostId: `silent-${i}` }));
    await writeFile(file, JSON.stringify(silent));
    // The guard only counts hosts that were up, so the port is open at first.
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const check = {
      checkId: "port",
      kind: "tcp",
      host: "127.0.0.1",
      port: (server.address() as AddressInfo).port,
      intervalMs: 1_000,
      timeoutMs: 900,
    };
    const rules = JSON.stringify([{ hosts: "silent-*", ...check }]);
    const settings = [`hosts.file=${file}`, `hosts.checks=${rules}`, 'hosts.ranges=["127.0.0.1"]'];
    await using alarmed = await BrokerProcess.start({
      args: settings.flatMap((setting) => ["--set", setting]),
    });
    const page = await visitor.open(alarmed.httpUrl);
    const button = page.getByRole("button", { name: "Call them down" });
    const count = async (state: HostState): Promise<bigint> =>
      (await alarmed.hosts.findHosts({ states: [state] })).total;
    await expect.poll(() => count(HostState.HEALTHY)).toBe(8n);
    server.close();
    await expect.poll(() => count(HostState.SUSPECT)).toBe(8n);
    await page.getByText("8 of 8 hosts are suspect").waitFor();
    expect(await count(HostState.DOWN)).toBe(0n);
    await button.click();
    await page.getByText("8 of 8 hosts are down").waitFor();
    expect(await count(HostState.DOWN)).toBe(8n);
    await button.waitFor({ state: "detached" });
  },
);
