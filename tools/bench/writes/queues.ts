import type { NumberedFleet, NumberedSample } from "./fleet.ts";
import { requestOf, type WriteRequest } from "./sender.ts";
import { Shards } from "./shards.ts";

/** How a fleet is divided between senders. */
export interface QueueLayout {
  readonly hosts: number;
  readonly senders: number;
  /** The number of senders that send each host. */
  readonly copies: number;
  /** The shards of each sender. */
  readonly shards: number;
  readonly samplesPerRequest: number;
}

/** The requests of one shard, in their order. */
export interface Queue {
  readonly sender: number;
  readonly requests: WriteRequest[];
}

/** Builds all requests of some scrapes in advance. The hosts' scrapes are spread evenly over each interval. */
export async function buildQueues(
  fleet: NumberedFleet,
  { hosts, senders, copies, shards, samplesPerRequest }: QueueLayout,
  { startMs, intervalMs, scrapes }: Readonly<Record<"startMs" | "intervalMs" | "scrapes", number>>,
): Promise<Queue[]> {
  const queues = Array.from(
    { length: senders * shards },
    (_, index): Queue => ({ sender: Math.floor(index / shards), requests: [] }),
  );
  // The shards' clock stands still, so they cut only full requests.
  const sharded = Array.from({ length: senders }, (_, sender) => {
    const keep = async (samples: readonly NumberedSample[], shard: number): Promise<void> => {
      queues[sender * shards + shard]!.requests.push(requestOf(fleet, samples));
    };
    return new Shards(shards, startMs, keep, samplesPerRequest);
  });
  for (let step = 0; step < scrapes * hosts; step++) {
    const host = step % hosts;
    const samples = fleet.scrape(host, startMs + Math.floor((step * intervalMs) / hosts));
    for (let copy = 0; copy < copies; copy++) await sharded[(host + copy) % senders]!.add(samples, startMs);
  }
  for (const each of sharded) await each.drain(startMs);
  return queues;
}
