import { beforeAll, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { setUpSite } from "./support/site.ts";

const settings = ["alerts.everyMs=1s", "alerts.starterRules=false"];
const site = setUpSite({ args: settings.flatMap((setting) => ["--set", setting]), hasFleet: false });
const rules = [
  { record: "queue:sum", expr: "sum(last_over_time(queue[1s]))" },
  { record: "queue:samples", expr: "sum(count_over_time(queue[1h]))" },
  { alert: "Misspelt", expr: "queue > 0 and qeueu > 0" },
];

async function query(text: string): Promise<{ value: number; warnings: string[] }> {
  const response = await fetch(`${site.broker.httpUrl}/api/v1/query?query=${encodeURIComponent(text)}`);
  const { data, warnings = [] } = JSON.parse(await response.text());
  return { value: Number(data.result[0]?.value[1]), warnings };
}

async function push(fromMs: number, seconds: number): Promise<void> {
  const samples = [{ name: "queue", value: 1 }];
  const reports = Array.from({ length: seconds }, (_, i) => ({
    hostId: "a",
    timestampMs: BigInt(fromMs + 1_000 * i),
    samples,
  }));
  await site.broker.monitor.push({ reports });
}

let startMs: number;
beforeAll(async () => {
  startMs = Math.floor(Date.now() / 1_000) * 1_000;
  await push(startMs - 60_000, 61);
  await site.broker.alerts.applyRules({
    name: "own",
    text: JSON.stringify({ groups: [{ name: "own", rules }] }),
  });
});

it.runIf(process.env.MON_TEST === "full")(
  "warns of the steps that a restart has cost until they are recorded, and has the restart on the timeline",
  async () => {
    await vi.waitFor(
      async () =>
        expect((await query("count(mon_start_time_seconds) + count(mon_rule_step_seconds)")).value).toBe(3),
      waiting,
    );
    await site.broker.stop();
    site.broker = await site.broker.restart();
    const steps = "count_over_time(queue:sum[10m])";
    await vi.waitFor(
      async () =>
        expect((await query(steps)).warnings).toEqual([expect.stringContaining("queue:sum has a gap")]),
      waiting,
    );
    expect((await query("count_over_time(queue[10m])")).warnings).toEqual([]);
    for (const [locale, text] of [
      ["en-US", "queue:sum has a gap: its rule did not run"],
      ["zh-CN", "queue:sum 存在缺口"],
    ] as const) {
      const page = await site.open(`#/explore?expr=${encodeURIComponent(steps)}`, { locale });
      await page.getByText(text).first().waitFor();
      await page.close();
    }

    await push(startMs + 1_000, 120);
    await vi.waitFor(async () => expect((await query(steps)).warnings).toEqual([]), waiting);
    expect((await query(`min_over_time(count_over_time(queue:sum[1s])[1m:1s])`)).value).toBe(1);

    for (const [locale, text] of [
      ["en-US", /Broker .+ started/],
      ["zh-CN", /Broker .+ 已启动/],
    ] as const) {
      const page = await site.open("#/", { locale });
      await page.getByRole("rowheader", { name: text }).nth(1).waitFor();
    }
  },
);

it("sorts the rules by the samples that they read, and marks a selector without series", async () => {
  for (const [locale, column, mark] of [
    ["en-US", "Samples read", "Has never matched a series: qeueu"],
    ["zh-CN", "读取样本数", "从未匹配到任何序列：qeueu"],
  ] as const) {
    const page = await site.open("#/alerts/rules?sort=cost", { locale });
    await page.getByText(mark).waitFor();
    await page.getByRole("button", { name: column }).click();
    await page.locator("tbody tr").first().getByText("queue:samples").waitFor();
  }
});
