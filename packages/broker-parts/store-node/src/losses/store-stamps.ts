import * as z from "zod";

const stampSchema = z.object({ runId: z.string(), count: z.uint32() });
const memberStampSchema = stampSchema.extend({ incarnation: z.string() });
const historySchema = z.array(stampSchema);
const seenSchema = z.object({
  own: stampSchema.extend({ storeId: z.string() }).optional(),
  members: z.array(z.tuple([z.string(), memberStampSchema])),
});

/** A point in a store's history. An older copy counts through the same numbers again, but under another run id. */
interface Stamp {
  readonly runId: string;
  readonly count: number;
}

interface MemberStamp extends Stamp {
  readonly incarnation: string;
}

/** What one member sends another; see `StampExchange` in `loss_peer.proto`. */
export interface StampMessage {
  readonly current?: MemberStamp | undefined;
  readonly seen?: MemberStamp | undefined;
  readonly checked?: MemberStamp | undefined;
}

export interface StampFile {
  readonly path: string;
  /** @throws if the file is missing or unreadable */
  read(): Promise<string>;
  /** Replaces the content atomically and durably. */
  write(text: string): Promise<void>;
}

export interface StoreStampsDeps {
  /** A random id of this process. */
  readonly runId: string;
  readonly incarnation: () => string;
  /** The file inside the store, with the last stamp of each run. */
  readonly historyFile: StampFile;
  /** The file outside the store, with the last stamps that this broker has seen of its own store and of other members. */
  readonly seenFile: StampFile;
  /** Called when the store lacks a stamp that it once had. Calls about the same rollback have the same id within a run. */
  readonly onRollback: (id: string) => void;
  /** Called when a file exists but cannot be used. */
  readonly onUnreadable: (path: string, error: unknown) => void;
}

const runsMax = 100;
/** Above this number, the members whose stamps changed least recently are forgotten. */
const membersMax = 256;

/**
 * Detects that an embedded store was replaced with an older copy of itself, which has the same id and is consistent (ADR 63).
 *
 * A stamp is durable in the store before it is saved or sent anywhere else. A store that lacks one has therefore gone back in time.
 */
export class StoreStamps {
  readonly #deps: StoreStampsDeps;
  #history: readonly Stamp[] = [];
  #own: z.infer<typeof seenSchema>["own"];
  #members = new Map<string, MemberStamp>();
  #isSaved = true;

  constructor(deps: StoreStampsDeps) {
    this.#deps = deps;
  }

  /** The newest durable stamp. */
  get current(): Stamp | undefined {
    return this.#history.at(-1);
  }

  /** Reads both files, and checks the store. A missing or damaged file counts as empty. */
  async load(storeId: string): Promise<void> {
    this.#history = (await this.#read(this.#deps.historyFile, historySchema)) ?? [];
    const seen = await this.#read(this.#deps.seenFile, seenSchema);
    this.#own = seen?.own;
    this.#members = new Map(seen?.members);
    if (this.#own?.storeId === storeId) this.#check(this.#own);
  }

  /** Makes all existing copies of the store older than it. Calls must not overlap. @throws if the file cannot be written */
  async advance(storeId: string): Promise<void> {
    const { runId, historyFile } = this.#deps;
    const stamp = { runId, count: (this.current?.count ?? 0) + 1 };
    const history = [...this.#history.filter((one) => one.runId !== runId), stamp].slice(-runsMax);
    await historyFile.write(JSON.stringify(history));
    this.#history = history;
    this.#own = { ...stamp, storeId };
    this.#isSaved = false;
  }

  /** Saves the stamps that this broker has seen, if they have changed. Calls must not overlap. @throws as {@link advance} */
  async save(): Promise<void> {
    if (this.#isSaved) return;
    this.#isSaved = true;
    try {
      await this.#deps.seenFile.write(JSON.stringify({ own: this.#own, members: [...this.#members] }));
    } catch (error) {
      this.#isSaved = false;
      throw error;
    }
  }

  /** Returns the first message to a member. */
  messageFor(nodeId: string): StampMessage {
    const current = this.current && { ...this.current, incarnation: this.#deps.incarnation() };
    return { current, seen: this.#members.get(nodeId) };
  }

  /** Checks the store against what a member has seen of it, and remembers the member's stamp. @returns the reply */
  receive(nodeId: string, { current, seen, checked }: StampMessage): StampMessage {
    // The ring change that replaced an earlier incarnation has copied its data, or recorded the loss.
    if (seen?.incarnation === this.#deps.incarnation()) this.#check(seen);
    const known = this.#members.get(nodeId);
    // The known stamp may be the only evidence of a rollback, so it stays until the member has it or has checked it.
    if (current !== undefined && (known === undefined || covers(current, known) || covers(checked, known)))
      this.#remember(nodeId, current);
    return { ...this.messageFor(nodeId), checked: seen };
  }

  async #read<T>(file: StampFile, schema: z.ZodType<T>): Promise<T | undefined> {
    try {
      return schema.parse(JSON.parse((await file.read()).trim()));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#deps.onUnreadable(file.path, error);
      return undefined;
    }
  }

  #remember(nodeId: string, { incarnation, runId, count }: MemberStamp): void {
    const known = this.#members.get(nodeId);
    if (known?.runId === runId && known.count === count && known.incarnation === incarnation) return;
    this.#members.delete(nodeId);
    this.#members.set(nodeId, { incarnation, runId, count });
    if (this.#members.size > membersMax) this.#members.delete(this.#members.keys().next().value!);
    this.#isSaved = false;
  }

  #check(stamp: Stamp): void {
    const { runId, onRollback } = this.#deps;
    const isForgotten = this.#history.length === runsMax && stamp.count < this.#history[0]!.count;
    if (isForgotten || this.#history.some((own) => covers(own, stamp))) return;
    // A virtual machine that resumes from a snapshot of its memory goes back within a run.
    onRollback(stamp.runId === runId ? `${runId} ${stamp.count}` : runId);
  }
}

/** Whether a store that has reached one stamp is known to have had the other. */
function covers(stamp: Stamp | undefined, other: Stamp): boolean {
  return stamp?.runId === other.runId && stamp.count >= other.count;
}
