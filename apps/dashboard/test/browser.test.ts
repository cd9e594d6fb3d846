import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Aggregation, Kind, PeerHealth, ScalingPause } from "@mon/proto";
import type { BrowserContextOptions, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { damagedPromql, damagedRoutes } from "./support/damaged-routes.ts";
import { handingOverRoutes } from "./support/handing-over-routes.ts";
import { machineReports } from "./support/machine.ts";
import { buildPage } from "./support/page-build.ts";
import { StandInBroker } from "./support/stand-in-broker.ts";
import { Visitor } from "./support/visitor.ts";

const pageDir = fileURLToPath(new URL("../dist", import.meta.url));

let visitor: Visitor;
let broker: BrokerProcess;

beforeAll(async () => {
  await buildPage();
  // Rules run soon.
  const args = ["--set", "alerts.everyMs=1s"];
  [visitor, broker] = await Promise.all([Visitor.start(), BrokerProcess.start({ args })]);
});

afterAll(async () => {
  await visitor?.[Symbol.asyncDispose]();
  await broker?.[Symbol.asyncDispose]();
});

afterEach(async () => expect(await visitor.leave()).toEqual([]));

function open(hash = "", options: BrowserContextOptions = {}, origin = broker.httpUrl): Promise<Page> {
  return visitor.open(origin, hash, options);
}

const host = (page: Page, id: string): Locator => page.locator(`[id="host-${id}"]`);
const figure = async (place: Locator): Promise<number> => Number(await place.getAttribute("value"));

/** What a chart says in words: the instants and the values of each line, by its title. */
async function valuesOf(page: Page, caption: string): Promise<Map<string, Map<number, number>>> {
  // A string would match in any case, so that "CPU" would find the table of `system_cpu_utilization_ratio`.
  const table = page.locator("table", { has: page.locator("caption", { hasText: new RegExp(caption) }) });
  await table.first().waitFor({ state: "attached" });
  const rows = await table.first().evaluate((element) => {
    const titles = [...element.querySelectorAll("thead th")].slice(1).map((cell) => cell.textContent ?? "");
    return [...element.querySelectorAll("tbody tr")].flatMap((row) =>
      [...row.querySelectorAll("data")].map((cell, index) => ({
        title: titles[index] ?? "",
        timeMs: Date.parse(row.querySelector("time")!.dateTime),
        value: cell.getAttribute("value"),
      })),
    );
  });
  const lines = new Map<string, Map<number, number>>();
  for (const { title, timeMs, value } of rows) {
    if (value === null) continue;
    lines.set(title, (lines.get(title) ?? new Map()).set(timeMs, Number(value)));
  }
  return lines;
}

describe("an empty broker", () => {
  it("shows a command that makes a host appear with its value", async () => {
    const page = await open();
    await page.getByRole("heading", { name: "No host yet" }).waitFor();
    expect(await page.locator(".health").textContent()).toBe("Ready: No host has reported yet.");
    await page.getByText("This broker is alone.").waitFor();
    const command = await page.locator(".command code").first().textContent();
    await promisify(execFile)("sh", ["-c", command!]);
    await host(page, "web-1").waitFor();
    await host(page, "web-1").getByText("room_temperature_celsius 21.5\u00a0°C").waitFor();
    await page.getByText("All well").waitFor();
  });
});

describe("a broker with hosts", () => {
  beforeAll(async () => {
    for (const reports of machineReports(["alpha", "beta"], Date.now()))
      await broker.monitor.push({ reports });
  });

  it("shows the last values that the query API has", async () => {
    const page = await open();
    const latest = await broker.query.queryLatest({ hosts: ["alpha"] });
    const value = (name: string, labels: Record<string, string>): number =>
      latest.hosts[0]!.values.find(
        ({ sample }) =>
          sample?.name === name &&
          sample.labels.every((label) => (labels[label.name] ?? label.value) === label.value),
      )!.sample!.value;
    await host(page, "alpha").locator(".cpu data").waitFor();
    expect(await figure(host(page, "alpha").locator(".cpu data"))).toBe(
      value("system_cpu_utilization_ratio", { cpu_mode: "busy" }),
    );
    expect(await figure(host(page, "alpha").locator(".memory data"))).toBe(
      value("system_memory_utilization_ratio", { system_memory_state: "used" }),
    );
    expect(await figure(host(page, "alpha").locator(".load data"))).toBe(
      value("system_cpu_load_average_1m", {}),
    );
    const seen = await host(page, "alpha").locator(".seen time").getAttribute("datetime");
    expect(Date.parse(seen!)).toBe(Number(latest.hosts[0]!.lastSeenMs));
    expect(await host(page, "alpha").locator(".seen").textContent()).toContain("Fresh");
  });

  it("draws the means that the query API gives for the same instants", async () => {
    const page = await open("#hosts=alpha,beta");
    const lines = await valuesOf(page, "CPU");
    expect([...lines.keys()]).toEqual(["alpha", "beta"]);
    for (const [hostId, values] of lines) {
      const times = [...values.keys()];
      expect(times.length).toBeGreaterThan(3);
      const expected = await rangeOf(hostId, "system_cpu_utilization_ratio", times, Aggregation.AVG, "busy");
      expect(values).toEqual(expected);
    }
  });

  it("shows and draws a host that reports under node_exporter's names", async () => {
    const nowMs = Date.now();
    const reports = Array.from({ length: 30 }, (_, index) => {
      const counter = (name: string, perSecond: number, label: string, value: string) => {
        const labels = [{ name: label, value }];
        return { name, value: perSecond * (1_000 + index), kind: Kind.COUNTER, labels };
      };
      const samples = [
        counter("node_cpu_seconds_total", 0.75, "mode", "idle"),
        counter("node_network_receive_bytes_total", 2_048, "device", "eth0"),
        counter("node_network_transmit_bytes_total", 1_024, "device", "eth0"),
      ];
      return { hostId: "scraped", timestampMs: BigInt(nowMs - (29 - index) * 1_000), samples };
    });
    await broker.monitor.push({ reports });
    const page = await open("#hosts=scraped");
    await host(page, "scraped").locator(".cpu data").waitFor();
    expect(await figure(host(page, "scraped").locator(".cpu data"))).toBe(0.25);
    const [cpu] = (await valuesOf(page, "CPU")).values();
    expect(new Set(cpu!.values())).toEqual(new Set([0.25]));
    expect([...(await valuesOf(page, "Network")).keys()]).toEqual(["received", "sent"]);
  });

  it("draws a counter as its increase a second", async () => {
    const page = await open("#hosts=alpha&metric=system_disk_io_bytes_total");
    const lines = await valuesOf(page, "system_disk_io_bytes_total");
    const [values] = lines.values();
    const expected = await rangeOf(
      "alpha",
      "system_disk_io_bytes_total",
      [...values!.keys()],
      Aggregation.RATE,
    );
    expect(values).toEqual(expected);
    await page.getByText("increase a second").waitFor();
    expect(await page.locator(".legend-table td").first().textContent()).toMatch(/[KM]iB\/s$/);
  });

  it("shows a host's processor rising when it does", async () => {
    const page = await open("#hosts=riser");
    const push = (value: number, ageMs: number): Promise<unknown> => {
      const sample = { name: "system_cpu_utilization_ratio", value, kind: Kind.GAUGE };
      return broker.monitor.push({
        reports: [{ hostId: "riser", timestampMs: BigInt(Date.now() - ageMs), samples: [sample] }],
      });
    };
    for (let second = 30; second >= 8; second--) await push(0.05, second * 1_000);
    const headline = page.locator(".chart", { hasText: "CPU" }).locator("data").first();
    await expect.poll(() => headline.textContent()).toBe("5.0\u00a0%");
    for (let second = 7; second >= 0; second--) await push(0.95, second * 1_000);
    await expect.poll(() => headline.textContent()).toBe("95.0\u00a0%");
  }, 40_000);

  it("lists an alert, begins with it, silences it, and ends the silence", async () => {
    const rule = `{alert: Hot, expr: vector(31) > 30, labels: {severity: critical, instance: alpha},
      annotations: {summary: "alpha is hot"}}`;
    await broker.alerts.applyRules({ name: "shop", text: `groups: [{name: shop, rules: [${rule}]}]` });
    try {
      const page = await open();
      const row = page.getByRole("row", { name: "Hot alpha is hot" });
      await row.waitFor();
      expect(await row.textContent()).toMatch(/critical.*31.*instance=alpha/);
      await page.locator(".health").first().getByText("alpha is hot (Hot since").waitFor();
      await row.getByRole("button", { name: "31" }).click();
      const chart = page.locator("#alerts figure");
      expect(await chart.locator("figcaption").textContent()).toBe("vector(31)last hour31");
      await page.getByLabel("Silence Hot").selectOption("1 hour");
      await row.getByText("silenced").waitFor();
      const { silences } = await broker.alerts.listSilences({});
      expect(silences[0]!.matchers.map(({ label }) => label).sort()).toEqual([
        "alertname",
        "instance",
        "severity",
      ]);
      await page
        .getByRole("region", { name: "Silences" })
        .getByRole("button", { name: "End silence" })
        .click();
      await page.getByLabel("Silence Hot").waitFor();
    } finally {
      await broker.alerts.removeRules({ name: "shop" });
    }
  });

  it("counts rejections by reason as the status does, and says what to do", async () => {
    await broker.monitor.push({
      reports: [
        { hostId: "alpha", timestampMs: BigInt(Date.now()), samples: [{ name: "a", value: Number.NaN }] },
        { hostId: "no good", timestampMs: BigInt(Date.now()), samples: [{ name: "a", value: 1 }] },
      ],
    });
    const status = await broker.admin.status({});
    const page = await open();
    const row = page.locator(".rejections tr", { hasText: "Host id invalid" });
    await row.waitFor();
    const counted = status.intake!.rejections.reduce((sum, { count }) => sum + count, 0n);
    const shown = await page
      .locator(".rejections data")
      .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("value")));
    expect(shown.reduce((sum, value) => sum + BigInt(value!), 0n)).toBe(counted);
    expect(await row.textContent()).toContain("Use letters, digits");
    const over = page.locator(".facts dl > div", { hasText: "Series over limit" }).locator("dd");
    expect(await over.textContent()).toBe(String(status.store!.seriesOverLimit));
  });

  it("shows what hosts call themselves as text, whatever it is", async () => {
    const samples = ["<img src=x onerror=alert(1)>", "<b>bold</b>"].map((text) => ({
      name: "markup",
      value: 1,
      labels: [{ name: "label", value: text }],
    }));
    await broker.monitor.push({
      reports: [{ hostId: "markup", timestampMs: BigInt(Date.now() - 5_000), samples }],
    });
    const page = await open("#hosts=markup&metric=markup");
    await page.getByRole("rowheader", { name: "<b>bold</b>" }).first().waitFor();
    expect(await page.locator("img").count()).toBe(0);
  });

  it("opens in the state that its URL names", async () => {
    const page = await open("#hosts=beta&metric=system_cpu_load_average_1m&range=1h&q=be&sort=since:desc");
    await host(page, "beta").waitFor();
    expect(await host(page, "alpha").count()).toBe(0);
    expect(await page.getByRole("combobox", { name: "Metric" }).inputValue()).toBe(
      "system_cpu_load_average_1m",
    );
    expect(await page.getByRole("radio", { name: "1 h" }).isChecked()).toBe(true);
    expect(await page.getByRole("columnheader", { name: "For" }).getAttribute("aria-sort")).toBe(
      "descending",
    );
  });

  it("is worked by the keyboard alone", async () => {
    const page = await open();
    await host(page, "alpha").waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type("beta");
    await host(page, "alpha").waitFor({ state: "detached" });
    await page.keyboard.press("ArrowDown");
    expect(await page.getByRole("grid").getAttribute("aria-activedescendant")).toBe("host-beta");
    await page.keyboard.press("Enter");
    expect(await host(page, "beta").getAttribute("aria-selected")).toBe("true");
    expect(new URL(page.url()).hash).toBe("#hosts=beta&q=beta");
    await page.keyboard.press("Escape");
    expect(new URL(page.url()).hash).toBe("#q=beta");
    await page.keyboard.press("ArrowUp");
    await page.keyboard.press("Escape");
    await host(page, "alpha").waitFor();

    const picker = page.getByRole("combobox", { name: "Metric" });
    await picker.focus();
    await page.keyboard.type("load 1m");
    await page.keyboard.press("Enter");
    expect(new URL(page.url()).hash).toBe("#metric=system_cpu_load_average_1m");
    expect(await page.getByRole("listbox").count()).toBe(0);
  });

  it("lets the keyboard skip to the hosts", async () => {
    const page = await open();
    await host(page, "alpha").waitFor();
    await page.keyboard.press("Tab");
    expect(await page.evaluate(() => document.activeElement?.textContent)).toBe("Skip to the hosts");
    await page.keyboard.press("Enter");
    expect(await page.evaluate(() => document.activeElement?.getAttribute("role"))).toBe("grid");
  });

  it("fits windows from 390 to 1440 px wide, light and dark", async () => {
    const page = await open("#hosts=alpha,beta");
    await valuesOf(page, "CPU");
    for (const width of [390, 640, 768, 1024, 1440]) {
      await page.setViewportSize({ width, height: 900 });
      for (const colorScheme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme });
        const beyond = (): Promise<number> =>
          page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
        await expect.poll(beyond, { message: `${width} px, ${colorScheme}` }).toBeLessThanOrEqual(0);
        const drawn = (): Promise<number> =>
          page
            .locator(".charts canvas")
            .first()
            .evaluate((canvas) => canvas.clientWidth);
        const card = (): Promise<number> =>
          page
            .locator(".chart")
            .first()
            .evaluate((element) => element.clientWidth);
        await expect.poll(async () => (await drawn()) - (await card())).toBe(0);
      }
    }
  });

  it("follows the system's theme, and remembers another one", async () => {
    const page = await open("", { colorScheme: "dark" });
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
    const page = await open();
    await host(page, "alpha").waitFor();
    await broker.kill();
    await page.getByText("Stale data.").waitFor();
    expect(await page.locator("main").getAttribute("class")).toBe("outdated");
    expect(await page.title()).toBe("No answer · mon");
    expect(await host(page, "alpha").count(), "the last data stays").toBe(1);
    broker = await broker.restart();
    await page.getByText("Stale data.").waitFor({ state: "detached" });
  }, 40_000);
});

