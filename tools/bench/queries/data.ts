import { once } from "node:events";
import fs from "node:fs";
import { blockMs, type Fragment, type MetricStore } from "@mon/store";
import { type CorpusSeries, HostValues, hostName, intervalMs } from "./corpus.ts";

/** The data set that is queried. */
export interface QueryData {
  readonly hosts: number;
  /** The series of each host. */
  readonly series: readonly CorpusSeries[];
  /** The timestamps of each host's first and last report. */
  readonly startMs: number;
  readonly endMs: number;
}

/** Samples that are written at once. */
const batchSamples = 10_000;

/** Fills a broker's store, and packs it as the broker eventually would. */
export async function fillStore(
  store: MetricStore,
  { hosts, series, startMs, endMs }: QueryData,
): Promise<void> {
  await store.open();
  const values = Array.from({ length: hosts }, (_, host) => new HostValues(host, series));
  let batch: Fragment[] = [];
  for (let timestampMs = startMs; timestampMs <= endMs; timestampMs += intervalMs) {
    for (let host = 0; host < hosts; host++) {
      batch.push(values[host]!.report(host, timestampMs));
      if (batch.length * series.length < batchSamples) continue;
      await store.write(batch);
      batch = [];
    }
  }
  await store.write(batch);
  await store.pack(endMs + 2 * blockMs);
}

/** Samples that fit into one message. */
const samplesPerPush = 1_000;

/** Resends each host's last report, because a broker keeps in memory only the hosts that have reported since its start. */
export async function reportAgain(port: number, data: QueryData): Promise<void> {
  const reports = Array.from({ length: data.hosts }, (_, host) => {
    const { timestampsMs, columns } = columnsOf(host, data);
    const samples = data.series.map((series, i) => ({ ...series, value: columns[i]!.at(-1) }));
    return { hostId: hostName(host), timestampMs: timestampsMs.at(-1), samples };
  });
  const hostsPerPush = Math.ceil(samplesPerPush / data.series.length);
  for (let i = 0; i < reports.length; i += hostsPerPush) {
    const response = await fetch(`http://127.0.0.1:${port}/mon.v1.MonitorService/Push`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ reports: reports.slice(i, i + hostsPerPush) }),
    });
    if (!response.ok) throw new Error(`the broker took no reports: ${await response.text()}`);
  }
}

/** Imports the data set into VictoriaMetrics. */
export async function fillVictoriaMetrics(port: number, data: QueryData): Promise<void> {
  for (let host = 0; host < data.hosts; host++) {
    const { timestampsMs, columns } = columnsOf(host, data);
    const lines = data.series.map(({ name, labels }, i) =>
      JSON.stringify({
        metric: {
          __name__: name,
          instance: hostName(host),
          ...Object.fromEntries(labels.map((label) => [label.name, label.value])),
        },
        values: columns[i],
        timestamps: timestampsMs,
      }),
    );
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/import`, {
      method: "POST",
      body: lines.join("\n"),
    });
    if (!response.ok) throw new Error(`VictoriaMetrics took no data: ${await response.text()}`);
  }
  await fetch(`http://127.0.0.1:${port}/internal/force_flush`);
}

/** Writes the data set to a file for `promtool tsdb create-blocks-from openmetrics`. */
export async function writeOpenMetrics(file: string, data: QueryData): Promise<void> {
  const output = fs.createWriteStream(file);
  for (let host = 0; host < data.hosts; host++) {
    const { timestampsMs, columns } = columnsOf(host, data);
    for (const [i, { name, labels }] of data.series.entries()) {
      const all = [{ name: "instance", value: hostName(host) }, ...labels];
      const series = `${name}{${all.map((label) => `${label.name}="${label.value}"`).join(",")}}`;
      const lines = columns[i]!.map((value, n) => `${series} ${value} ${timestampsMs[n]! / 1_000}\n`);
      if (!output.write(lines.join(""))) await once(output, "drain");
    }
  }
  output.end("# EOF\n");
  await once(output, "close");
}

function columnsOf(host: number, { series, startMs, endMs }: QueryData) {
  const values = new HostValues(host, series);
  const timestampsMs: number[] = [];
  const columns: number[][] = series.map(() => []);
  for (let timestampMs = startMs; timestampMs <= endMs; timestampMs += intervalMs) {
    timestampsMs.push(timestampMs);
    for (const [i, value] of values.next().entries()) columns[i]!.push(value);
  }
  return { timestampsMs, columns };
}
