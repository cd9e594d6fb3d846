import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { BoardService, PeerHealth, ScalingPause } from "@mon/proto";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { handingOverRoutes } from "./support/handing-over-routes.ts";
import { accessibilityProblems, figureOf } from "./support/inspection.ts";
import { PAGE_DIR, setUpSite } from "./support/site.ts";
import { StandInBroker } from "./support/stand-in-broker.ts";

const isFull = process.env.MON_TEST === "full";
const site = setUpSite({ hasFleet: false });

const region = (page: Page, name: string): Locator => page.getByRole("region", { name, exact: true });
const member = (page: Page, nodeId: string): Locator =>
  region(page, "Members").locator("tr", { has: page.locator("th", { hasText: nodeId }) });

it("says that a single broker is standalone", async () => {
  const page = await site.open("#/cluster");
  await page.getByText("This broker is standalone").waitFor();
  await region(page, "This broker").getByText(site.broker.nodeId, { exact: true }).waitFor();
  await region(page, "Form a cluster").getByText("--bootstrap").waitFor();
});

describe.runIf(isFull)("a cluster of three brokers", () => {
  const brokers: BrokerProcess[] = [];
  let scaled: string;

  beforeAll(async () => {
    scaled = await mkdtemp(join(tmpdir(), "mon-scaled-"));
    const scaling = { "process.directory": scaled, everyMs: "250ms", maxBrokers: 3 };
    const flags = Object.entries(scaling).flatMap(([key, value]) => ["--set", `scaling.${key}=${value}`]);
    for (const nodeId of ["n1", "n2", "n3"]) {
      const seed = brokers[0];
      const begin = seed === undefined ? ["--bootstrap"] : ["--join", `127.0.0.1:${seed.peerPort}`];
      brokers.push(
        await BrokerProcess.start({ args: ["--node-id", nodeId, "--peer-port", "0", ...begin, ...flags] }),
      );
    }
    const settled = async (): Promise<void> => {
      for (const { admin } of brokers) {
        const { ring, pending, uncleared } = await admin.getRing({});
        expect([ring?.members.length, pending, uncleared]).toEqual([3, undefined, []]);
        expect((await admin.getRaftStatus({})).voters).toHaveLength(3);
      }
    };
    await vi.waitFor(settled, { timeout: 60_000, interval: 100 });
  }, 90_000);

  afterAll(async () => {
    for (const each of brokers) await each[Symbol.asyncDispose]();
    await rm(scaled, { recursive: true, force: true });
  });

  it("is shown with the shares, Raft roles and heartbeats that the brokers report", async () => {
    const [first] = brokers;
    const { ring } = await first!.admin.getRing({});
    const { leaderId } = await first!.admin.listMembers({});
    const leader = brokers[Number(leaderId.slice(1)) - 1]!;
    const page = await site.visitor.open(leader.httpUrl, "#/cluster");
    await member(page, "n3").waitFor();
    for (const { nodeId, share } of ring!.members) {
      expect(await figureOf(page.locator(".cluster-shares li", { hasText: nodeId }).locator("data"))).toBe(
        share,
      );
      expect(await page.locator(".cluster-ring path.arcs").count()).toBe(3);
      // On a busy machine a member may be suspect for a moment.
      const cell = (index: number) =>
        expect.poll(() => member(page, nodeId).locator("td").nth(index).textContent(), { message: nodeId });
      await cell(3).toBe(nodeId === leaderId ? "Leader" : "Voter");
      await cell(1).toMatch(nodeId === leaderId ? /this broker/ : /ago$/);
    }
    const behind = (): Promise<(string | null)[]> =>
      page
        .locator(".cluster-members td:nth-child(6) data")
        .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("value")));
    await expect.poll(behind).toEqual(["0", "0", "0"]);
    await page.getByText("No data is being handed over.").waitFor();
  });

  it("names the owners of a key, which are the brokers that store its reports", async () => {
    const hosts = async (): Promise<number[]> => {
      const answers = await Promise.all(brokers.map(({ admin }) => admin.status({})));
      return answers.map(({ store }) => Number(store?.hosts));
    };
    /** How long the first broker has not heard from the most silent member. */
    const silentMs = async (): Promise<number> => {
      const { members } = await brokers[0]!.admin.listMembers({ stale: true });
      if (members.some(({ health }) => health === PeerHealth.SUSPECT || health === PeerHealth.DOWN))
        return Number.POSITIVE_INFINITY;
      return Math.max(...members.map((each) => Number(each.silentMs ?? 0)));
    };
    const page = await site.visitor.open(brokers[0]!.httpUrl, "#/cluster");
    for (let key = 1, seen = 0; seen < 3; key++) {
      const hostId = `key-${key}`;
      const before = await hosts();
      const askedMs = performance.now();
      const silentBeforeMs = await silentMs();
      await brokers[0]!.monitor.push({
        reports: [{ hostId, timestampMs: BigInt(Date.now()), samples: [{ name: "up", value: 1 }] }],
      });
      // Another broker stores the report when an owner has been silent for over a second, as on a busy machine.
      const mayBeReplaced = silentBeforeMs + performance.now() - askedMs > 1_000;
      const holders = (await hosts()).flatMap((count, i) => (count > before[i]! ? `n${i + 1}` : []));
      // The brokers' own series, or a late copy of an earlier key, may have added a host to the third broker.
      if (mayBeReplaced || holders.length > 2) continue;
      seen++;
      await page.getByRole("textbox", { name: "Host id" }).fill(hostId);
      const named = await page.locator(".cluster-owner .cluster-name").allTextContents();
      expect(named.sort()).toEqual(holders);
      expect(await page.locator(".needle").count()).toBe(1);
    }
  });

  it("shows the load while the query of its growth has no response", async () => {
    const page = await site.visitor.open(brokers[0]!.httpUrl, "#/hosts");
    await page.route(/Evaluate$/, async (route) => {
      if (!route.request().postData()?.includes("offset 1d")) await route.continue();
    });
    await page.getByRole("link", { name: "Cluster" }).click();
    await page.getByRole("table", { name: "Load" }).getByText("n3").waitFor();
  });

  it("does not overwrite a board that another user has saved through another broker", async () => {
    const boards = createClient(BoardService, brokers[0]!.transport);
    const charts = ["One", "Two", "Three"].map((title) => ({ title, query: "vector(1)" }));
    await boards.createBoard({ name: "Shared", charts });
    const titles = async () =>
      (await boards.getBoard({ name: "Shared" })).board!.charts.map(({ title }) => title);
    const press = async (page: Page, ...names: string[]): Promise<void> => {
      for (const name of names) await page.getByRole("button", { name, exact: true }).last().click();
    };
    const first = await site.visitor.open(brokers[1]!.httpUrl, "#/boards/Shared");
    const second = await site.visitor.open(brokers[2]!.httpUrl, "#/boards/Shared");
    await press(first, "Edit", "Remove");
    await press(second, "Edit", "Move up", "Save");
    await press(first, "Save", "Save board");
    await first.getByText("Board saved").waitFor();
    await press(second, "Save board");
    await second.getByText("Another user has changed this board").waitFor();
    site.visitor.excuse(/409/);
    expect(await titles()).toEqual(["One", "Two"]);
    await second.getByRole("dialog").getByRole("checkbox").uncheck();
    await second.getByRole("dialog").locator("[type=submit]").click();
    await second.getByText("Board saved").waitFor();
    expect(await titles()).toEqual(["One", "Three", "Two"]);
  });

  it("explains each decision about the number of brokers", async () => {
    const { httpUrl: origin, scaling } = brokers[0]!;
    await scaling.setBrokers({ brokers: 3 });
    const told = await vi.waitFor(
      async () => {
        const { decisions } = await scaling.listScalingDecisions({});
        expect(decisions[0]?.reasons).toContain("Manual");
        return decisions;
      },
      { timeout: 30_000 },
    );
    await scaling.pauseScaling({ pause: ScalingPause.ALL });
    const page = await site.visitor.open(origin, "#/cluster");
    const card = region(page, "Scaling");
    await card
      .getByText("3 brokers, set manually, by process. Paused: no broker is added or removed.")
      .waitFor();
    for (const { atMs, proposals } of told) {
      const time = page.locator(`time[datetime="${new Date(Number(atMs)).toISOString()}"]`);
      const row = await card.locator("tr", { has: time }).textContent();
      expect(row?.match(/, target |: unknown/g)).toHaveLength(proposals.length);
    }
    await card.locator("tr", { hasText: "The number was set manually." }).first().waitFor();
    expect(
      await figureOf(page.getByRole("figure", { name: "Desired brokers" }).locator("data").first()),
    ).toBe(3);
  });

  it("fits windows from 390 to 1440 px wide, light and dark", async () => {
    const page = await site.visitor.open(brokers[0]!.httpUrl, "#/cluster");
    await member(page, "n3").waitFor();
    for (const width of [390, 900, 1024, 1440]) {
      await page.setViewportSize({ width, height: 900 });
      for (const colorScheme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme });
        const beyond = (): Promise<number> =>
          page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
        await expect.poll(beyond, { message: `${width} px, ${colorScheme}` }).toBeLessThanOrEqual(0);
      }
    }
  });

  it("says that a member is gone", async () => {
    const page = await site.visitor.open(brokers[0]!.httpUrl, "#/cluster");
    await member(page, "n3").waitFor();
    await brokers[2]!.kill();
    await member(page, "n3").getByText("silent for").waitFor();
    const chinese = await site.visitor.open(brokers[0]!.httpUrl, "#/cluster", { locale: "zh-CN" });
    await chinese.getByText(/Broker n3 已宕机.*请将其启动/).waitFor();
  });
});

