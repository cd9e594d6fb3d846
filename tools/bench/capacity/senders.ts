import { setTimeout as delay } from "node:timers/promises";
import { createClient, type MonClient } from "@mon/client";
import type { InstalledBroker } from "../install/brokers.ts";
import { liveRequests } from "../kubernetes/requests.ts";
import { intervalMs } from "../kubernetes/values.ts";
import { Sender } from "../writes/sender.ts";
import type { Fleet } from "./fleets.ts";
import { reportsOf } from "./reports.ts";

/** Sends the scrapes of a fleet, each sample no earlier than its timestamp. */
export interface FleetSender extends AsyncDisposable {
  /** Resolves when all samples of a scrape are stored. @throws if one is rejected, or the signal is aborted */
  send(scrape: number): Promise<void>;
  /** Tells it that the last broker is dead. */
  dropLastBroker(): void;
}

type CreateSender = (fleet: Fleet, brokers: readonly InstalledBroker[], signal: AbortSignal) => FleetSender;

export const senders: Readonly<Record<"remote-write" | "agents", CreateSender>> = {
  "remote-write": remoteWrite,
  agents,
};

const requestsInFlight = 16;
/** The backlog of an agent with a disk buffer has this much in flight. */
const agentBytesMax = 2 * 1_048_576;
const agentCount = 3;

async function untilTime(atMs: number, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  if (atMs > Date.now()) await delay(atMs - Date.now(), undefined, { signal });
}

/** Gives each request to the next live broker, as a load balancer does. */
function remoteWrite(fleet: Fleet, brokers: readonly InstalledBroker[], signal: AbortSignal): FleetSender {
  const sender = new Sender(
    brokers.map(({ program, http }) => ({ pid: program.pid, port: Number(new URL(http).port) })),
    signal,
  );
  return {
    async send(scrape) {
      // The generator reads a target when it needs its samples, so the last one that it has read has the latest timestamp.
      let latestMs = 0;
      const targets = fleet.targets.map(({ offsetMs, seriesIn }) => ({
        offsetMs,
        seriesIn: (...range: Parameters<typeof seriesIn>) => {
          latestMs = scrape * intervalMs + offsetMs;
          return seriesIn(...range);
        },
      }));
      const requests = liveRequests(targets, { first: scrape, end: scrape + 1 }, fleet.shards);
      const work = async (): Promise<void> => {
        for (const { body, samples } of requests) {
          await untilTime(latestMs, signal);
          await sender.send({ body, samples, oldestMs: latestMs });
        }
      };
      await Promise.all(Array.from({ length: requestsInFlight }, work));
    },
    dropLastBroker: () => sender.dropLastServer(),
    [Symbol.asyncDispose]: async () => sender[Symbol.dispose](),
  };
}

/** Divides the targets between the clients of three agents. It leaves out their scraping, which costs the brokers nothing. */
function agents(fleet: Fleet, brokers: readonly InstalledBroker[], signal: AbortSignal): FleetSender {
  const failure = new AbortController();
  const stopped = AbortSignal.any([signal, failure.signal]);
  const clients = Array.from({ length: agentCount }, (): MonClient => {
    const client = createClient({
      brokers: brokers.map(({ grpc }) => grpc),
      bufferBytesMax: 2 ** 30,
      stopTimeoutMs: 0,
    });
    client.on("rejected", ({ rejections }) =>
      failure.abort(new Error(`a sample was rejected: ${rejections[0]?.message}`)),
    );
    client.on("dropped", ({ reason }) => failure.abort(new Error(`a report was dropped: ${reason}`)));
    client.start();
    return client;
  });
  let registered: Promise<unknown> | undefined;
  async function send(scrape: number): Promise<void> {
    registered ??= Promise.all(
      clients.map((client, i) =>
        client.register({ hostId: `agent-${i}`, agentName: "bench", agentVersion: "0.0.0" }, { signal }),
      ),
    );
    await registered;
    for (const [index, target] of fleet.targets.entries()) {
      const client = clients[index % agentCount]!;
      await untilTime(scrape * intervalMs + target.offsetMs, stopped);
      while (client.bufferedBytes > agentBytesMax) await delay(5, undefined, { signal: stopped });
      for (const report of reportsOf(target, scrape)) client.reportEncoded(report);
    }
    await Promise.all(clients.map((client) => client.flush({ signal: stopped })));
    stopped.throwIfAborted();
  }
  return {
    send: (scrape) => send(scrape).catch((error: unknown) => Promise.reject(stopped.reason ?? error)),
    // The clients notice that themselves.
    dropLastBroker: () => {},
    [Symbol.asyncDispose]: async () => void (await Promise.all(clients.map((client) => client.stop()))),
  };
}
