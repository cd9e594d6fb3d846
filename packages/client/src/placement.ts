import { createRing, type HashRing, RingError } from "@mon/hashring";
import { bucketStart } from "@mon/hashring/internal";
import type { ReportRing } from "@mon/proto";

/** How long a failed broker is avoided, in milliseconds. */
const shunMs = 600_000;

/** The broker that owns a host's reports. */
interface Place {
  /** The broker's address; undefined if it is unknown or is being avoided after a failure. */
  readonly broker: string | undefined;
  /** The time until the host's next bucket, when the owner may change, in milliseconds. */
  readonly forMs: number;
}

/** Finds the broker that owns a host, using the hash ring from the last registration. */
export class Placement {
  /** Addresses of brokers, by id. */
  #brokers: ReadonlyMap<string, string> = new Map();
  /** The failed brokers, each with the monotonic time until which it is avoided. Only known brokers are kept. */
  readonly #shunned = new Map<string, number>();
  #ring: HashRing | undefined;
  #ringKey = "";

  /** Updates the ring from a registration response. @param protocol - the URL scheme of the brokers: `http:` or `https:` */
  learn(told: ReportRing | undefined, protocol: string): void {
    const { members = [], parameters, epoch } = told?.ring ?? {};
    const addresses = members.map(({ nodeId }, i) => [nodeId, told?.agentAddresses[i] ?? ""] as const);
    this.#brokers = new Map(
      addresses
        .filter(([, address]) => address !== "")
        .map(([nodeId, address]) => [nodeId, `${protocol}//${address}`]),
    );
    const known = new Set(this.#brokers.values());
    for (const broker of this.#shunned.keys()) if (!known.has(broker)) this.#shunned.delete(broker);
    const key = JSON.stringify([String(epoch), members.map(({ nodeId, weight }) => [nodeId, weight])]);
    if (key === this.#ringKey) return;
    this.#ringKey = key;
    this.#ring = undefined;
    if (parameters === undefined || members.length === 0) return;
    const { vnodes, hash, seed, shardBucketMs, replicationFactor, shardByHost } = parameters;
    try {
      this.#ring = createRing({
        members: members.map(({ nodeId: id, weight, zone }) => ({
          id,
          weight,
          ...(zone !== "" && { zone }),
        })),
        parameters: {
          vnodes,
          hash,
          seed,
          shardBucketMs: Number(shardBucketMs),
          replicationFactor,
          shardByHost,
        },
      });
    } catch (error) {
      // A newer broker may use a placement that this client does not know. That is harmless, since any broker accepts reports.
      if (!(error instanceof RingError || error instanceof RangeError)) throw error;
    }
  }

  /** Avoids a failed broker for ten minutes. @param atMs - the monotonic time */
  shun(broker: string, atMs: number): void {
    if (this.isAdvertised(broker)) this.#shunned.set(broker, atMs + shunMs);
  }

  /** Whether a member of the ring has this address. */
  isAdvertised(broker: string | undefined): boolean {
    return [...this.#brokers.values()].some((address) => address === broker);
  }

  /** Returns the address of a host's current owner, also if that has failed; undefined if it is unknown. O(1). */
  ownerOf(hostId: string, nowMs: number): string | undefined {
    const owner = this.#placing?.ownerOf(hostId, nowMs);
    return owner === undefined ? undefined : this.#brokers.get(owner);
  }

  /**
   * Returns the current owner of a host's reports; undefined if no ring is known, or if the ring places each report separately.
   * O(1).
   *
   * @param atMs - `nowMs` by the monotonic clock
   */
  of(hostId: string, nowMs: number, atMs: number = nowMs): Place | undefined {
    const shardBucketMs = this.#placing?.parameters.shardBucketMs;
    if (shardBucketMs === undefined) return undefined;
    const broker = this.ownerOf(hostId, nowMs);
    const isShunned = broker !== undefined && (this.#shunned.get(broker) ?? Number.NEGATIVE_INFINITY) > atMs;
    return {
      broker: isShunned ? undefined : broker,
      forMs: bucketStart(hostId, nowMs, shardBucketMs) + shardBucketMs - nowMs,
    };
  }

  /** The ring, unless it places each report separately. */
  get #placing(): HashRing | undefined {
    return this.#ring?.parameters.shardBucketMs === 1 ? undefined : this.#ring;
  }
}