describe("a cluster of three brokers", () => {
  const brokers: BrokerProcess[] = [];
  let scaled: string;
  const member = (page: Page, nodeId: string): Locator => page.locator(`[id="member-${nodeId}"]`);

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

  it("is shown with the shares, the parts in Raft and the heartbeats that the brokers tell", async () => {
    const [first] = brokers;
    const { ring } = await first!.admin.getRing({});
    const { leaderId } = await first!.admin.listMembers({});
    const leader = brokers[Number(leaderId.slice(1)) - 1]!;
    const page = await open("", {}, leader.httpUrl);
    await member(page, "n3").waitFor();
    for (const { nodeId, share } of ring!.members) {
      expect(await figure(page.locator(".shares li", { hasText: nodeId }).locator("data"))).toBe(share);
      expect(await page.locator(".ring path.arcs").count()).toBe(3);
      // On a busy machine a member may be suspect for a moment.
      const cell = (index: number) =>
        expect.poll(() => member(page, nodeId).locator("td").nth(index).textContent(), { message: nodeId });
      await cell(3).toBe(nodeId === leaderId ? "leads" : "votes");
      await cell(1).toMatch(nodeId === leaderId ? /answers here/ : /ago$/);
    }
    const behind = (): Promise<(string | null)[]> =>
      page
        .locator(".members td:nth-child(6) data")
        .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("value")));
    await expect.poll(behind).toEqual(["0", "0", "0"]);
    await page.getByText("No data is being handed over.").waitFor();
  });

  it("says whose a key is, and there its reports are", async () => {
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
    const page = await open("", {}, brokers[0]!.httpUrl);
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
      const named = await page.locator(".owner .holder").allTextContents();
      expect(named.map((text) => text.replace("then", "").trim()).sort()).toEqual(holders);
      expect(await page.locator(".needle").count()).toBe(1);
    }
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
    const page = await open("", {}, origin);
    const card = page.locator(".decisions");
    await card.getByText("3 brokers, set manually, by process. Paused: none is added or removed.").waitFor();
    for (const { atMs, proposals } of told) {
      const time = page.locator(`time[datetime="${new Date(Number(atMs)).toISOString()}"]`);
      const row = await card.locator("tr", { has: time }).textContent();
      expect(row?.match(/aimed at|not known/g)).toHaveLength(proposals.length);
    }
    await card.locator("tr", { hasText: "The number was set manually." }).first().waitFor();
    expect(await figure(page.locator(".chart", { hasText: "Brokers wanted" }).locator("data"))).toBe(3);
  });

  it("fits windows from 390 to 1440 px wide, light and dark", async () => {
    const page = await open("", {}, brokers[0]!.httpUrl);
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
    const page = await open("", {}, brokers[0]!.httpUrl);
    await member(page, "n3").waitFor();
    await brokers[2]!.kill();
    await member(page, "n3").getByText("silent for").waitFor();
  });
});

