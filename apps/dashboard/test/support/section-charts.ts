import type { Aggregation } from "@mon/proto";
import type { Page } from "playwright-core";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

/** What a chart says in words: the instants and the values of each line, by its title. */
export async function valuesOf(page: Page, caption: string): Promise<Map<string, Map<number, number>>> {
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

/** What the query API gives for one series at these instants, which are a step apart. */
export async function rangeOf(
  broker: BrokerProcess,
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
