import { randomUUID } from "node:crypto";
import { StoreError } from "@mon/store";
import type { JournalFile, Journals, MarkFile } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import { evaluate, textOf } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** Keys: the open list, and the sealed one. */
const sealScript =
  new Script(`if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('RENAME', KEYS[1], KEYS[2]) end
return 0`);

/** Keys: the open list, and the part that it becomes. Arguments: its length, and the new number of parts. Returns the new length. */
const continueScript = new Script(`if redis.call('LLEN', KEYS[1]) ~= tonumber(ARGV[1]) then return 0 end
redis.call('RENAME', KEYS[1], KEYS[2])
return redis.call('RPUSH', KEYS[1], ARGV[2])`);

export const journalScripts: readonly Script[] = [sealScript, continueScript];

/** A journal continues in a new key at this size, because a server blocks while it moves a key to another. */
const partBytesMin = 4 * 1024 * 1024;
/** A new journal expires after this time unless it was registered. */
const unregisteredMs = 3_600_000;
/** Each commit is preceded by its position, so that the records after a lost part keep theirs. */
const positionBytes = 8;

/** The journals of a store. Each holds one generation, and is deleted when that is flushed. */
export class RedisJournals implements Journals {
  readonly durability = "memory";
  readonly marks: MarkFile;
  readonly #access: StoreAccess;
  readonly #all: Set<RedisJournal>;
  #deleting: Promise<void> = Promise.resolve();

  private constructor(access: StoreAccess, journals: readonly RedisJournal[]) {
    this.marks = access.manifest.marks;
    this.#access = access;
    this.#all = new Set(journals);
  }

  /** Seals the journals of earlier openings, whose writers then acknowledge nothing more. */
  static async open(access: StoreAccess): Promise<RedisJournals> {
    const [ids] = await access.commands.read(manifestTag, ["SMEMBERS", access.keys.journals]);
    const journals = (ids as readonly Uint8Array[]).map((id) => new RedisJournal(access, textOf(id)));
    for (const journal of journals) await journal.seal();
    return new RedisJournals(access, journals);
  }

  get all(): readonly JournalFile[] {
    return [...this.#all];
  }

  acquire(): Promise<JournalFile> {
    const journal = new RedisJournal(this.#access, randomUUID());
    this.#all.add(journal);
    const created = journal.create().then(() => journal);
    // The first commit reports the failure, but there may be none.
    created.catch(() => {});
    return created;
  }

  release(journal: RedisJournal): void {
    this.#all.delete(journal);
    // A journal that cannot be deleted now stays registered, so the next opening deletes it.
    this.#deleting = this.#deleting.then(() => journal.delete()).catch(() => {});
  }

  shrink(): Promise<void> {
    return this.#deleting;
  }

  close(): Promise<void> {
    return this.#deleting;
  }
}

/**
 * A chain of lists. Each begins with the number of the lists before it, and then has one element for each commit. Only the last list
 * has the name to which the writer appends, so renaming it seals the whole chain.
 */
class RedisJournal implements JournalFile {
  readonly path: string;
  readonly canContinue = false;
  readonly #access: StoreAccess;
  readonly #id: string;
  /** The number of earlier lists, and the length and size of the last. */
  #parts = 0;
  #length = 1;
  #bytes = 0;

  constructor(access: StoreAccess, id: string) {
    this.path = access.keys.openJournal(id);
    this.#access = access;
    this.#id = id;
  }

  /** The list exists before it is registered. Otherwise another process could try to seal it too early. */
  async create(): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    await commands.send(
      this.#id,
      ["MULTI"],
      ["RPUSH", this.path, 0],
      ["PEXPIRE", this.path, unregisteredMs],
      ["EXEC"],
    );
    await manifest.change("SADD", keys.journals, this.#id);
    await commands.send(this.#id, ["PERSIST", this.path]);
  }

  async seal(): Promise<void> {
    const { commands, keys } = this.#access;
    await commands.send(this.#id, evaluate(sealScript, [this.path, keys.sealedJournal(this.#id)], []));
  }

  /** Reads a sealed journal. */
  async read(): Promise<Uint8Array> {
    const { keys } = this.#access;
    const [parts, ...commits] = await this.#elementsOf(keys.sealedJournal(this.#id));
    this.#parts = Number(textOf(parts));
    for (let part = 0; part < this.#parts; part++)
      for (const commit of (await this.#elementsOf(keys.journalPart(this.#id, part))).slice(1))
        commits.push(commit);
    const size = commits.reduce(
      (max, commit) => Math.max(max, positionOf(commit) + commit.length - positionBytes),
      0,
    );
    const bytes = new Uint8Array(size);
    for (const commit of commits) bytes.set(commit.subarray(positionBytes), positionOf(commit));
    return bytes;
  }

  async #elementsOf(key: string): Promise<readonly Uint8Array[]> {
    const [elements] = await this.#access.commands.read(this.#id, ["LRANGE", key, 0, -1]);
    return elements as readonly Uint8Array[];
  }

  async commit(bytes: Uint8Array, position: number): Promise<void> {
    const { commands, keys } = this.#access;
    if (this.#bytes >= partBytesMin) {
      const part = keys.journalPart(this.#id, this.#parts++);
      const [length] = await commands.send(
        this.#id,
        evaluate(continueScript, [this.path, part], [this.#length, this.#parts]),
      );
      this.#expectLength(length, 1);
      this.#bytes = 0;
    }
    const head = Buffer.alloc(positionBytes);
    head.writeDoubleLE(position);
    const [length] = await commands.send(this.#id, ["RPUSHX", this.path, [head, bytes]]);
    this.#expectLength(length, this.#length + 1);
    this.#bytes += bytes.length;
  }

  #expectLength(length: unknown, expected: number): void {
    if (length !== expected)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `${this.path}: the journal was sealed, or the server has lost its end`,
      );
    this.#length = expected;
  }

  /** Sealing has waited for the replicas, which then have all earlier writes too. */
  async sync(): Promise<void> {}

  async delete(): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    const parts = Array.from({ length: this.#parts }, (_, part) => keys.journalPart(this.#id, part));
    await commands.send(
      this.#id,
      ...[...parts, this.path, keys.sealedJournal(this.#id)].map((key) => ["UNLINK", key]),
    );
    await manifest.change("SREM", keys.journals, this.#id);
  }
}

function positionOf(commit: Uint8Array): number {
  return new DataView(commit.buffer, commit.byteOffset).getFloat64(0, true);
}
