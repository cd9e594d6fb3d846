import { access, constants, type FileHandle, open, readdir, readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectory, restrictDirectory, syncDirectory } from "@mon/base/node";
import type { Count, EncodedReport } from "@mon/client/internal";
import { type BufferRecord, decodeRecord, encodeRecord, findRecords, recordVersion } from "./record.ts";
import { DirectoryInUseError, SocketLock } from "./socket-lock.ts";

/** Where the buffer is, and how large it may be. */
export interface DiskBufferOptions {
  readonly directory: string;
  /** The limit of all files together. The oldest are deleted to stay within it. */
  readonly bytesMax: number;
}

/** Callbacks for the problems of a disk buffer. */
export interface DiskBufferEvents {
  /** Called when reports are lost. Damage counts as one report without samples, because its content is unknown. */
  readonly onLost: (reason: "full" | "damaged", loss: Count & Pick<BufferFile, "path" | "bytes">) => void;
  /** Called when an operation fails. That alone loses nothing. */
  readonly onError: (operation: "lock" | "read" | "write" | "delete", error: Error) => void;
}

/** A file of the buffer. */
export interface BufferFile {
  readonly path: string;
  bytes: number;
  /** The reports of a file that is `sending` are also in memory. */
  state: "waiting" | "sending" | "unreadable";
}

/** A file that is being sent. */
export interface TakenFile {
  readonly file: BufferFile;
  /** Its reports, newest first. They are decompressed during the iteration. */
  readonly reports: Iterable<EncodedReport>;
}

interface OpenFile {
  readonly file: BufferFile;
  readonly handle: FileHandle;
}

const fileName = /^\d{16}\.buffer$/;
/** A file is the unit of sending and of deletion. It is closed at this size, or at a sixteenth of the limit. */
const fileBytesMax = 1_048_576;

/**
 * Keeps reports in a directory of append-only files. Operations run one after another, in the order of their calls. They report I/O
 * errors as events, and do not reject.
 */
