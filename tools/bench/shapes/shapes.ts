/** Data that is shaped neither like node_exporters nor like Kubernetes. */

import { UsageError } from "../options.ts";

export type LabelSet = Readonly<Record<string, string>>;

/** Sources that each send some series with one timestamp. */
export interface Shape {
  readonly metrics: readonly string[];
  readonly sources: number;
  /** The label by which the queries aggregate. */
  readonly groupLabel: string;
  sizeOf(source: number): number;
  /** The index in {@link metrics} of one of a source's series. */
  metricOf(source: number, index: number): number;
  labelsOf(source: number, index: number): LabelSet;
  /** When a source reports in a round, in intervals after the start; undefined if it does not. */
  timeOf(source: number, round: number): number | undefined;
}

export interface ShapeSize {
  /** The number of devices or invocations, and otherwise of series. */
  readonly count: number;
  readonly rounds: number;
  readonly intervalMs: number;
}

export const shapes = {
  /** Devices with one to five series, whose reports are spread over the interval. */
  devices: ({ count }: ShapeSize): Shape => ({
    metrics: ["temperature_celsius", "battery_ratio", "signal_dbm", "messages_total", "uptime_seconds"],
    sources: count,
    groupLabel: "site",
    sizeOf: (source) => 1 + (source % 5),
    metricOf: (_, index) => index,
    labelsOf: (source) => ({ instance: `device-${source}`, job: "devices", site: `site-${source % 200}` }),
    timeOf: (source, round) => round + source / count,
  }),
  /** Invocations with one to five series, each of which reports once. */
  functions: ({ count, rounds }: ShapeSize): Shape => ({
    metrics: [
      "duration_seconds",
      "memory_bytes",
      "errors_total",
      "cold_starts_total",
      "cpu_seconds_total",
    ].map((name) => `faas_${name}`),
    sources: count,
    groupLabel: "job",
    sizeOf: (source) => 1 + (source % 5),
    metricOf: (_, index) => index,
    labelsOf: (source) => ({ instance: uuidOf(source), job: `function-${source % 200}` }),
    timeOf: (source, round) =>
      Math.floor((source * rounds) / count) === round ? (source * rounds) / count : undefined,
  }),
  /** The series of 50 recording rules, which name no host. */
  rules: ({ count }: ShapeSize): Shape => ({
    metrics: Array.from({ length: 50 }, (_, index) => `namespace_pod:reading_${index}:rate5m`),
    sources: 50,
    groupLabel: "namespace",
    sizeOf: () => Math.ceil(count / 50),
    metricOf: (source) => source,
    labelsOf: (_, index) => ({ cluster: "east", ...podOf(index) }),
    timeOf: (source, round) => round + source / 50,
  }),
  /** One huge target, such as kube-state-metrics. */
  source: ({ count }: ShapeSize): Shape => {
    const pods = Math.ceil(count / 20);
    return {
      metrics: Array.from({ length: 20 }, (_, index) => `kube_pod_reading_${index}`),
      sources: 1,
      groupLabel: "namespace",
      sizeOf: () => 20 * pods,
      metricOf: (_, index) => Math.floor(index / pods),
      labelsOf: (_, index) => ({
        instance: "127.0.0.2:8080",
        job: "kube-state-metrics",
        ...podOf(index % pods),
        uid: uuidOf(index % pods),
      }),
      timeOf: (_, round) => round,
    };
  },
  /** Pods that ended 5 to 29 hours ago, on 50 nodes that still report. */
  ended: ({ count, intervalMs }: ShapeSize): Shape => ({
    metrics: Array.from({ length: 20 }, (_, index) => `container_reading_${index}`),
    sources: 50 + Math.ceil(count / 20),
    groupLabel: "namespace",
    sizeOf: () => 20,
    metricOf: (_, index) => index,
    labelsOf: (source) => ({
      instance: `127.4.0.${1 + (source % 50)}:10250`,
      job: "kubelet",
      ...podOf(source),
      id: `/kubepods/pod${uuidOf(source)}`,
    }),
    timeOf(source, round) {
      if (source < 50) return round;
      return round === 0 ? ((24 * 20 * source) / count - 29.1) * (3_600_000 / intervalMs) : undefined;
    },
  }),
} as const;

/** `agents` are devices that report by gRPC. */
export type CaseName = keyof typeof shapes | "agents";

export function caseNameOf(name: string): CaseName {
  if (name === "agents" || Object.hasOwn(shapes, name)) return name as CaseName;
  throw new UsageError(`--shapes: expected agents, ${Object.keys(shapes).join(", ")}, got ${name}`);
}

export function shapeOf(name: CaseName, size: ShapeSize): Shape {
  return shapes[name === "agents" ? "devices" : name](size);
}

function hexOf(number: number): string {
  return (Math.imul(number + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
}

function uuidOf(number: number): string {
  return `${hexOf(number)}-7c1e-4b2a-9d35-${number.toString(16).padStart(12, "0")}`;
}

function podOf(number: number): LabelSet {
  return { namespace: `team-${number % 40}`, pod: `shop-${hexOf(number)}-${number % 997}` };
}