describe("a broker that asks for a token", () => {
  it("is asked for when the page is opened, and then shows the data", async () => {
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using guarded = await BrokerProcess.start({ args: ["--set", `access.adminToken=${token}`] });
    const page = await open("", {}, guarded.httpUrl);
    await page.getByText("The broker asks for a token").waitFor();
    await page.getByPlaceholder("mon_…").fill(token);
    // What the broker refuses, browsers report as errors.
    expect(visitor.complaints.filter((text) => !text.includes("401"))).toEqual([]);
    visitor.complaints = [];
    await page.getByRole("button", { name: "Show it" }).click();
    await page.getByText("No host yet").waitFor();
    expect(await page.content()).not.toContain(token);
    visitor.complaints = visitor.complaints.filter((text) => !text.includes("401"));
  });

  it("says that a token is wrong, and takes the right one at once, however many were wrong", async () => {
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using guarded = await BrokerProcess.start({ args: ["--set", `access.adminToken=${token}`] });
    const page = await open("", {}, guarded.httpUrl);
    const show = async (text: string): Promise<void> => {
      await page.getByPlaceholder("mon_…").fill(text);
      await page.getByRole("button", { name: "Show it" }).click();
    };
    await show(`${token.slice(0, -1)}y`);
    await page.getByText("The broker refuses this token").waitFor();
    await page.getByText("the token is not one of this cluster").waitFor();
    await page.getByText("too many wrong tokens came from this address").waitFor();
    expect(await page.title()).toBe("Token needed · mon");
    await show(token);
    await page.getByText("No host yet").waitFor();
    visitor.complaints = visitor.complaints.filter((text) => !/401|429/.test(text));
  });
});

