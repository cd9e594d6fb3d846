import { setTimeout as delay } from "node:timers/promises";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection } from "./administration.ts";
import { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import { type ClusterNode, hostsFromSlots, nodesFrom } from "./topology.ts";

export interface StrandedSlotsDeps {
  /** Returns the known primaries. */
  readonly primaries: () => readonly { readonly address: ServerAddress }[];
  /** Called when a slot has become stranded, or has been repaired. */
  readonly onChanged: () => void;
}

/** What the primaries of a cluster say of themselves. */
export interface Survey {
  /** The own line of each primary that has responded. */
  readonly answers: readonly ClusterNode[];
  /** The ids of the other primaries. */
  readonly silent: ReadonlySet<string>;
}

/** How long a check waits for further callers, because several connections open together. */
const gatherMs = 10;
/** The delay before a finding is confirmed. Each move begins and ends with a moment in which only the target knows of it. */
const confirmMs = 200;
/**
 * How often the check is repeated while a slot is stranded, and the delay before its repair is confirmed. While `redis-cli` chooses the
 * owner, there is a moment in which no primary knows of the move.
 */
const repeatMs = 1_000;

/**
 * Finds the slots of a cluster whose move only one of its two primaries knows of. In Redis 7, a replica does not learn that its primary
 * is moving a slot. A promoted replica of the source treats the keys that have moved as missing, and lets clients create them again. So
 * does any owner while `redis-cli --cluster fix` brings the keys together. Such a slot must not be used until that has ended.
 */
export class StrandedSlots {
  readonly #connection: Connection;
  readonly #deps: StrandedSlotsDeps;
  /** The primary that still knows of the move, for each stranded slot. */
  #witnesses: ReadonlyMap<number, ClusterNode> = new Map();
  /** The check that has not begun yet, and the servers that it asks first. */
  #next: { readonly first: Map<string, ServerAddress>; readonly done: Promise<void> } | undefined;
  /** The serial numbers of the last check that has begun, and of the newest one that has ended. */
  #begun = 0;
  #applied = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param connection - its signal ends the checks */
  constructor(connection: Connection, deps: StrandedSlotsDeps) {
    this.#connection = connection;
    this.#deps = deps;
  }

  /** The reason why each stranded slot is refused. */
  get reasons(): ReadonlyMap<number, string> {
    return new Map(Array.from(this.#witnesses, ([slot, witness]) => [slot, reasonFor(slot, witness)]));
  }

  get isEmpty(): boolean {
    return this.#witnesses.size === 0;
  }

  has(slot: number): boolean {
    return this.#witnesses.has(slot);
  }

  /** Returns the error for commands on a slot, or undefined if they may be sent. */
  refusalOf(slot: number): ServerError | undefined {
    const witness = this.#witnesses.get(slot);
    if (witness === undefined) return undefined;
    const facts = { fault: "unserved", isRetryable: true, isInDoubt: false, retryDelayMs: repeatMs } as const;
    return new ServerError("STORE_UNAVAILABLE", reasonFor(slot, witness), facts);
  }

  /**
   * Asks a server, and all primaries that it knows. Await it before the first command to a server that may have been promoted. It never
   * rejects, and waits for an unreachable primary no longer than the connection's timeouts.
   */
  check(address: ServerAddress): Promise<void> {
    this.#next ??= { first: new Map(), done: this.#check() };
    this.#next.first.set(nameOf(address), address);
    return this.#next.done;
  }

  async #check(): Promise<void> {
    await delay(gatherMs);
    const first = [...this.#next!.first.values()];
    this.#next = undefined;
    const serial = ++this.#begun;
    let found = strandedIn(await this.#survey(first), this.#witnesses);
    if (!this.#isKnown(found)) {
      await delay(this.isEmpty ? confirmMs : repeatMs);
      const suspected = new Map([...this.#witnesses, ...found]);
      const again = strandedIn(await this.#survey(first), suspected);
      // A slot changes its state only if both surveys agree.
      const votes = (slot: number): number => [this, found, again].filter((one) => one.has(slot)).length;
      found = new Map([...suspected, ...again].filter(([slot]) => votes(slot) >= 2));
    }
    if (this.#connection.signal?.aborted) return;
    // A later check may have missed a primary that this one has reached, so an overtaken result still adds its slots.
    this.#apply(serial > this.#applied ? found : new Map([...found, ...this.#witnesses]), first);
    this.#applied = Math.max(this.#applied, serial);
  }

  get #primaries(): ServerAddress[] {
    return this.#deps.primaries().map(({ address }) => address);
  }

  #isKnown(found: ReadonlyMap<number, ClusterNode>): boolean {
    return found.size === this.#witnesses.size && [...found.keys()].every((slot) => this.has(slot));
  }

  #apply(found: ReadonlyMap<number, ClusterNode>, asked: readonly ServerAddress[]): void {
    const isSame = this.#isKnown(found);
    this.#witnesses = found;
    clearTimeout(this.#timer);
    if (found.size > 0)
      this.#timer = setTimeout(() => {
        const known = this.#primaries;
        for (const address of known.length > 0 ? known : asked) void this.check(address);
      }, repeatMs).unref();
    if (!isSame) this.#deps.onChanged();
  }

  /** Only a node's own line shows its moves, and the target of a reshard often has no slots yet. @returns undefined if none responds */
  async #survey(first: readonly ServerAddress[]): Promise<Survey | undefined> {
    const views = await this.#viewsOf(first);
    const isNew = (address: ServerAddress): boolean => !first.some((one) => nameOf(one) === nameOf(address));
    if (views.length === 0) views.push(...(await this.#viewsOf(this.#primaries)));
    if (views.length === 0) return undefined;
    const listed = views.flat().filter(({ flags }) => flags.has("master"));
    const hasAnswered = (id: string): boolean => views.some((view) => ownLine(view)?.id === id);
    const others = listed.flatMap(({ id, address, flags }) =>
      address === undefined || flags.has("fail") || hasAnswered(id) || !isNew(address)
        ? []
        : [[id, address] as const],
    );
    views.push(...(await this.#viewsOf([...new Map(others).values()])));
    return {
      answers: views.flatMap((view) => ownLine(view) ?? []).filter(({ flags }) => flags.has("master")),
      silent: new Set(listed.map(({ id }) => id).filter((id) => !hasAnswered(id))),
    };
  }

  /** Returns the nodes that each server knows, and leaves out the servers that do not respond. */
  async #viewsOf(addresses: readonly ServerAddress[]): Promise<ClusterNode[][]> {
    if (this.#connection.signal?.aborted) return [];
    const outcomes = await Promise.allSettled(
      addresses.map((address) =>
        ask(address, "server", this.#connection, async (redis) => {
          const hosts = hostsFromSlots(await redis.call("CLUSTER", "SLOTS"), address.host);
          return nodesFrom(String(await redis.call("CLUSTER", "NODES")), address.host, hosts);
        }),
      ),
    );
    return outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
  }
}

/**
 * Returns the primary that still knows of the move, for each stranded slot.
 *
 * @param before - the earlier result. A slot stays stranded while that primary cannot be asked.
 */
export function strandedIn(
  survey: Survey | undefined,
  before: ReadonlyMap<number, ClusterNode>,
): ReadonlyMap<number, ClusterNode> {
  if (survey === undefined) return before;
  const stranded = new Map([...before].filter(([, { id }]) => survey.silent.has(id)));
  // A primary that has been replaced may still claim its slots, with a lower epoch.
  const newestFirst = survey.answers.toSorted((a, b) => b.epoch - a.epoch);
  const ownerOf = (slot: number): ClusterNode | undefined =>
    newestFirst.find(({ slots }) => slots.some(([first, last]) => first <= slot && slot <= last));
  for (const node of survey.answers) {
    for (const slot of node.importing)
      if (ownerOf(slot)?.migrating.get(slot) !== node.id) stranded.set(slot, node);
    for (const [slot, targetId] of node.migrating) {
      const target = survey.answers.find(({ id }) => id === targetId);
      if (ownerOf(slot) === node && !target?.importing.includes(slot)) stranded.set(slot, node);
    }
  }
  return stranded;
}

function ownLine(view: readonly ClusterNode[]): ClusterNode | undefined {
  return view.find(({ flags }) => flags.has("myself"));
}

function reasonFor(slot: number, { id, address }: ClusterNode): string {
  const witness = address === undefined ? id : nameOf(address);
  return `the move of slot ${slot} was interrupted, and only redis at ${witness} knows of it, so some keys are unreachable: run redis-cli --cluster fix`;
}
