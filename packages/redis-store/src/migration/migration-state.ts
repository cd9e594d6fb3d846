import { randomUUID } from "node:crypto";
import { type Deletion, StoreError } from "@mon/store";
import { allTime, type Loss } from "@mon/store/internal";
import { type Argument, type BinaryCommands, evaluate } from "../engine/binary-commands.ts";
import { manifestTag } from "../engine/engine-keys.ts";
import { Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";

/** How far a migration has come. */
export interface Progress {
  /** Whether the metadata and last values of all hosts have moved. */
  readonly hasHosts: boolean;
  /** Samples before this timestamp may not have moved. It is undefined once all have. */
  readonly unmovedBeforeMs: number | undefined;
  /** The deletes that old keys may still have samples of, by id. */
  readonly deletions: ReadonlyMap<string, Deletion>;
  /** The old data that could not be read. */
  readonly losses: readonly Loss[];
  /** Identifies the step that is copying data, if one is. */
  readonly copyingStep: string | undefined;
}

/** A process that has not renewed its lock for this long is taken for dead. */
const lockMs = 15_000;
const deletionsMax = 1_000;
/** Begins the name of a step that copies data. */
const copying = "copy:";

/** Begins each script. It removes a lock that has expired. */
const prelude = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if tonumber(redis.call('HGET', KEYS[1], 'lockedUntil') or now) < now then redis.call('HDEL', KEYS[1], 'step', 'lockedUntil') end
local step = redis.call('HGET', KEYS[1], 'step')`;

const readScript = new Script(`${prelude}
return redis.call('HGETALL', KEYS[1])`);

/** Arguments: the caller's step, its next step or '' to unlock, and pairs of fields. With an empty step, it needs a free lock. */
const advanceScript = new Script(`${prelude}
if (step or '') ~= ARGV[1] or redis.call('HEXISTS', KEYS[1], 'unmovedBefore') == 0 then return false end
if ARGV[2] == '' then redis.call('HDEL', KEYS[1], 'step', 'lockedUntil')
else redis.call('HSET', KEYS[1], 'step', ARGV[2], 'lockedUntil', string.format('%d', now + ${lockMs})) end
if #ARGV > 2 then redis.call('HSET', KEYS[1], unpack(ARGV, 3)) end
return redis.call('HGETALL', KEYS[1])`);

export const migrationScripts: readonly Script[] = [readScript, advanceScript];

/** The hash in which all processes see the progress of the migration. Its methods throw STORE_UNAVAILABLE. */
export class MigrationState {
  /** As last read; undefined in a store that never had the old layout. */
  progress: Progress | undefined;
  readonly #commands: BinaryCommands;
  readonly #key: string;
  /** The step with which this process holds the lock. */
  #step = "";
  /** The tail of the queue of {@link #advance}. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(commands: BinaryCommands, key: string) {
    this.#commands = commands;
    this.#key = key;
  }

  /** Records that nothing has moved. */
  async begin(): Promise<void> {
    await this.#send(["HSET", this.#key, "hosts", 0, "unmovedBefore", allTime.endMs + 1]);
  }

  async read(): Promise<Progress | undefined> {
    this.progress = progressOf(await this.#send(evaluate(readScript, [this.#key], [])));
    return this.progress;
  }

  /** Takes the lock, which only one process holds. @returns whether it was free */
  async lock(): Promise<boolean> {
    this.#step = "";
    return await this.#advance(randomUUID);
  }

  async unlock(): Promise<void> {
    await this.#advance(() => "");
  }

  /** @returns false if the lock has been lost */
  renew(): Promise<boolean> {
    return this.#advance(() => this.#step);
  }

  /** Begins a step that applies the deletes of the present {@link progress}. It throws if the lock has been lost. */
  async beginCopy(): Promise<void> {
    if (!(await this.#advance(() => copying + randomUUID()))) throw lockLost();
  }

  /** Ends a step, for which deletes may be waiting, and records what has moved. It throws if the lock has been lost. */
  async nextStep(moved?: "hosts" | "all" | { readonly fromMs: number }): Promise<void> {
    const fields =
      moved === undefined
        ? []
        : moved === "hosts"
          ? ["hosts", 1]
          : ["unmovedBefore", moved === "all" ? "" : moved.fromMs];
    if (!(await this.#advance(randomUUID, fields))) throw lockLost();
  }

  #advance(nextStep: () => string, fields: readonly Argument[] = []): Promise<boolean> {
    const advanced = this.#turn.then(async () => {
      const next = nextStep();
      if (next === "" && this.#step === "") return false;
      const reply = await this.#send(evaluate(advanceScript, [this.#key], [this.#step, next, ...fields]));
      if (reply === null) return false;
      this.#step = next;
      this.progress = progressOf(reply);
      return true;
    });
    this.#turn = advanced.catch(() => {});
    return advanced;
  }

  /** Records a delete, which all steps that begin afterwards apply. */
  async addDeletion({ range, ...rest }: Deletion): Promise<void> {
    if (((await this.read())?.deletions.size ?? 0) >= deletionsMax)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `${deletionsMax} deletes wait for the data of an earlier release to move: try again later`,
      );
    // JSON has no infinite numbers.
    const [startMs, endMs] = [Math.max(range.startMs, allTime.startMs), Math.min(range.endMs, allTime.endMs)];
    if (!(startMs <= endMs)) return;
    const deletion: Deletion = { ...rest, range: { startMs, endMs } };
    await this.#send(["HSET", this.#key, `delete:${randomUUID()}`, Buffer.from(JSON.stringify(deletion))]);
  }

  async removeDeletions(ids: readonly string[]): Promise<void> {
    if (ids.length > 0) await this.#send(["HDEL", this.#key, ...ids]);
  }

  async addLoss(loss: Loss): Promise<void> {
    await this.#send(["HSET", this.#key, `loss:${loss.id}`, Buffer.from(JSON.stringify(loss))]);
    await this.read();
  }

  async endLoss(id: string): Promise<void> {
    if (!this.progress?.losses.some((loss) => loss.id === id)) return;
    await this.#send(["HDEL", this.#key, `loss:${id}`]);
    await this.read();
  }

  async #send(command: readonly Argument[]): Promise<Reply> {
    return (await this.#commands.send(manifestTag, command))[0]!;
  }
}

export function lockLost(): StoreError {
  return new StoreError(
    "STORE_UNAVAILABLE",
    "this process has stalled, and another may continue the migration",
  );
}

function progressOf(reply: Reply): Progress | undefined {
  const texts = (reply as readonly Uint8Array[]).map((bytes) => Buffer.from(bytes).toString());
  const fields = new Map(texts.flatMap((name, i) => (i % 2 === 0 ? [[name, texts[i + 1]!] as const] : [])));
  const unmovedBefore = fields.get("unmovedBefore");
  if (unmovedBefore === undefined) return undefined;
  const parsed = <T>(prefix: string): [string, T][] =>
    [...fields].flatMap(([name, json]) => (name.startsWith(prefix) ? [[name, JSON.parse(json)]] : []));
  return {
    hasHosts: fields.get("hosts") === "1",
    unmovedBeforeMs: unmovedBefore === "" ? undefined : Number(unmovedBefore),
    deletions: new Map(parsed<Deletion>("delete:")),
    losses: parsed<Loss>("loss:").map(([, loss]) => loss),
    copyingStep: fields.get("step")?.startsWith(copying) ? fields.get("step") : undefined,
  };
}
