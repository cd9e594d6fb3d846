import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { promisify } from "node:util";
import { HostState } from "@mon/proto";
import { expect, it, onTestFinished } from "vitest";
import { openBlackHole } from "../../../tools/harness/black-hole.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { damagedRoutes } from "./support/damaged-routes.ts";
import { HOSTILE_TEXTS } from "./support/fleet.ts";
import { accessibilityProblems, countActions, overflowPx, routeOf } from "./support/inspection.ts";
import { rankingOfApi, rankingOfRows } from "./support/resources.ts";
import { PAGE_DIR, setUpSite } from "./support/site.ts";
import { StandInBroker } from "./support/stand-in-broker.ts";

const site = setUpSite({ args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"] });

it("shows the fullest disk at once, and the top ten by CPU after one action, as the query API does", async () => {
  const page = await site.open("#/");
  const actions = await countActions(page);
  const disks = page.getByRole("region", { name: "Fullest disks" }).getByRole("listitem");
  await disks.first().getByText("db-us-01 /data").waitFor();
  expect(await rankingOfRows(disks, "data")).toEqual(await rankingOfApi(site.broker, "disk", 5));

  await page.getByRole("link", { name: "Show all hosts by CPU" }).click();
  const rows = page.getByRole("table", { name: "Hosts" }).locator("tbody tr");
  await rows.first().getByText("api-us-02").waitFor();
  const ranking = await rankingOfRows(rows, ".hosts-cpu data");
  expect(ranking.slice(0, 10)).toEqual(await rankingOfApi(site.broker, "cpu", 10));
  expect(await actions()).toBe(1);
});

it("colours and groups the map, and opens a host from it by the keyboard", async () => {
  const page = await site.open("#/");
  const map = page.getByRole("region", { name: "Host map" });
  await map.getByRole("link", { name: "eu: 6 hosts" }).waitFor();
  await map.getByRole("radio", { name: "Disk" }).check({ force: true });
  await map.getByText("≥ 90 % 1 host").waitFor();
  await map.getByRole("combobox", { name: "Group by" }).selectOption("role");
  expect(routeOf(page)).toBe("#/?colour=disk&group=role");
  await map.getByRole("link", { name: "db", exact: true }).focus();
  for (const key of ["Tab", "End", "ArrowLeft"]) await page.keyboard.press(key);
  await map.getByRole("link", { name: "db-us-01: ≥ 90 %" }).press("Enter");
  await page.getByRole("heading", { name: "db-us-01" }).waitFor();
});

it("links a firing alert from the problems, and has it on the timeline with a change of the configuration", async () => {
  const rule = {
    alert: "Hot",
    expr: "vector(1)",
    labels: { severity: "critical" },
    annotations: { summary: HOSTILE_TEXTS[0] },
  };
  const text = JSON.stringify({ groups: [{ name: "own", rules: [rule] }] });
  await site.broker.alerts.applyRules({ name: "own", text });
  await site.broker.admin.changeConfig({ set: { "query.timeoutMs": "40000" } });
  const page = await site.open("#/");
  const problem = page.getByRole("listitem").filter({ hasText: HOSTILE_TEXTS[0]! });
  await problem.waitFor();
  await page.getByRole("heading", { name: "1 problem needs attention" }).waitFor();
  await page.reload();
  const timeline = page.getByRole("table", { name: "Timeline" });
  await timeline.getByRole("row", { name: /Hot.*Ongoing/ }).waitFor();
  await timeline.getByRole("row", { name: /Configuration changed.*query\.timeoutMs/ }).waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
  await problem.getByRole("link", { name: "Hot" }).click();
  await page.getByRole("heading", { name: "Hot", level: 1 }).waitFor();
});

it("fits a phone, in Chinese and dark", async () => {
  const page = await site.open("#/", {
    locale: "zh-CN",
    colorScheme: "dark",
    viewport: { width: 390, height: 800 },
  });
  await page.getByRole("region", { name: "磁盘使用率最高" }).getByText("db-us-01").waitFor();
  expect(await overflowPx(page)).toBe(0);
  expect(await accessibilityProblems(page)).toEqual([]);
});

it("shows a command on the first visit that makes a host appear with its value", async () => {
  await using empty = await BrokerProcess.start({ args: ["--set", "alerts.everyMs=1s"] });
  const page = await site.visitor.open(empty.httpUrl, "#/");
  await page.getByText("No host has reported yet.").waitFor();
  await page.getByText(`mon-agent --broker '${empty.grpcUrl}'`).waitFor();
  await page.getByRole("radio", { name: "curl" }).check();
  const command = await page.locator("pre", { hasText: "curl" }).textContent();
  await promisify(execFile)("sh", ["-c", command!]);
  await page.getByRole("region", { name: "Host map" }).waitFor();
  await page.getByRole("status").getByRole("link", { name: "web-1" }).click();
  await page.getByRole("row", { name: "room_temperature_celsius 1 21.5\u00a0°C" }).waitFor();
});

it("says that the store is damaged and that results are partial, and shows unfinished scans", async () => {
  await using damaged = new StandInBroker(PAGE_DIR, damagedRoutes);
  const url = await damaged.start();
  const page = await site.visitor.open(url, "#/");
  const notes = page.getByRole("status").filter({ hasText: "block 12 of host web-1 is damaged" });
  await page.getByRole("link", { name: "The store is damaged" }).waitFor();
  await notes.waitFor();
  await page.goto(`${url}/#/hosts?compare=web-1`);
  await expect.poll(() => notes.count()).toBe(2);
  const running = page.getByRole("region", { name: "Scan of 127.7.0.0/24" });
  await running.getByText("64 of 256 addresses").waitFor();
  expect(await running.getByRole("progressbar").getAttribute("max")).toBe("256");
  await page.getByRole("region", { name: "Scan of 127.8.0.0/24" }).getByText("Cancelled").waitFor();
});

it.runIf(process.env.MON_TEST === "full")(
  "marks hosts that fail all at once as down, when an admin confirms it",
  async () => {
    // The alarm only counts hosts that were up, so the port is open at first.
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const check = {
      checkId: "port",
      kind: "tcp",
      host: "127.0.0.1",
      port,
      intervalMs: 1_000,
      timeoutMs: 900,
    };
    const checks = JSON.stringify([{ hosts: "silent-*", ...check }]);
    await using alarmed = await BrokerProcess.start({
      args: ["--set", `hosts.checks=${checks}`, "--set", 'hosts.ranges=["127.0.0.1"]'],
    });
    for (let i = 0; i < 8; i++) await alarmed.hosts.registerHost({ hostId: `silent-${i}` });
    const page = await site.visitor.open(alarmed.httpUrl);
    const button = page.getByRole("button", { name: "Mark as down" });
    const count = async (state: HostState): Promise<bigint> =>
      (await alarmed.hosts.findHosts({ states: [state] })).total;
    await expect.poll(() => count(HostState.HEALTHY)).toBe(8n);
    await server[Symbol.asyncDispose]();
    // A refused connection would mark the hosts as down without a confirmation.
    await using _blackHole = await openBlackHole(port);
    await expect.poll(() => count(HostState.SUSPECT)).toBe(8n);
    await page.getByText("8 hosts are suspect").waitFor();
    await button.click();
    expect(await count(HostState.DOWN)).toBe(0n);
    await page.getByRole("dialog").getByRole("button", { name: "Mark as down" }).click();
    await page.getByText("8 hosts are down").waitFor();
    expect(await count(HostState.DOWN)).toBe(8n);
    await button.waitFor({ state: "detached" });
  },
);
