import { setTimeout as delay } from "node:timers/promises";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection } from "./administration.ts";
import type { ServerCommands } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import { slotCount } from "./servers.ts";
import { type ClusterNode, hasSlot, hostsFromSlots, nodesFrom } from "./topology.ts";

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
  /** The primaries, and the replicas of silent ones, that have keys of another shard's slot. */
  readonly strays?: readonly { readonly node: ClusterNode; readonly slot: number }[];
}

/** A server that shows that the move of a slot is unfinished. It has `ownerId` if it only has keys, and does not know of the move. */
type Witness = ClusterNode & { readonly ownerId?: string };

/** The nodes that a server knows, and the slots of other shards of which it has keys. */
interface View {
  readonly nodes: readonly ClusterNode[];
  readonly strays: readonly number[];
}

/** Arguments: the first and last slot of some ranges. Returns the slots that have keys. */
const occupiedScript = `local found = {}
for i = 1, #ARGV, 2 do
  for slot = tonumber(ARGV[i]), tonumber(ARGV[i + 1]) do
    if redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) > 0 then found[#found + 1] = slot end
  end
end
return found`;

/** How long a check waits for further callers, because several connections open together. */
const gatherMs = 10;
/** The delay before a finding is confirmed. Each move begins and ends with a moment in which only the target knows of it. */
const confirmMs = 200;
/**
 * How often the check is repeated while a slot is moving or stranded, and the delay before its repair is confirmed. While `redis-cli` chooses the
 * owner, there is a moment in which no primary knows of the move.
 */
const repeatMs = 1_000;

/**
 * Finds the slots of a cluster whose move only one of its two primaries knows of, or neither. In Redis 7, a replica does not learn that its primary
 * is moving a slot. A promoted replica of the source treats the keys that have moved as missing, and lets clients create them again. So
 * does any owner while `redis-cli --cluster fix` brings the keys together. Such a slot must not be used until that has ended.
 *
 * It also knows the slots that are moving, whose commands must be guarded, because a repair may begin at any time.
 */
export class StrandedSlots {
  readonly #connection: Connection;
  readonly #deps: StrandedSlotsDeps;
  #witnesses: ReadonlyMap<number, Witness> = new Map();
  /** For each moving slot, the serial number of the last check that had begun when its move was seen. */
  readonly #moving = new Map<number, number>();
  /** The check that has not begun yet, and the servers that it asks first. With any, it looks for stray keys in all slots. */
  #next: { readonly first: Map<string, ServerAddress>; readonly done: Promise<void> } | undefined;
  /** The serial numbers of the last check that has begun, and of the newest one that has ended. */
  #begun = 0;
  #applied = 0;
  #timer: NodeJS.Timeout | undefined;
  #isRepeating = false;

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

  get hasMoves(): boolean {
    return this.#moving.size > 0;
  }

  isMoving(slot: number): boolean {
    return this.#moving.has(slot);
  }

  /** Treats a slot as moving, until a check finds that it is not. */
  noteMove(slot: number): void {
    this.#moving.set(slot, this.#begun);
  }

