import { StoreError } from "@mon/store";
import type { Commit, JournalFile, Journals, JournalTail, MarkFile } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { evaluate, prolong, textOf } from "./binary-commands.ts";
import { placeOfJournal } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** A journal continues in a new key at this size, because a server blocks while it moves a key to another. */
const partBytesMin = 4 * 1024 * 1024;
/** A new journal expires after this time unless it was listed. */
const unlistedMs = 3_600_000;
/** Each commit is preceded by its position, so that the records after a lost part keep theirs. */
const positionBytes = 8;

/** Keys: the open list. */
const createScript =
  new Script(`if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('RPUSH', KEYS[1], 0) end
return redis.call('PEXPIRE', KEYS[1], ${unlistedMs})`);

/** Keys: the open list, and the sealed one. */
const sealScript =
  new Script(`if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('RENAME', KEYS[1], KEYS[2]) end
return 0`);

/** Keys: the open list, and the part that it becomes. Arguments: its length, and the new number of parts. Returns the new length. */
const continueScript = new Script(`if redis.call('LLEN', KEYS[1]) ~= tonumber(ARGV[1]) then return 0 end
redis.call('RENAME', KEYS[1], KEYS[2])
redis.call('RPUSH', KEYS[1], ARGV[2])
local ttl = redis.call('PTTL', KEYS[2])
if ttl > 0 then redis.call('PEXPIRE', KEYS[1], string.format('%d', ttl)) end
return 1`);

/**
 * Keys: the open list, the sealed one, and a part. Arguments: the number of that part, and an index in it. Returns the number of
 * finished parts and the elements from there on, or nil without a journal.
 */
const readScript = new Script(`local last = KEYS[1]
local parts = redis.call('LINDEX', last, 0)
if not parts then
  last = KEYS[2]
  parts = redis.call('LINDEX', last, 0)
end
if not parts then return false end
parts = tonumber(parts)
return {parts, redis.call('LRANGE', parts == tonumber(ARGV[1]) and last or KEYS[3], ARGV[2], -1)}`);

export const journalScripts: readonly Script[] = [createScript, sealScript, continueScript, readScript];

/** The marks of a shared store are part of its heartbeats. */
const noMarks: MarkFile = { read: async () => new Uint8Array(), write: async () => {}, sync: async () => {} };

/**
 * The journals of a store. Each holds one generation of one process, in a chain of lists. A list begins with the number of the lists
 * before it, and then has one element for each commit. Only the last list has the name to which the writer appends, so renaming it
 * seals the whole chain.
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
    await commands.send(placeOfJournal(name), evaluate(createScript, [keys.openJournal(name)], []));
    return new RedisJournal(this.#access, name);
  }

  async keep(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    await commands.send(placeOfJournal(name), prolong(keys.openJournal(name), this.#lifetimeMs()));
  }

  tailOf(name: string): JournalTail {
    const { commands, keys } = this.#access;
    let part = 0;
    let index = 1;
    return {
      async next() {
        const names = [keys.openJournal(name), keys.sealedJournal(name), keys.journalPart(name, part)];
        const [reply] = await commands.read(placeOfJournal(name), evaluate(readScript, names, [part, index]));
        if (reply === null) return undefined;
        const [parts, elements] = reply as readonly [number, readonly Uint8Array[]];
        const hasMore = parts > part;
        index = hasMore ? 1 : index + elements.length;
        if (hasMore) part++;
        return { commits: elements.map(commitOf), hasMore };
      },
    };
  }

  async seal(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    await commands.send(
      placeOfJournal(name),
      evaluate(sealScript, [keys.openJournal(name), keys.sealedJournal(name)], []),
    );
  }

  async remove(name: string): Promise<void> {
    const { commands, keys } = this.#access;
    const ends = [keys.openJournal(name), keys.sealedJournal(name)];
    const counts = await commands.read(placeOfJournal(name), ...ends.map((key) => ["LINDEX", key, 0]));
    const length = Math.max(...counts.map((count) => Number(textOf(count))));
    const parts = Array.from({ length }, (_, part) => keys.journalPart(name, part));
    await commands.send(placeOfJournal(name), ...[...parts, ...ends].map((key) => ["UNLINK", key]));
  }

  release(): void {}

  async shrink(): Promise<void> {}

  async close(): Promise<void> {}
}

/** A journal of this process. */
export class RedisJournal implements JournalFile {
  readonly path: string;
  readonly canContinue = false;
  readonly #access: StoreAccess;
  readonly #name: string;
  /** The number of earlier lists, and the length and size of the last. */
  #parts = 0;
  #length = 1;
  #bytes = 0;
  /** Increases when a commit begins, and when it has succeeded. */
  #steps = 0;

  constructor(access: StoreAccess, name: string) {
    this.path = access.keys.openJournal(name);
    this.#access = access;
    this.#name = name;
  }

  /** It is new when it is acquired. */
  async read(): Promise<Uint8Array> {
    return new Uint8Array();
  }

  async commit(bytes: Uint8Array, position: number): Promise<void> {
    const { commands, keys } = this.#access;
    this.#steps++;
    if (this.#bytes >= partBytesMin) {
      const part = keys.journalPart(this.#name, this.#parts++);
      const [length] = await commands.send(
        placeOfJournal(this.#name),
        evaluate(continueScript, [this.path, part], [this.#length, this.#parts]),
      );
      this.#expectLength(length, 1);
      this.#bytes = 0;
    }
    const head = Buffer.alloc(positionBytes);
    head.writeDoubleLE(position);
    const [length] = await commands.send(placeOfJournal(this.#name), ["RPUSHX", this.path, [head, bytes]]);
    this.#expectLength(length, this.#length + 1);
    this.#bytes += bytes.length;
    this.#steps++;
  }

  #expectLength(length: Reply | undefined, expected: number): void {
    if (length !== expected)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `${this.path}: the journal was sealed, or the server has lost its end`,
      );
    this.#length = expected;
  }

  /** Renews the expiry of all its lists. */
  async prolong(lifetimeMs: number): Promise<void> {
    const { commands, keys } = this.#access;
    const parts = Array.from({ length: this.#parts }, (_, part) => keys.journalPart(this.#name, part));
    await commands.send(
      placeOfJournal(this.#name),
      ...[this.path, ...parts].map((key) => prolong(key, lifetimeMs)),
    );
  }

  /** A commit that is under way makes this check itself. */
  async isWritable(): Promise<boolean> {
    const steps = this.#steps;
    if (steps % 2 === 1) return true;
    const [length] = await this.#access.commands.read(placeOfJournal(this.#name), ["LLEN", this.path]);
    return length === this.#length || steps !== this.#steps;
  }

  /** Each commit has waited for the replicas. */
  async sync(): Promise<void> {}
}

function commitOf(element: Uint8Array): Commit {
  const position = new DataView(element.buffer, element.byteOffset).getFloat64(0, true);
  return { position, bytes: element.subarray(positionBytes) };
}
