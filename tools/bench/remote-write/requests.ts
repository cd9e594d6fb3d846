import { compressed, encodeWrite } from "../../../packages/prometheus/test/support/encode-write.ts";

export const seriesPerHost = 1_000;
export const intervalMs = 15_000;
/** vmagent sends 10,000 samples a request. */
export const hostsPerRequest = 10;
/** In each scrape one host in so many gets another label, and so new series. */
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

/** The end of a series with one sample: a value, a tag, and a time of six bytes. */
const valueFromEnd = 15;
const timeBytes = 6;

/**
 * The requests of one sender that scrapes hosts, by scrape. A quarter of the series is 0, a quarter is constant, and the others
 * grow.
 *
 * @param hosts - a multiple of {@link hostsPerRequest}
 */
export function createRequests(hosts: number, scrapes: number, startMs: number): Uint8Array[][] {
  const requests = Array.from({ length: scrapes }, (): Uint8Array[] => []);
  const template = templateOf(startMs);
  const { length } = template.bytes;
  const body = Buffer.concat(Array.from({ length: hostsPerRequest }, () => template.bytes));
  for (let first = 0; first < hosts; first += hostsPerRequest) {
    for (const [scrape, ofScrape] of requests.entries()) {
      for (let i = 0; i < hostsPerRequest; i++) {
        const atMs = startMs + scrape * intervalMs + Math.floor(((first + i) * intervalMs) / hosts);
        fill(body.subarray(i * length, (i + 1) * length), template, first + i, scrape, atMs);
      }
      ofScrape.push(compressed(body));
    }
  }
  return requests;
}

/** One scrape of a host, and for each series the places of what differs between hosts and scrapes. */
interface Template {
  readonly bytes: Buffer;
  readonly places: readonly { readonly host: number; readonly revision: number; readonly end: number }[];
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
