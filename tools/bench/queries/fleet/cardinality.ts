/** Times `/api/v1/status/tsdb` on the fleet, in mon and in another server. */
import { cpuSeconds } from "../../cpu-time.ts";
import { whole } from "../../figures.ts";
import { cpuSecondsUntilIdle } from "../../idle.ts";
import { percentile } from "../../percentile.ts";
import { markdownTable } from "../../table.ts";
import type { QueryServer } from "../servers.ts";
import { load } from "./load.ts";
import { type FleetRun, get, startAll, urlOf } from "./run.ts";
import { seriesOf, seriesPerHost } from "./workload.ts";

/** VictoriaMetrics counts today's series by default. With this date both servers count all. */
const path = "/api/v1/status/tsdb?date=0";

interface Cost {
  readonly firstMs: number;
  readonly medianMs: number;
  /** The mean of the later requests, including what the server did meanwhile. */
  readonly cpuMs: number;
}

/** Loads the fleet, and asks each server for its cardinality after loading and after a restart. @throws when a count is wrong */
export async function runCardinality({ fleet, rounds, contenders, progress }: FleetRun): Promise<string> {
  let series = 0;
  for (let host = 0; host < fleet.hosts; host++) series += seriesOf(fleet, host).length;
  const time = async (servers: readonly QueryServer[]): Promise<Cost[]> => {
    const pids = servers.map(({ pid, otherPids = [] }) => [pid, ...otherPids]);
    const cpuMsOf = (i: number): number => pids[i]!.reduce((sum, pid) => sum + 1_000 * cpuSeconds(pid), 0);
    await cpuSecondsUntilIdle(pids.flat());
    const timesMs = servers.map((): number[] => []);
    let cpuMsBefore: number[] = [];
    for (let round = 0; round <= rounds; round++) {
      if (round === 1) cpuMsBefore = servers.map((_, i) => cpuMsOf(i));
      for (const [i, server] of servers.entries()) {
        const startMs = performance.now();
        const body = await get(urlOf(server) + path);
        timesMs[i]!.push(performance.now() - startMs);
        assertCount(contenders[i]!.name, body, series);
      }
    }
    return timesMs.map(([firstMs, ...later], i) => ({
      firstMs: firstMs!,
      medianMs: percentile(
        later.toSorted((a, b) => a - b),
        0.5,
      ),
      cpuMs: (cpuMsOf(i) - cpuMsBefore[i]!) / rounds,
    }));
  };

  await using first = new AsyncDisposableStack();
  const servers = await startAll(contenders, first);
  for (const [i, server] of servers.entries()) {
    progress(`loading ${contenders[i]!.name}`);
    await load(urlOf(server), fleet);
  }
  progress("asking after loading");
  const loaded = await time(servers);
  await first.disposeAsync();
  await using second = new AsyncDisposableStack();
  progress("asking after a restart");
  const restarted = await time(await startAll(contenders, second));

  const row = (title: string, costs: readonly Cost[], figure: keyof Cost): string[] => {
    const [own, other] = costs.map((cost) => cost[figure]) as [number, number];
    return [title, own.toFixed(1), other.toFixed(1), (own / other).toFixed(1)];
  };
  const hours = (fleet.scrapes * fleet.intervalMs) / 3_600_000;
  return [
    `${fleet.hosts} hosts have the ${seriesPerHost} series of a node_exporter, scraped every ${fleet.intervalMs / 1_000} s for ${hours} h. With replaced hosts and`,
    `devices that is ${whole(series)} series. Both servers get this history by remote write, and their result caches are off.`,
    "",
    markdownTable(
      [`ms of \`${path}\``, ...contenders.map(({ name }) => name), "ratio"],
      [
        row("after loading", loaded, "medianMs"),
        row("after loading, CPU time", loaded, "cpuMs"),
        row("first after a restart", restarted, "firstMs"),
        row("after a restart", restarted, "medianMs"),
        row("after a restart, CPU time", restarted, "cpuMs"),
      ],
    ),
    "",
    `Times are medians of ${rounds} rounds, each of which asks both servers in turn, once their background work has ended. Every answer`,
    "has the right number of series. CPU time is the mean for a request, and includes what the server did meanwhile. After a restart, mon's",
    "first request reads the series of idle hosts from disk.",
  ].join("\n");
}

/** A broker also stores series of its own, which have another job. */
function assertCount(name: string, body: string, expected: number): void {
  const pairs: { name: string; value: number }[] = JSON.parse(body).data.seriesCountByLabelValuePair;
  const counted = pairs.find((pair) => pair.name === "job=node")?.value;
  if (counted !== expected) throw new Error(`expected ${name} to count ${expected} series, got ${counted}`);
}