describe("a broker with a damaged store", () => {
  it("says what is wrong, and that its answers are partial", async () => {
    await using damaged = new StandInBroker(pageDir, damagedRoutes, damagedPromql);
    const page = await open("", {}, await damaged.start());
    await page.getByText("The store is damaged").waitFor();
    expect(await page.locator(".health").textContent()).toBe("The store is damaged.");
    const notes = page.locator(".partial", { hasText: "block 12 of host web-1 is damaged" });
    await expect.poll(() => notes.count()).toBe(3);
  });
});

describe("a cluster in which data is handed over", () => {
  it("says to whom, how much of it has come, how fast, how long it takes still, and what waits", async () => {
    await using leader = new StandInBroker(pageDir, handingOverRoutes);
    const page = await open("", {}, await leader.start());
    const handOver = page.locator(".hand-over");
    await handOver
      .getByText("The ring changes to epoch 5. What is theirs there has yet to come to mon-4.")
      .waitFor();
    const cells = await handOver.locator("tbody tr").locator("th, td").allTextContents();
    expect(cells).toEqual(["mon-4", "1,200 of 4,000", "", "12\u00a0MiB", "1\u00a0MiB/s", "29\u00a0s"]);
    expect(await handOver.getByText("Waits for this: remove mon-2.").count()).toBe(1);
    expect(await page.locator("[id='member-mon-4'] td").nth(2).textContent(), "no share yet").toBe("–");
  });
});

/** What the query API gives for one series at these instants, which are a step apart. */
async function rangeOf(
  hostId: string,
  name: string,
  times: readonly number[],
  aggregation: Aggregation,
  mode?: string,
): Promise<Map<number, number>> {
  const stepMs = Math.min(...times.slice(1).map((time, index) => time - times[index]!));
  const answer = broker.query.queryRange({
    hosts: [hostId],
    name,
    startMs: BigInt(times[0]!),
    endMs: BigInt(times.at(-1)!),
    stepMs: BigInt(stepMs),
    aggregation,
  });
  const values = new Map<number, number>();
  for await (const { series } of answer) {
    for (const piece of series) {
      if (mode !== undefined && !piece.series!.labels.some((label) => label.value === mode)) continue;
      for (const [at, offset] of piece.offsetsMs.entries()) {
        values.set(Number(piece.baseMs) + offset, piece.values[at]!);
      }
    }
  }
  return values;
}
