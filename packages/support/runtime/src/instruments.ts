import { Counter, Gauge, type MetricValueWithName, type Registry, type Summary } from "prom-client";
import type { RollingLatency } from "./rolling-latency.ts";

/** Values of one metric, each under its labels. */
export type LabelledValues = Iterable<readonly [labels: Readonly<Record<string, string>>, value: number]>;

/** Adds a counter whose value is read at each scrape. */
export function addCounter(registry: Registry, name: string, help: string, read: () => number): void {
  new Counter({
    name,
    help,
    registers: [registry],
    collect() {
      this.reset();
      this.inc(read());
    },
  });
}

/** Adds a counter for each set of labels. */
export function addCounters(
  registry: Registry,
  { name, help, labelNames }: { readonly name: string; readonly help: string; readonly labelNames: string[] },
  read: () => LabelledValues,
): void {
  new Counter({
    name,
    help,
    labelNames,
    registers: [registry],
    collect() {
      this.reset();
      for (const [labels, value] of read()) this.inc(labels, value);
    },
  });
}

/** Adds a gauge whose value is read at each scrape. */
export function addGauge(
  registry: Registry,
  name: string,
  help: string,
  read: () => number | Promise<number>,
): void {
  new Gauge({
    name,
    help,
    registers: [registry],
    async collect() {
      this.set(await read());
    },
  });
}

/** Adds a gauge for each set of labels. */
export function addGauges(
  registry: Registry,
  { name, help, labelNames }: { readonly name: string; readonly help: string; readonly labelNames: string[] },
  read: () => LabelledValues | Promise<LabelledValues>,
): void {
  new Gauge({
    name,
    help,
    labelNames,
    registers: [registry],
    async collect() {
      const values = await read();
      this.reset();
      for (const [labels, value] of values) this.set(labels, value);
    },
  });
}

/** Durations, each under its labels. */
export type LabelledLatencies = Iterable<
  readonly [labels: Readonly<Record<string, string>>, latency: RollingLatency]
>;

/** Adds a summary of durations in seconds. Its quantiles cover the past minute. */
export function addDurationSummary(
  registry: Registry,
  name: string,
  help: string,
  latency: RollingLatency,
): void {
  addComposite(registry, { name, help, type: "summary" }, () => {
    const { p50Ms, p99Ms, maxMs } = latency.summary();
    const quantiles = [
      [0.5, p50Ms],
      [0.99, p99Ms],
      [1, maxMs],
    ] as const;
    return [
      ...quantiles.map(([quantile, ms]) => ({ labels: { quantile }, value: ms / 1_000 })),
      ...totals(name, {}, latency),
    ];
  });
}

/** Adds a cumulative histogram of durations in seconds for each set of labels. Histograms can be summed across brokers. */
export function addDurationHistograms(
  registry: Registry,
  name: string,
  help: string,
  read: () => LabelledLatencies,
): void {
  const metricName = `${name}_bucket`;
  addComposite(registry, { name, help, type: "histogram" }, () =>
    Array.from(read()).flatMap(([labels, latency]) => [
      ...latency.buckets().map(({ upToMs, count }) => ({
        metricName,
        labels: { ...labels, le: upToMs / 1_000 },
        value: count,
      })),
      { metricName, labels: { ...labels, le: "+Inf" }, value: latency.total.count },
      ...totals(name, labels, latency),
    ]),
  );
}

function totals(name: string, labels: Readonly<Record<string, string>>, { total }: RollingLatency) {
  return [
    { metricName: `${name}_sum`, labels, value: total.sumMs / 1_000 },
    { metricName: `${name}_count`, labels, value: total.count },
  ];
}

/** Adds a histogram or summary whose values are read at each scrape. */
function addComposite(
  registry: Registry,
  about: { readonly name: string; readonly help: string; readonly type: "histogram" | "summary" },
  read: () => Partial<MetricValueWithName<string>>[],
): void {
  // This is the minimal metric that a registry accepts. The library's own classes observe values one by one, which would cost
  // more than the work that is measured.
  const metric = { ...about, get: async () => ({ ...about, values: read() }), reset() {} };
  registry.registerMetric(metric as unknown as Summary);
}
