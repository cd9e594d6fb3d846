import type { ServerResponse } from "node:http";
import { formatDuration } from "@mon/base/internal";
import { type ScrapeAgent, type ScrapeTarget, TargetState } from "@mon/proto";
import type { Routes } from "@mon/rpc";
import { sendBody } from "@mon/rpc";
import type { TargetFilter } from "./target-table.ts";

/** The agents of a cluster, and the reasons why the list is incomplete. */
export interface TargetList {
  readonly agents: ScrapeAgent[];
  readonly missing: string[];
}

/** Go's zero time, which Prometheus shows before the first scrape. */
const never = "0001-01-01T00:00:00Z";

/**
 * Creates Prometheus's endpoints for targets. Each target also names its `agent`.
 *
 * @see https://prometheus.io/docs/prometheus/latest/querying/api/#targets
 */
export function targetRoutes(list: (filter: TargetFilter) => Promise<TargetList>): Routes {
  return {
    "GET /api/v1/targets": async ({ url = "" }, response) => {
      const { searchParams } = new URL(url, "http://localhost");
      const state = searchParams.get("state")?.toLowerCase() || "any";
      const { agents, missing } = await list({
        job: searchParams.get("scrapePool") ?? "",
        omitActive: state !== "any" && state !== "active",
        omitDropped: state !== "any" && state !== "dropped",
      });
      send(response, targetsData(agents), missing);
    },
    "GET /api/v1/scrape_pools": async (_, response) => {
      const { agents, missing } = await list({ job: "", omitActive: true, omitDropped: true });
      const names = new Set(agents.flatMap(({ jobs }) => jobs.map(({ name }) => name)));
      send(response, { scrapePools: [...names].sort() }, missing);
    },
  };
}

function targetsData(agents: readonly ScrapeAgent[]): unknown {
  const activeTargets: unknown[] = [];
  const droppedTargets: unknown[] = [];
  const droppedCounts = new Map<string, number>();
  for (const { hostId, jobs, targets } of agents) {
    for (const job of jobs)
      droppedCounts.set(job.name, (droppedCounts.get(job.name) ?? 0) + job.droppedTargets);
    for (const target of targets) {
      const common = { discoveredLabels: target.discoveredLabels, scrapePool: target.job, agent: hostId };
      if (target.state === TargetState.DROPPED) droppedTargets.push(common);
      else activeTargets.push({ ...common, ...scrapeData(target) });
    }
  }
  return { activeTargets, droppedTargets, droppedTargetCounts: Object.fromEntries(droppedCounts) };
}

function scrapeData(target: ScrapeTarget): Record<string, unknown> {
  const { labels, url, lastError, state, scrapedAtMs } = target;
  return {
    labels,
    scrapeUrl: url,
    globalUrl: url,
    lastError,
    lastScrape: scrapedAtMs === 0n ? never : new Date(Number(scrapedAtMs)),
    lastScrapeDuration: target.durationMs / 1_000,
    health: state === TargetState.UP ? "up" : state === TargetState.DOWN ? "down" : "unknown",
    scrapeInterval: formatDuration(target.intervalMs),
    scrapeTimeout: formatDuration(target.timeoutMs),
  };
}

function send(response: ServerResponse, data: unknown, warnings: readonly string[]): void {
  const body = JSON.stringify({ status: "success", data, ...(warnings.length > 0 && { warnings }) });
  sendBody(response, 200, { "content-type": "application/json", "cache-control": "no-store" }, body);
}
