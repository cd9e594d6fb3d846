import { type FileHandle, open, readFile, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import {
  decodeHostsCommand,
  encodeHostsCommand,
  type Host,
  type HostRecord,
  type HostsCommand,
  recordOf,
} from "@mon/hostmgr/hosts";
import { type Logger, makeDirectory, syncDirectoryOf } from "@mon/runtime";

/** Dependencies of {@link OwnHosts}. */
export interface OwnHostsDeps {
  /** The path of the file; undefined to keep the hosts in memory only. */
  readonly file: string | undefined;
  readonly logger: Logger;
}

/** Bytes appended to the file before it is rewritten. */
const addedBytesMax = 4_194_304;
const hostsPerLine = 500;

/**
 * Persists the hosts of a standalone broker in an append-only file. Each line is a command, as in a cluster's Raft log, and a
 * later line overrides earlier ones for the same host. A failed write is logged; the hosts stay in memory, and the next change
 * rewrites the file.
 *
 * created → open → closed
 */
export class OwnHosts {
  readonly #deps: OwnHostsDeps;
  readonly #records = new Map<string, HostRecord>();
  /** Undefined while nothing is written: without a file, before it is open, or when a newer broker wrote it. */
  #path: string | undefined;
  #handle: FileHandle | undefined;
  #addedBytes = 0;
  /** Lines that have not been written yet. */
  #lines: string[] = [];
  #written: Promise<void> = Promise.resolve();

  constructor(deps: OwnHostsDeps) {
    this.#deps = deps;
  }

  record(key: string): HostRecord | undefined {
    return this.#records.get(key);
  }

  records(): Iterable<HostRecord> {
    return this.#records.values();
  }

  /** Reads the file. Unreadable lines are logged and skipped; the file of a newer version stays as it is. */
  async open(): Promise<void> {
    const { file, logger } = this.#deps;
    if (file === undefined) return;
    const lines = await linesOf(file, logger);
    if (lines === undefined) return;
    let unreadable = 0;
    for (const [at, line] of lines.entries()) {
      const decoded = decodeHostsCommand(Buffer.from(line));
      if (decoded.is === "newer") {
        logger.error({ file }, "a newer version wrote this file: hosts are kept in memory only");
        return;
      }
      if (decoded.is === "command") this.#apply(decoded.command);
      // A broker that was killed may have written half of the last line.
      else if (at < lines.length - 1) unreadable++;
    }
    if (unreadable > 0)
      logger.warn({ file, lines: unreadable }, "skipped unreadable lines of the file of hosts");
    this.#path = file;
  }

  /** Applies a command, and writes it to disk. Never rejects: a failure is logged. */
  async take(command: HostsCommand): Promise<void> {
    this.#apply(command);
    if (this.#path === undefined) return;
    this.#lines.push(lineOf(command));
    // Concurrent calls share one write.
    this.#written = this.#written.then(() => this.#write());
    await this.#written;
  }

  /** Writes the state of one host, unless the file has it already. @param host - undefined for a host that is gone */
  async note(key: string, host: Host | undefined): Promise<void> {
    const before = this.#records.get(key);
    const record = host && recordOf(host);
    const isKnown =
      record === undefined ? before === undefined : before !== undefined && same(before, record);
    if (isKnown) await this.#written;
    else await this.take({ atMs: 0, put: record === undefined ? [] : [record], forget: record ? [] : [key] });
  }

  /** Idempotent, and safe before it is open. */
  async close(): Promise<void> {
    await this.#written;
    await this.#handle?.close();
    this.#handle = undefined;
    this.#path = undefined;
  }

  /** Closes and deletes the file: the cluster has the hosts now. */
  async discard(): Promise<void> {
    const path = this.#path;
    await this.close();
    if (path !== undefined) await rm(path, { force: true });
  }

  #apply({ put, forget }: HostsCommand): void {
    for (const record of put) this.#records.set(record.key, record);
    for (const key of forget) this.#records.delete(key);
  }

  async #write(): Promise<void> {
    const path = this.#path;
    const lines = this.#lines.splice(0).join("");
    if (lines === "" || path === undefined) return;
    try {
      if (this.#handle === undefined || this.#addedBytes > addedBytesMax) await this.#writeAll(path);
      else {
        await this.#handle.appendFile(lines);
        await this.#handle.datasync();
        this.#addedBytes += lines.length;
      }
    } catch (error) {
      await this.#handle?.close().catch(() => {});
      this.#handle = undefined;
      this.#deps.logger.error({ file: path, err: error }, "could not write the file of hosts");
    }
  }

  async #writeAll(path: string): Promise<void> {
    await this.#handle?.close();
    this.#handle = undefined;
    makeDirectory(dirname(path));
    const next = `${path}.next`;
    const handle = await open(next, "w");
    // The handle stays valid after the rename, and is used for later appends.
    this.#handle = handle;
    const records = [...this.#records.values()];
    for (let at = 0; at < records.length; at += hostsPerLine)
      await handle.appendFile(lineOf({ atMs: 0, put: records.slice(at, at + hostsPerLine), forget: [] }));
    await handle.datasync();
    await rename(next, path);
    syncDirectoryOf(path);
    this.#addedBytes = 0;
  }
}

function lineOf(command: HostsCommand): string {
  return `${Buffer.from(encodeHostsCommand(command))}\n`;
}

function same(a: HostRecord, b: HostRecord): boolean {
  const [left, right] = [a, b].map((record) => lineOf({ atMs: 0, put: [record], forget: [] }));
  return left === right;
}

/** @returns undefined for a file that exists and cannot be read */
async function linesOf(file: string, logger: Logger): Promise<readonly string[] | undefined> {
  try {
    return (await readFile(file, "utf8")).split("\n").filter((line) => line !== "");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    logger.error({ file, err: error }, "could not read the file of hosts: hosts are kept in memory only");
    return undefined;
  }
}
