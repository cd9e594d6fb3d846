import { setTimeout as delay } from "node:timers/promises";
import { scrapesPerHour, targetsOf } from "../kubernetes/cluster.ts";
import { historyRequests, liveRequests, sendToAll } from "../kubernetes/requests.ts";
import { intervalMs as kubernetesIntervalMs } from "../kubernetes/values.ts";
import { load, scrapeLive } from "../queries/fleet/load.ts";
import { ShapeRequests } from "../shapes/requests.ts";
import { Destination, remoteWriteTo, sendRounds } from "../shapes/sender.ts";
import { shapes } from "../shapes/shapes.ts";

export interface Sizes {
  readonly hosts: number;
  readonly nodes: number;
  readonly devices: number;
  /** The history of the fleet and of Kubernetes. */
  readonly minutes: number;
}

/** The data in a broker, and what the steps ask about. */
export interface Data {
  readonly description: string;
  /** A metric of which nearly every host or pod has one series, or a few. */
  readonly metric: string;
  /** A label of that metric with few values. */
  readonly label: string;
  /** Another such metric, which is deleted at the end. */
  readonly spareMetric: string;
  loadHistory(url: string): Promise<void>;
  /** Continues the history in real time. */
  report(url: string, signal: AbortSignal): Promise<void>;
}

const intervalMs = 15_000;
/** The live reports last longer than any run. */
const liveRounds = 960;
const deviceRounds = 4;

export const dataSets = {
  fleet({ hosts, minutes }: Sizes): Data {
    const fleet = { hosts, intervalMs, isSteady: true, prefix: "" };
    const endMs = Date.now();
    return {
      description: `${hosts} node_exporters with ${minutes} minutes of history`,
      metric: "node_load1",
      label: "job",
      spareMetric: "node_load5",
      loadHistory: (url) => load(url, { ...fleet, scrapes: (minutes * 60_000) / intervalMs, endMs }),
      report: (url, signal) =>
        scrapeLive(
          url,
          { ...fleet, scrapes: liveRounds, endMs: Date.now() + liveRounds * intervalMs },
          signal,
        ),
    };
  },

  kubernetes({ nodes, minutes }: Sizes): Data {
    const targets = targetsOf({ nodes, podsPerNode: 30, churnPercent: 10 });
    const lastScrape = (): number => Math.floor(Date.now() / kubernetesIntervalMs) - 1;
    const end = lastScrape();
    const history = { first: end - Math.ceil((minutes * scrapesPerHour) / 60), end };
    return {
      description: `${nodes} nodes of 30 pods with ${minutes} minutes of history`,
      metric: "container_memory_working_set_bytes",
      label: "namespace",
      spareMetric: "container_cpu_usage_seconds_total",
      loadHistory: async (url) => void (await sendToAll([url], historyRequests(targets, history))),
      async report(url, signal) {
        while (!signal.aborted) {
          const first = lastScrape();
          await sendToAll([url], liveRequests(targets, { first, end: first + 1 }));
          while (!signal.aborted && lastScrape() === first) await delay(1_000);
        }
      },
    };
  },

  devices({ devices }: Sizes): Data {
    const shape = shapes.devices({ count: devices, rounds: liveRounds, intervalMs });
    const requests = new ShapeRequests(shape);
    const startMs = Date.now() - deviceRounds * intervalMs;
    const send = (url: string, first: number, end: number): Promise<void> =>
      sendRounds(requests, [new Destination(shape, [remoteWriteTo(url)])], {
        first,
        end,
        startMs,
        intervalMs,
      });
    return {
      description: `${devices.toLocaleString("en")} devices with one to five series`,
      metric: shape.metrics[0]!,
      label: shape.groupLabel,
      spareMetric: shape.metrics[1]!,
      loadHistory: (url) => send(url, 0, deviceRounds),
      async report(url, signal) {
        for (let round = deviceRounds; !signal.aborted; round++) await send(url, round, round + 1);
      },
    };
  },
} as const;

export type DataName = keyof typeof dataSets;
