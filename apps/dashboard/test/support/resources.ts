import { hostResourceQueries } from "@mon/promql/host-resources";
import type { Locator } from "playwright-core";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

/** Hosts with a value each. Values are rounded to nine digits, because rates over different samples differ in the last bits. */
export type Ranking = (readonly [hostId: string, value: number])[];

const rounded = (text: string | null): number => Number(Number(text).toFixed(9));

/** Asks the Prometheus API for the hosts that use most of a resource, the highest first. */
export async function rankingOfApi(
  { httpUrl }: BrokerProcess,
  resource: "cpu" | "memory" | "disk" | "load",
  count: number,
): Promise<Ranking> {
  const query = `sort_desc(topk(${count}, max by (instance) (${hostResourceQueries()[resource]})))`;
  const response = await fetch(`${httpUrl}/api/v1/query`, {
    method: "POST",
    body: new URLSearchParams({ query }),
  });
  const { data } = (await response.json()) as {
    data: { result: { metric: { instance: string }; value: [number, string] }[] };
  };
  return data.result.map(({ metric, value }) => [metric.instance, rounded(value[1])]);
}

/** Reads the link and the figure of each row. @param figure - the selector of a row's `<data>` element */
export async function rankingOfRows(rows: Locator, figure: string): Promise<Ranking> {
  const cells = await rows.evaluateAll(
    (all, selector) =>
      all.map(
        (row) =>
          [row.querySelector("a")!.textContent, row.querySelector(selector)!.getAttribute("value")] as const,
      ),
    figure,
  );
  return cells.map(([hostId, value]) => [hostId, rounded(value)]);
}