export class DiskBuffer {
  readonly #options: DiskBufferOptions;
  readonly #events: DiskBufferEvents;
  /** All files, oldest first. */
  #files: BufferFile[] = [];
  #bytes = 0;
  /** The number of the newest file; undefined until the directory has been listed. */
  #lastNumber: number | undefined;
  #active: OpenFile | undefined;
  #lock: SocketLock | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: DiskBufferOptions, events: DiskBufferEvents) {
    this.#options = options;
    this.#events = events;
  }

  /** The size of all files. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a file is waiting to be sent. */
  get hasBacklog(): boolean {
    return this.#files.some(({ state }) => state === "waiting");
  }

  /**
   * Locks the directory, and finds the files of earlier runs. If the directory is unusable, each write tries again.
   *
   * @throws {DirectoryInUseError}
   */
  async open(): Promise<void> {
    try {
      await this.#prepare();
      await access(this.#options.directory, constants.W_OK);
    } catch (error) {
      if (error instanceof DirectoryInUseError) throw error;
      this.#events.onError("write", error as Error);
    }
  }

  /** Adds one record to the backlog. @returns its file, or undefined if it was not written */
  append(reports: readonly EncodedReport[]): Promise<BufferFile | undefined> {
    return this.#enqueue("write", async () => {
      const record = encodeRecord(reports);
      const bytesMax = Math.min(fileBytesMax, this.#options.bytesMax / 16);
      if (this.#active !== undefined && this.#active.file.bytes >= bytesMax) await this.#closeActive();
      await this.#makeRoom(record.length);
      this.#active ??= await this.#create("waiting");
      return this.#write(this.#active, record);
    });
  }

  /**
   * Writes one record of reports that are being sent to a file of its own. Unless it is removed, it is backlog after a restart.
   *
   * @returns the file, or undefined if it was not written
   */
  saveCopy(reports: readonly EncodedReport[]): Promise<BufferFile | undefined> {
    // The client may free the reports before this operation has its turn.
    const record = encodeRecord(reports);
    return this.#enqueue("write", async () => {
      await this.#makeRoom(record.length);
      const copy = await this.#create("sending");
      await this.#write(copy, record);
      await copy.handle.close();
      return copy.file;
    });
  }

  /** Reads the newest waiting file, which stays until it is removed. @returns undefined if there is none, or it is unreadable */
  takeNewest(): Promise<TakenFile | undefined> {
    return this.#enqueue("read", async () => {
      const file = this.#files.findLast(({ state }) => state === "waiting");
      if (file === undefined) return undefined;
      if (file === this.#active?.file) await this.#closeActive();
      file.state = "unreadable";
      const records = await this.#read(file);
      const newer = records.find(({ version }) => version > recordVersion);
      if (newer !== undefined)
        throw new Error(`${file.path} has format version ${newer.version}: upgrade the agent to send it`);
      file.state = "sending";
      return { file, reports: this.#reportsOf(file, records) };
    });
  }

  /** Lets the files that could not be read wait for another attempt. */
  retryUnreadable(): void {
    for (const file of this.#files) if (file.state === "unreadable") file.state = "waiting";
  }

  /** Deletes a file whose reports are delivered. If that fails, they are sent again after a restart, and brokers ignore the duplicates. */
  remove(file: BufferFile): Promise<void> {
    return this.#enqueue("delete", () => {
      this.#forget(file);
      return rm(file.path, { force: true });
    });
  }

  /** Waits for all operations, and unlocks the directory. */
  async close(): Promise<void> {
    await this.#enqueue("write", () => this.#closeActive());
    await this.#lock?.release();
  }

  #enqueue<T>(operation: "read" | "write" | "delete", run: () => Promise<T>): Promise<T | undefined> {
    const result = this.#queue.then(run).catch((error: Error) => void this.#events.onError(operation, error));
    this.#queue = result.then(() => {});
    return result;
  }

  /** Creates, locks and lists the directory, unless that has been done. */
  async #prepare(): Promise<void> {
    const { directory } = this.#options;
    makeDirectory(directory);
    restrictDirectory(directory);
    if (this.#lock === undefined || this.#lock.failure !== undefined) {
      await this.#lock?.release();
      this.#lock = await SocketLock.acquire(directory);
      if (this.#lock.failure !== undefined) this.#events.onError("lock", this.#lock.failure);
    }
    if (this.#lastNumber !== undefined) return;
    const names = (await readdir(directory)).filter((name) => fileName.test(name)).sort();
    for (const name of names) {
      const path = join(directory, name);
      // A file without a size fails again when it is read, and is reported then.
      const { size } = await stat(path).catch(() => ({ size: 0 }));
      this.#files.push({ path, bytes: size, state: "waiting" });
      this.#bytes += size;
    }
    this.#lastNumber = Number.parseInt(names.at(-1) ?? "0", 10);
  }

  async #create(state: BufferFile["state"]): Promise<OpenFile> {
    await this.#prepare();
    this.#lastNumber = (this.#lastNumber ?? 0) + 1;
    const path = join(this.#options.directory, `${String(this.#lastNumber).padStart(16, "0")}.buffer`);
    const handle = await open(path, "ax", 0o600);
    const file = { path, bytes: 0, state };
    this.#files.push(file);
    return { file, handle };
  }

  /** Appends a record. If that fails, it closes the file, and removes the partial record if it can. */
  async #write({ file, handle }: OpenFile, record: Buffer): Promise<BufferFile> {
    try {
      await handle.appendFile(record);
    } catch (error) {
      if (file === this.#active?.file) this.#active = undefined;
      if (file.bytes === 0) this.#forget(file);
      await Promise.allSettled([file.bytes === 0 ? rm(file.path) : handle.truncate(file.bytes)]);
      await handle.close();
      throw error;
    }
    file.bytes += record.length;
    this.#bytes += record.length;
    return file;
  }

  async #closeActive(): Promise<void> {
    if (this.#active === undefined) return;
    const { handle } = this.#active;
    this.#active = undefined;
    await handle.datasync().finally(() => handle.close());
    await syncDirectory(this.#options.directory);
  }

  async #makeRoom(bytes: number): Promise<void> {
    const { bytesMax } = this.#options;
    while (this.#bytes + bytes > bytesMax) {
      const file = this.#files.find(({ state }) => state !== "sending");
      if (file === undefined || bytes > bytesMax)
        throw new Error(`the reports that are being sent exceed --buffer-size, ${bytesMax} bytes`);
      if (file === this.#active?.file) await this.#closeActive();
      const counts: Count[] = await this.#read(file).catch(() => [{ reports: 1, samples: 0 }]);
      await rm(file.path, { force: true });
      this.#forget(file);
      const sum = (key: keyof Count): number => counts.reduce((total, count) => total + count[key], 0);
      this.#events.onLost("full", {
        path: file.path,
        bytes: file.bytes,
        reports: sum("reports"),
        samples: sum("samples"),
      });
    }
  }

  /** Returns the intact records of a file. Bytes that have disappeared count as damaged. */
  async #read({ path, bytes }: BufferFile): Promise<BufferRecord[]> {
    const content = await readFile(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return Buffer.alloc(0);
      throw error;
    });
    const { records, damagedBytes } = findRecords(content);
    const lostBytes = damagedBytes + Math.max(0, bytes - content.length);
    if (lostBytes > 0) this.#events.onLost("damaged", { path, bytes: lostBytes, reports: 1, samples: 0 });
    return records;
  }

  *#reportsOf({ path }: BufferFile, records: readonly BufferRecord[]): Generator<EncodedReport, void, void> {
    for (const record of records.toReversed()) {
      try {
        yield* decodeRecord(record).reverse();
      } catch {
        this.#events.onLost("damaged", { path, bytes: record.payload.length, reports: 1, samples: 0 });
      }
    }
  }

  #forget(file: BufferFile): void {
    this.#files = this.#files.filter((other) => other !== file);
    this.#bytes -= file.bytes;
  }
}
