import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { seriesOf, seriesPerHost, templates } from "../queries/fleet/workload.ts";

/** The targets of a measurement. */
export interface Workload {
  readonly targets: number;
  /** The series of each target. Beyond those of one node_exporter, they repeat with a label `node`. */
  readonly series: number;
}

/** A gzipped response that is prepared before the measurement. */
export type Page = Buffer;

/** Targets start at this many different pages, so that neighbours have different values. */
const startsMax = 50;

/** Renders consecutive responses of an exporter, enough for `scrapes` of each target. The values move as in the fleet benchmark. */
export function renderPages({ targets, series }: Workload, scrapes: number): Page[] {
  const length = scrapes + Math.min(targets, startsMax);
  const nodes = Math.ceil(series / seriesPerHost);
  const fleet = { hosts: nodes, scrapes: length, intervalMs: 15_000, isSteady: true, endMs: 0, prefix: "" };
  const all = Array.from({ length: nodes }, (_, node) =>
    seriesOf(fleet, node).map(({ labels, next }, index) => {
      const { text } = templates[index]!;
      const withNode = `${text.endsWith("}") ? `${text.slice(0, -1)},` : `${text}{`}node="node-${node}"}`;
      return { name: labels.get("__name__"), text: nodes === 1 ? text : withNode, next };
    }),
  );
  const families = Map.groupBy(all.flat().slice(0, series), ({ name }) => name);
  return Array.from({ length }, () => {
    let body = "";
    for (const [name, members] of families) {
      body += `# HELP ${name} The statistic ${name.replaceAll("_", " ")}.\n`;
      body += `# TYPE ${name} ${name.endsWith("_total") ? "counter" : "gauge"}\n`;
      for (const { text, next } of members) body += `${text} ${formatAsGo(next())}\n`;
    }
    return gzipSync(body);
  });
}

function formatAsGo(value: number): string {
  return Math.abs(value) < 1e6 ? String(value) : value.toExponential().replace(/\+(\d)$/, "+0$1");
}

/** The targets of one scraper. Each has its own port, and serves the pages in turn. */
export class Exporters implements Disposable {
  /** The number of responses so far. */
  scrapes = 0;
  readonly #servers: Server[] = [];

  /** @returns the addresses of the targets */
  async listen(targets: number, pages: readonly Page[]): Promise<string[]> {
    for (let target = 0; target < targets; target++) {
      let next = target % startsMax;
      // Like node_exporter, the server keeps idle connections, and sends gzip in chunked encoding.
      const server = createServer({ keepAliveTimeout: 0 }, (_, response) => {
        const page = pages[next++ % pages.length]!;
        this.scrapes++;
        const headers = { "content-type": "text/plain; version=0.0.4", "content-encoding": "gzip" };
        response.writeHead(200, headers).end(page);
      });
      this.#servers.push(server);
      await once(server.listen(0, "127.0.0.1"), "listening");
    }
    return this.#servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }
}
