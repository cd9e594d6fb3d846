import { StoreError } from "@mon/store";
import type { Commit, JournalFile, Journals, JournalTail, MarkFile } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import { type Argument, evaluate, prolong, textOf } from "./binary-commands.ts";
import { placeOfJournal } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** A journal continues in a new key at this size, because a server blocks while it moves a key to another. */
const partBytesMin = 4 * 1024 * 1024;
/** A new journal expires after this time unless it was listed. */
const unlistedMs = 3_600_000;
/** Each commit is preceded by its position, so that the records after a lost part keep theirs. */
const positionBytes = 8;

/** The key of each script is one list. Arguments: how long it lasts, or 0 for ever. */
const createScript =
  new Script(`if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('RPUSH', KEYS[1], 'open') end
if ARGV[1] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return 0`);

/** Returns 1 if the journal continues in the next list. Sealing again is a write too, so that WAIT covers the first. */
const sealScript = new Script(`local state = redis.call('LINDEX', KEYS[1], 0)
if not state then return 0 end
if state == 'full' then return 1 end
redis.call('LSET', KEYS[1], 0, state == 'open' and 'sealed ' .. redis.call('LLEN', KEYS[1]) or state)
return 0`);

/** Arguments: its length. Returns 1 unless it was sealed or has lost its end. */
const fillScript = new Script(`local state = redis.call('LINDEX', KEYS[1], 0)
if (state ~= 'open' and state ~= 'full') or redis.call('LLEN', KEYS[1]) < tonumber(ARGV[1]) then return 0 end
redis.call('LSET', KEYS[1], 0, 'full')
return 1`);

/** Arguments: its length before a commit that may have failed, and that commit. Returns the new length, or 0. It always writes, for WAIT. */
const repeatScript = new Script(`if redis.call('LINDEX', KEYS[1], 0) ~= 'open' then return 0 end
if redis.call('LLEN', KEYS[1]) < tonumber(ARGV[1]) then return 0 end
if redis.call('LINDEX', KEYS[1], -1) ~= ARGV[2] then return redis.call('RPUSH', KEYS[1], ARGV[2]) end
redis.call('LSET', KEYS[1], 0, 'open')
return redis.call('LLEN', KEYS[1])`);

/** Arguments: an index. Returns 1 if the journal continues in the next list, and the elements from the index on; nil without the list. */
const readScript = new Script(`local state = redis.call('LINDEX', KEYS[1], 0)
if not state then return false end
local length = tonumber(string.match(state, '^sealed (%d+)') or 0)
return {state == 'full' and 1 or 0, redis.call('LRANGE', KEYS[1], ARGV[1], length - 1)}`);

export const journalScripts: readonly Script[] = [
  createScript,
  sealScript,
  fillScript,
  repeatScript,
  readScript,
];

/** The marks of a shared store are part of its heartbeats. */
const noMarks: MarkFile = { read: async () => new Uint8Array(), write: async () => {}, sync: async () => {} };

/**
 * The journals of a store. Each holds one generation of one process, in a chain of lists. A list begins with its state, and then has one
 * element for each commit. The state is `open`, `full` if the next list follows, or `sealed` with the length that the list had then. No
 * command has two keys, so all of them work while the slot is half moved.
 */
export class RedisJournals implements Journals {
  readonly durability = "memory";
  readonly marks: MarkFile = noMarks;
  /** A process continues no earlier journal. It follows them, like those of others. */
  readonly all: readonly JournalFile[] = [];
  readonly #access: StoreAccess;
  readonly #lifetimeMs: () => number;

  /** @param lifetimeMs - returns how long a new journal must last, or infinity */
  constructor(access: StoreAccess, lifetimeMs: () => number) {
    this.#access = access;
    this.#lifetimeMs = lifetimeMs;
  }

