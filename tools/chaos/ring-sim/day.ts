import { createRing, type HashRing, type MemberOptions, movementAt, plan } from "@mon/hashring";
import { bucketStart } from "@mon/hashring/internal";
import { createRandom } from "../../bench/random.ts";

/** The parameters of a simulated day. */
export interface DayOptions {
  /** The initial number of brokers. It varies by up to 5% during the day. */
  readonly brokers: number;
  readonly hosts: number;
  readonly hours: number;
  /** The number of ring changes per hour. They happen at random times. */
  readonly changesPerHour: number;
  /** Zones that brokers are spread over; 0 for none. */
  readonly zones: number;
  readonly replicationFactor: number;
  /** How often hosts are counted, in minutes. */
  readonly stepMinutes: number;
  readonly seed: number;
}

/** A sample of the load distribution. Loads are relative to the mean, so 1 is a fair share. */
export interface Look {
  readonly minute: number;
  readonly brokers: number;
  /** The maximum, minimum and 99th percentile of the brokers' loads, measured in hosts that report to each. */
  readonly heaviest: number;
  readonly lightest: number;
  readonly p99: number;
  /** The maximum load measured in stored data, including copies. */
  readonly heaviestHolder: number;
}

/** A change of the ring, and what it costs. */
export interface Change {
  readonly minute: number;
  readonly kind: "join" | "leave";
  /** The number of brokers after the change. */
  readonly brokers: number;
  /** The amount of data copied, as a fraction of the whole key space. */
  readonly copied: number;
  /** The theoretical minimum to copy: the share of the broker that joined or left. */
  readonly least: number;
  /** The number of hosts whose current reports get a new owner. */
  readonly hostsMoved: number;
  /** The time to compute the new ring and the movement plan, in milliseconds. */
  readonly ringMs: number;
  readonly planMs: number;
}

/** The result of a simulated day. */
export interface Day {
  readonly looks: readonly Look[];
  readonly changes: readonly Change[];
}

const KEY_SPACE = 2 ** 32;
const MINUTE_MS = 60_000;
/** Midnight of a day in November 2023. */
const MIDNIGHT_MS = 1_700_006_400_000;

/**
 * Simulates a day on which brokers join and leave, and each host reports to the owner of its current hour. Only the ring is
 * simulated, without processes, reports or failures. All results except the timings are deterministic.
 */
export function simulateDay(options: DayOptions): Day {
  const { brokers, hours, replicationFactor, stepMinutes, seed } = options;
  const random = createRandom(seed);
  const churn = new Churn(options, random);
  let ring = createRing({
    members: Array.from({ length: brokers }, () => churn.newcomer()),
    parameters: { replicationFactor },
  });
  // Flattens the strings now, because V8 would otherwise copy each concatenated string when it is first read.
  const hosts = Array.from({ length: options.hosts }, (_, i) => Buffer.from(`host-${i}`).toString("latin1"));
  const minutes = changeMinutes(options, random);
  const looks: Look[] = [];
  const changes: Change[] = [];
  for (let minute = 0; minute <= hours * 60; minute++) {
    while (minutes.length > 0 && minutes[0]! <= minute) {
      minutes.shift();
      const after = churn.next(ring);
      changes.push(measureChange(minute, ring, after, hosts));
      ring = after();
    }
    if (minute % stepMinutes === 0) looks.push(lookAt(minute, ring, hosts));
  }
  return { looks, changes };
}

/** Picks the brokers that join and leave. */
class Churn {
  readonly #options: DayOptions;
  readonly #random: () => number;
  readonly #gone: MemberOptions[] = [];
  #made = 0;

  constructor(options: DayOptions, random: () => number) {
    this.#options = options;
    this.#random = random;
  }

  /** Creates a broker that has never been a member. */
  newcomer(): MemberOptions {
    const { zones } = this.#options;
    const id = `mon-${this.#made++}`;
    return zones === 0 ? { id } : { id, zone: `zone-${this.#made % zones}` };
  }

  /**
   * Picks a random change.
   *
   * @returns a function that builds the resulting ring
   */
  next(ring: HashRing): () => HashRing {
    const { brokers } = this.#options;
    const spread = Math.max(1, Math.round(brokers / 20));
    const joins = ring.size <= brokers - spread || (ring.size < brokers + spread && this.#random() < 0.5);
    if (!joins) {
      const member = ring.members[this.#below(ring.size)]!;
      this.#gone.push(member);
      return () => ring.remove(member.id);
    }
    // Half of the joining brokers are former members, which get their old ranges back.
    const back = this.#gone.length > 0 && this.#random() < 0.5;
    const member = back ? this.#gone.splice(this.#below(this.#gone.length), 1)[0]! : this.newcomer();
    return () => ring.add(member);
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }
}

function changeMinutes({ hours, changesPerHour }: DayOptions, random: () => number): number[] {
  const count = Math.round(hours * changesPerHour);
  return Array.from({ length: count }, () => Math.ceil(random() * hours * 60)).sort((a, b) => a - b);
}

function lookAt(minute: number, ring: HashRing, hosts: readonly string[]): Look {
  const counts = new Map(ring.members.map(({ id }) => [id, 0]));
  for (const host of hosts) {
    const owner = ring.ownerOf(host, MIDNIGHT_MS + minute * MINUTE_MS)!;
    counts.set(owner, counts.get(owner)! + 1);
  }
  const fair = hosts.length / ring.size;
  const loads = [...counts.values()].map((count) => count / fair).sort((a, b) => a - b);
  const held = [...heldShares(ring).values()];
  return {
    minute,
    brokers: ring.size,
    heaviest: loads.at(-1)!,
    lightest: loads[0]!,
    p99: loads[Math.ceil(0.99 * loads.length) - 1]!,
    heaviestHolder: (Math.max(...held) * ring.size) / held.reduce((sum, share) => sum + share, 0),
  };
}

/** Returns the fraction of the key space that each member holds, including copies. */
function heldShares(ring: HashRing): Map<string, number> {
  const shares = new Map(ring.members.map(({ id }) => [id, 0]));
  for (const { start, end, owners } of ring.arcs()) {
    for (const id of owners) shares.set(id, shares.get(id)! + (end + 1 - start) / KEY_SPACE);
  }
  return shares;
}

function measureChange(
  minute: number,
  before: HashRing,
  make: () => HashRing,
  hosts: readonly string[],
): Change {
  const startedAt = performance.now();
  const after = make();
  const madeAt = performance.now();
  const movements = plan(before, after);
  const plannedAt = performance.now();
  const joins = after.size > before.size;
  const [smaller, larger] = joins ? [before, after] : [after, before];
  const { id } = larger.members.find((member) => !smaller.has(member.id))!;
  return {
    minute,
    kind: joins ? "join" : "leave",
    brokers: after.size,
    copied: movements.reduce(
      (sum, { start, end, gained }) => sum + (gained.length * (end + 1 - start)) / KEY_SPACE,
      0,
    ),
    least: heldShares(larger).get(id)!,
    hostsMoved: hosts.reduce((count, host) => count + +isMoved(host, minute, before, movements), 0),
    ringMs: madeAt - startedAt,
    planMs: plannedAt - madeAt,
  };
}

function isMoved(host: string, minute: number, ring: HashRing, movements: ReturnType<typeof plan>): boolean {
  const start = bucketStart(host, MIDNIGHT_MS + minute * MINUTE_MS, ring.parameters.shardBucketMs);
  const movement = movementAt(movements, ring.positionOfBucket(host, start));
  return movement !== undefined && movement.gained.length > 0;
}
