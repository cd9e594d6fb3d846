import { compressed } from "../../packages/broker-parts/prometheus/test/support/compress.ts";
import { encodeWrite } from "./encode-write.ts";

export const intervalMs = 15_000;

/** In each scrape, one host in this many changes a label, which creates new series. */
const churnOneIn = 500;

/** Families like node_exporter's: name, number of metrics, label, and values of the label. */
const families = [
  ["node_cpu_seconds", 8, "cpu", 32],
  ["node_disk_io", 16, "device", 8],
  ["node_filesystem", 8, "mountpoint", 12],
  ["node_network_receive", 32, "device", 6],
  ["node_scrape_collector", 2, "collector", 44],
  ["node_memory", 240, "", 1],
] as const;

const series = families.flatMap(([family, metrics, label, values]) =>
  Array.from({ length: metrics * values }, (_, i) => ({
    __name__: `${family}_part${Math.floor(i / values)}_total`,
    ...(label !== "" && { [label]: `${label}${i % values}` }),
  })),
);

/** A series with one sample ends with an eight-byte value, a one-byte tag and a six-byte timestamp. */
const valueFromEnd = 15;
const timeBytes = 6;

/** Returns a body of remote write for each scrape of all hosts. A quarter of the series is 0, a quarter is constant, and the others grow. */
export function scrapeWrites(hosts: number, scrapes: number, startMs: number): Uint8Array[] {
  const template = templateOf(startMs);
  return Array.from({ length: scrapes }, (_, scrape) => {
    const parts = Array.from({ length: hosts }, (_, host) => {
      const bytes = Buffer.from(template.bytes);
      fill(
        bytes,
        template,
        host,
        scrape,
        startMs + scrape * intervalMs + Math.floor((host * intervalMs) / hosts),
      );
      return bytes;
    });
    return compressed(Buffer.concat(parts));
  });
}

/** One encoded scrape of a host, with the offsets of the parts of each series that vary between hosts and scrapes. */
interface Template {
  readonly bytes: Buffer;
  readonly places: readonly Readonly<Record<"host" | "revision" | "end", number>>[];
}

function templateOf(atMs: number): Template {
  const target = { instance: "host-HHHHHH:9100", job: "node_exporter", revision: "rRRR" };
  const parts = series.map((own) => {
    const labels = Object.entries({ ...own, ...target }).sort(([a], [b]) => (a < b ? -1 : 1));
    return encodeWrite([{ labels: Object.fromEntries(labels), samples: [[atMs, 0]] }]);
  });
  let end = 0;
  const places = parts.map((part) => {
    const start = end;
    end += part.length;
    return { host: start + part.indexOf("HHHHHH"), revision: start + part.indexOf("RRR"), end };
  });
  return { bytes: Buffer.concat(parts), places };
}

function fill(bytes: Buffer, { places }: Template, host: number, scrape: number, atMs: number): void {
  const name = Buffer.from(String(host).padStart(6, "0"));
  const revision = Buffer.from(
    String(Math.floor((scrape + (host % churnOneIn)) / churnOneIn)).padStart(3, "0"),
  );
  const time = Buffer.alloc(timeBytes);
  for (let i = 0; i < timeBytes; i++)
    time[i] = (Math.floor(atMs / 128 ** i) % 128) + (i < timeBytes - 1 ? 128 : 0);
  for (const [i, place] of places.entries()) {
    bytes.set(name, place.host);
    bytes.set(revision, place.revision);
    const constant = (host + 1) * 4_096 + i;
    const value =
      i % 4 === 0 ? 0 : i % 4 === 1 ? constant : constant + scrape * i + ((scrape * host * i) % 97) / 100;
    bytes.writeDoubleLE(value, place.end - valueFromEnd);
    bytes.set(time, place.end - timeBytes);
  }
}