  async acquire(name: string): Promise<RedisJournal> {
    const { commands, keys } = this.#access;
    await commands.send(
      placeOfJournal(name),
      evaluate(createScript, [keys.journalPart(name, 0)], [unlistedMs]),
    );
    return new RedisJournal(this.#access, name, this.#lifetimeMs);
  }

  async keep(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    await commands.send(placeOfJournal(name), prolong(keys.journalPart(name, 0), this.#lifetimeMs()));
  }

  tailOf(name: string): JournalTail {
    const { commands, keys } = this.#access;
    let part = 0;
    let index = 1;
    return {
      async next() {
        const command = evaluate(readScript, [keys.journalPart(name, part)], [index]);
        const [reply] = await commands.read(placeOfJournal(name), command);
        if (reply === null) return undefined;
        const [isFull, elements] = reply as readonly [number, readonly Uint8Array[]];
        const hasMore = isFull === 1;
        index = hasMore ? 1 : index + elements.length;
        if (hasMore) part++;
        return { commits: elements.map(commitOf), hasMore };
      },
    };
  }

  async seal(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    for (let part = 0; ; part++) {
      const command = evaluate(sealScript, [keys.journalPart(name, part)], []);
      if ((await commands.send(placeOfJournal(name), command))[0] === 0) return;
    }
  }

  /** Begins with the last list, so that a later call finds what an interrupted one has left. */
  async remove(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    const place = placeOfJournal(name);
    let parts = 0;
    while ((await commands.read(place, ["EXISTS", keys.journalPart(name, parts)]))[0] === 1) parts++;
    while (parts > 0) await commands.send(place, ["UNLINK", keys.journalPart(name, --parts)]);
  }

  release(): void {}

  async shrink(): Promise<void> {}

  async close(): Promise<void> {}
}

/** A journal of this process. */
export class RedisJournal implements JournalFile {
  readonly path: string;
  readonly canContinue = false;
  canRepeat = false;
  readonly #access: StoreAccess;
  readonly #name: string;
  readonly #lifetimeMs: () => number;
  /** The number of earlier lists, and the length and size of the last. */
  #parts = 0;
  #length = 1;
  #bytes = 0;
  #commits = 0;

  constructor(access: StoreAccess, name: string, lifetimeMs: () => number) {
    this.path = access.keys.journalPart(name, 0);
    this.#access = access;
    this.#name = name;
    this.#lifetimeMs = lifetimeMs;
  }

  get #last(): string {
    return this.#access.keys.journalPart(this.#name, this.#parts);
  }

  /** It is new when it is acquired. */
  async read(): Promise<Uint8Array> {
    return new Uint8Array();
  }

  async commit(bytes: Uint8Array, position: number): Promise<void> {
    const isRepeated = this.canRepeat;
    this.canRepeat = true;
    const head = Buffer.alloc(positionBytes);
    head.writeDoubleLE(position);
    const hasRoom = this.#bytes < partBytesMin || (await this.#beginPart());
    const length = hasRoom ? await this.#push([head, bytes], isRepeated) : 0;
    this.canRepeat = false;
    // A list is longer than expected if a commit has arrived twice, which readers tolerate.
    if (length <= this.#length)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `${this.path}: the journal was sealed, or the server has lost its end`,
      );
    this.#length = length;
    this.#bytes += bytes.length;
    this.#commits++;
  }

  /** @returns the new length of the list, or 0 if it takes no commits */
  async #push(element: Argument, isRepeated: boolean): Promise<number> {
    const { commands } = this.#access;
    const place = placeOfJournal(this.#name);
    const key = this.#last;
    if (isRepeated)
      return (
        await commands.send(place, evaluate(repeatScript, [key], [this.#length, element]))
      )[0] as number;
    const [length, state] = await commands.send(place, ["RPUSHX", key, element], ["LINDEX", key, 0]);
    return textOf(state) === "open" ? (length as number) : 0;
  }

  /** Creates the next list before the last one points to it. @returns false if the journal takes no commits */
  async #beginPart(): Promise<boolean> {
    const { commands, keys } = this.#access;
    const place = placeOfJournal(this.#name);
    const lifetimeMs = this.#lifetimeMs();
    const next = keys.journalPart(this.#name, this.#parts + 1);
    await commands.send(
      place,
      evaluate(createScript, [next], [Number.isFinite(lifetimeMs) ? lifetimeMs : 0]),
    );
    const [isFull] = await commands.send(place, evaluate(fillScript, [this.#last], [this.#length]));
    if (isFull !== 1) {
      await commands.send(place, ["UNLINK", next]);
      return false;
    }
    this.#parts++;
    this.#length = 1;
    this.#bytes = 0;
    return true;
  }

  /** Renews the expiry of all its lists. */
  async prolong(lifetimeMs: number): Promise<void> {
    const { commands, keys } = this.#access;
    const parts = Array.from({ length: this.#parts + 1 }, (_, part) => keys.journalPart(this.#name, part));
    await commands.send(placeOfJournal(this.#name), ...parts.map((key) => prolong(key, lifetimeMs)));
  }

  /** A commit that is under way makes this check itself. */
  async isWritable(): Promise<boolean> {
    const commits = this.#commits;
    if (this.canRepeat) return true;
    const [state, length] = await this.#access.commands.read(
      placeOfJournal(this.#name),
      ["LINDEX", this.#last, 0],
      ["LLEN", this.#last],
    );
    if (this.canRepeat || commits !== this.#commits) return true;
    return textOf(state) === "open" && (length as number) >= this.#length;
  }

  /** Each commit has waited for the replicas. */
  async sync(): Promise<void> {}
}

function commitOf(element: Uint8Array): Commit {
  const position = new DataView(element.buffer, element.byteOffset).getFloat64(0, true);
  return { position, bytes: element.subarray(positionBytes) };
}
