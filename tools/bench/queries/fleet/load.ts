import http from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { type Fleet, seriesOf, timestampsOf } from "./workload.ts";

const scrapesPerRequest = 30;
const requestsInFlight = 4;
const timeoutMs = 300_000;
/** How long a server may refuse a request for overload, and the wait between tries. */
const retry = { tries: 600, delayMs: 200 } as const;

export const writeHeaders = {
  "content-type": "application/x-protobuf",
  "content-encoding": "snappy",
  "x-prometheus-remote-write-version": "0.1.0",
} as const;

/** Generates the remote write bodies of a fleet's history. Each holds a run of consecutive scrapes of one host. */
export function* requestsOf(
  fleet: Fleet,
  scrapesAtOnce = scrapesPerRequest,
  firstScrape = 0,
): Generator<Buffer> {
  const hosts = Array.from({ length: fleet.hosts }, (_, host) => ({
    timestampsMs: timestampsOf(fleet, host),
    series: seriesOf(fleet, host).map(({ labels, first, end, next }) => ({
      head: encodeLabels(labels),
      first,
      end,
      next,
    })),
  }));
  // Each value depends on the one before it, so those of the skipped scrapes are computed too.
  for (const { first, next } of hosts.flatMap(({ series }) => series))
    for (let scrape = first; scrape < firstScrape; scrape++) next();
  const body = Buffer.alloc(4 << 20);
  for (let from = firstScrape; from < fleet.scrapes; from += scrapesAtOnce) {
    for (const { timestampsMs, series } of hosts) {
      const times = Array.from(timestampsMs.subarray(from, from + scrapesAtOnce), varint);
      let at = 0;
      for (const { head, first, end, next } of series) {
        const own = times.slice(Math.max(0, first - from), Math.max(0, end - from));
        if (own.length === 0) continue;
        body[at++] = 0x0a;
        at += varint(own.reduce((bytes, time) => bytes + 12 + time.length, head.length)).copy(body, at);
        at += head.copy(body, at);
        for (const time of own) {
          body[at++] = 0x12;
          body[at++] = 10 + time.length;
          body[at++] = 0x09;
          at = body.writeDoubleLE(next(), at);
          body[at++] = 0x10;
          for (let i = 0; i < time.length; i++) body[at++] = time[i]!;
        }
      }
      yield snappyLiteral(body.subarray(0, at));
    }
  }
}

/** Sends a fleet's history as fast as a server takes it, and then copies of it under names that no question selects. */
export async function load(url: string, fleet: Fleet, unrelatedCopies = 0): Promise<void> {
  await sendAll(url, requestsOf(fleet));
  for (let copy = 1; copy <= unrelatedCopies; copy++)
    await sendAll(url, requestsOf({ ...fleet, prefix: `unrelated${copy}_` }));
}

/** Sends a fleet's history from one scrape on. */
export async function loadFrom(url: string, fleet: Fleet, firstScrape: number): Promise<void> {
  await sendAll(url, requestsOf(fleet, scrapesPerRequest, firstScrape));
}

export async function sendAll(url: string, requests: Generator<Buffer>): Promise<void> {
  const work = async (): Promise<void> => {
    for (const request of requests) await send(url, request);
  };
  await Promise.all(Array.from({ length: requestsInFlight }, work));
}

/** Sends each scrape of a fleet at its time, until `signal` is aborted. */
export async function scrapeLive(url: string, fleet: Fleet, signal: AbortSignal): Promise<void> {
  let dueMs = fleet.endMs - fleet.scrapes * fleet.intervalMs;
  for (const request of requestsOf(fleet, 1)) {
    if (signal.aborted) return;
    await send(url, request);
    dueMs += fleet.intervalMs / fleet.hosts;
    await delay(Math.max(0, dueMs - Date.now()));
  }
}

/** Sends one request, and retries while the server is overloaded. */
export async function send(url: string, body: Buffer): Promise<void> {
  for (let tries = 0; tries < retry.tries; tries++) {
    const response = await post(`${url}/api/v1/write`, body);
    if (response === undefined) continue;
    const status = response.statusCode!;
    const message = await text(response);
    if (status < 300) return;
    if (status < 500 && status !== 429) throw new Error(`${url} refused a write: ${status} ${message}`);
    await delay(retry.delayMs);
  }
  throw new Error(`${url} stays unavailable`);
}

/**
 * Sends one request. It avoids `fetch`, whose copies of the body last until a full garbage collection. With the generator's large
 * heap, those collections would take most of its CPU time.
 *
 * @returns undefined if the server has closed the connection, as it does with one that has been idle
 */
function post(url: string, body: Buffer): Promise<http.IncomingMessage | undefined> {
  return new Promise((resolve, reject) => {
    const request = http.request(url, { method: "POST", headers: writeHeaders, timeout: timeoutMs }, resolve);
    request.on("timeout", () => request.destroy(new Error(`${url} did not respond within ${timeoutMs} ms`)));
    request.on("error", (error: NodeJS.ErrnoException) =>
      request.reusedSocket || error.code === "ECONNRESET" ? resolve(undefined) : reject(error),
    );
    request.end(body);
  });
}

export function encodeLabels(labels: Iterable<readonly [name: string, value: string]>): Buffer {
  const field = (tag: number, content: Buffer): Buffer =>
    Buffer.concat([Buffer.of(tag), varint(content.length), content]);
  return Buffer.concat(
    Array.from(labels, ([name, value]) =>
      field(0x0a, Buffer.concat([field(0x0a, Buffer.from(name)), field(0x12, Buffer.from(value))])),
    ),
  );
}

/** A Snappy block of one literal. Compressing would take the processor from the server that is measured. */
export function snappyLiteral(...parts: readonly Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const header = Buffer.alloc(5, 0xfc);
  header.writeUInt32LE(length - 1, 1);
  return Buffer.concat([varint(length), header, ...parts]);
}

export function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 127; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 128);
  return Buffer.from([...bytes, rest]);
}