describe("a cluster in which data is handed over", () => {
  it("shows the receiver, the progress, the rate, the time left and the queued changes", async () => {
    await using leader = new StandInBroker(PAGE_DIR, handingOverRoutes);
    const page = await site.visitor.open(await leader.start(), "#/cluster");
    const handOver = region(page, "Hand-over");
    await handOver.getByText("The ring changes to epoch 5. Data is being copied to mon-4.").waitFor();
    const cells = await handOver.locator("tbody tr").locator("th, td").allTextContents();
    expect(cells).toEqual([
      "mon-4",
      "1,200 of 4,000",
      "30.0\u00a0%",
      "12\u00a0MiB",
      "1\u00a0MiB/s",
      "29\u00a0s",
    ]);
    expect(await handOver.getByText("Queued: remove mon-2.").count()).toBe(1);
    expect(await member(page, "mon-4").locator("td").nth(2).textContent(), "no share yet").toBe("–");
  });

  it("shows the bytes that adding or removing a broker would move", async () => {
    await using leader = new StandInBroker(PAGE_DIR, handingOverRoutes);
    const page = await site.visitor.open(await leader.start(), "#/cluster");
    const bytesOf = (change: string): Promise<number> =>
      figureOf(region(page, "What would move").locator("tr", { hasText: change }).locator("data[value]"));
    // Two copies of 3 GiB: a fourth broker gets about half of one, and each of the three holds its part of both.
    expect((await bytesOf("Add mon-4")) / (3 * 2 ** 30)).toBeCloseTo(0.5, 1);
    const removals = await Promise.all([1, 2, 3].map((number) => bytesOf(`Remove mon-${number}`)));
    expect(removals.reduce((sum, bytes) => sum + bytes) / 2 ** 30).toBeCloseTo(6, 6);
    expect(await accessibilityProblems(page)).toEqual([]);
  });
});