  /** Starts to repeat the check when necessary, and to ask the primaries for moves, which a command reveals only if its key has moved. */
  watch(servers: ServerCommands): void {
    clearInterval(this.#timer);
    this.#timer = setInterval(() => {
      if (this.#connection.signal?.aborted) return clearInterval(this.#timer);
      for (const { tag } of servers.primaries())
        servers.read(tag, [["CLUSTER", "NODES"]], { signal: AbortSignal.timeout(repeatMs) }).then(
          ([text]) => {
            const own = ownLine(nodesFrom(String(text), "", new Map()));
            for (const slot of own?.migrating.keys() ?? []) this.noteMove(slot);
          },
          // The health check reports a primary that does not respond.
          () => {},
        );
      if (this.#isRepeating || (this.isEmpty && !this.hasMoves)) return;
      this.#isRepeating = true;
      void this.checkMoves().then(() => {
        this.#isRepeating = false;
      });
    }, repeatMs).unref();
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
    const done = this.checkMoves();
    this.#next!.first.set(nameOf(address), address);
    return done;
  }

  /** As {@link check}, for the slots that are known to be moving or stranded. */
  checkMoves(): Promise<void> {
    this.#next ??= { first: new Map(), done: this.#check() };
    return this.#next.done;
  }

  async #check(): Promise<void> {
    await delay(gatherMs);
    const first = [...this.#next!.first.values()];
    this.#next = undefined;
    const serial = ++this.#begun;
    let survey = await this.#survey(first);
    let found = strandedIn(survey, this.#witnesses);
    if (!this.#isKnown(found)) {
      await delay(this.isEmpty ? confirmMs : repeatMs);
      const suspected = new Map([...this.#witnesses, ...found]);
      survey = await this.#survey(first);
      const again = strandedIn(survey, suspected);
      // A slot changes its state only if both surveys agree.
      const votes = (slot: number): number => [this, found, again].filter((one) => one.has(slot)).length;
      found = new Map([...suspected, ...again].filter(([slot]) => votes(slot) >= 2));
    }
    if (this.#connection.signal?.aborted) return;
    // A later check may have missed a primary that this one has reached, so an overtaken result still adds its slots.
    this.#apply(serial > this.#applied ? found : new Map([...found, ...this.#witnesses]));
    if (survey !== undefined) this.#applyMoves(survey, serial);
    this.#applied = Math.max(this.#applied, serial);
  }

  get #primaries(): ServerAddress[] {
    return this.#deps.primaries().map(({ address }) => address);
  }

  #isKnown(found: ReadonlyMap<number, ClusterNode>): boolean {
    return found.size === this.#witnesses.size && [...found.keys()].every((slot) => this.has(slot));
  }

  #apply(found: ReadonlyMap<number, Witness>): void {
    const isSame = this.#isKnown(found);
    this.#witnesses = found;
    if (!isSame) this.#deps.onChanged();
  }

  #applyMoves({ answers, strays = [] }: Survey, serial: number): void {
    for (const [slot, seen] of this.#moving) if (seen < serial) this.#moving.delete(slot);
    for (const { importing, migrating } of answers)
      for (const slot of [...importing, ...migrating.keys()]) this.noteMove(slot);
    for (const { slot } of strays) this.noteMove(slot);
  }

  /** Only a node's own line shows its moves, and the target of a reshard often has no slots yet. @returns undefined if none responds */
  async #survey(first: readonly ServerAddress[]): Promise<Survey | undefined> {
    const slots = first.length > 0 ? undefined : [...this.#witnesses.keys(), ...this.#moving.keys()];
    const views: View[] = [];
    const asked = new Set<string>();
    const add = async (addresses: readonly ServerAddress[]): Promise<void> => {
      const fresh = addresses.filter((address) => !asked.has(nameOf(address)) && asked.add(nameOf(address)));
      if (this.#connection.signal?.aborted) return;
      for (const outcome of await Promise.allSettled(fresh.map((address) => this.#viewOf(address, slots))))
        if (outcome.status === "fulfilled") views.push(outcome.value);
    };
    await add(first);
    if (views.length === 0) await add(this.#primaries);
    if (views.length === 0) return undefined;
    const listed = views.flatMap(({ nodes }) => nodes);
    const isSilent = ({ id }: ClusterNode): boolean => !views.some(({ nodes }) => ownLine(nodes)?.id === id);
    const addLive = (nodes: readonly ClusterNode[]): Promise<void> =>
      add(
        nodes
          .filter((node) => !node.flags.has("fail") && isSilent(node))
          .flatMap(({ address }) => address ?? []),
      );
    const primaries = listed.filter(({ flags }) => flags.has("master"));
    await addLive(primaries);
    const silent = new Set(primaries.filter(isSilent).map(({ id }) => id));
    // Until a failed target is replaced, only its replicas show the keys that it has taken.
    await addLive(listed.filter(({ primaryId }) => silent.has(primaryId)));
    return {
      answers: views.flatMap(({ nodes }) => ownLine(nodes) ?? []).filter(({ flags }) => flags.has("master")),
      silent,
      strays: views.flatMap(({ nodes, strays }) => {
        const node = ownLine(nodes);
        const counts = node !== undefined && (node.flags.has("master") || silent.has(node.primaryId));
        return counts ? strays.map((slot) => ({ node, slot })) : [];
      }),
    };
  }

  /** @param slots - those in which to look for stray keys; by default all */
  #viewOf(address: ServerAddress, slots: readonly number[] | undefined): Promise<View> {
    return ask(address, "server", this.#connection, async (redis) => {
      const hosts = hostsFromSlots(await redis.call("CLUSTER", "SLOTS"), address.host);
      const nodes = nodesFrom(String(await redis.call("CLUSTER", "NODES")), address.host, hosts);
      const own = ownLine(nodes);
      const owned = (nodes.find(({ id }) => id === own?.primaryId) ?? own)?.slots ?? [];
      const ranges =
        slots?.filter((slot) => !hasSlot(owned, slot)).map((slot) => [slot, slot]) ??
        [...owned, [slotCount]].map(([first], i) => [(owned[i - 1]?.[1] ?? -1) + 1, first! - 1]);
      // A user of the plain layout may lack the permission. The moves that a primary knows of are still found then.
      const strays = await redis.eval(occupiedScript, 0, ...ranges.flat()).catch((error: Error) => {
        if (error.name !== "ReplyError") throw error;
        return [];
      });
      return { nodes, strays: strays as number[] };
    });
  }
}

/**
 * Returns the witness of each stranded slot.
 *
 * @param before - the earlier result. A slot stays stranded while its witness cannot be asked.
 */
export function strandedIn(
  survey: Survey | undefined,
  before: ReadonlyMap<number, Witness>,
): ReadonlyMap<number, Witness> {
  if (survey === undefined) return before;
  const stranded = new Map([...before].filter(([, { id }]) => survey.silent.has(id)));
  // A primary that has been replaced may still claim its slots, with a lower epoch.
  const newestFirst = survey.answers.toSorted((a, b) => b.epoch - a.epoch);
  const ownerOf = (slot: number): ClusterNode | undefined =>
    newestFirst.find(({ slots }) => hasSlot(slots, slot));
  for (const { node, slot } of survey.strays ?? []) {
    const owner = ownerOf(slot);
    if (owner !== undefined && owner.migrating.get(slot) !== node.id)
      stranded.set(slot, { ...node, ownerId: owner.id });
    else if (owner === undefined) stranded.set(slot, before.get(slot) ?? node);
  }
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

function reasonFor(slot: number, { id, address, ownerId }: Witness): string {
  const witness = `redis at ${address === undefined ? id : nameOf(address)}`;
  const state =
    ownerId === undefined
      ? `only ${witness} knows of it, so some keys are unreachable: run`
      : `the keys on ${witness} are unreachable: run CLUSTER SETSLOT ${slot} IMPORTING ${ownerId} on its shard's primary, and then`;
  return `the move of slot ${slot} was interrupted, and ${state} redis-cli --cluster fix`;
}
