import { hash } from "node:crypto";
import { open } from "node:fs/promises";
import path from "node:path";
import { assertOptionNames } from "@mon/base/internal";
import type { ListedHost } from "@mon/hostmgr/hosts";
import type { AddressRefusal } from "@mon/hostmgr/internal";
import { HostIoError } from "./errors.ts";
import { FolderWatch, fileVersionOf } from "./folder-watch.ts";
import { type HostFileReading, hostFileProblemText, readHostFile } from "./host-file-text.ts";

/** The file, and the callbacks. */
export interface HostFileOptions {
  /**
   * The path of the file: JSON of at most 16 MiB, or YAML, which is slower to parse, of at most 1 MiB. See `readHostFile`.
   */
  readonly file: string;
  /** Refuses addresses that may not be connected to; their hosts are skipped. */
  readonly refusalOf?: AddressRefusal | undefined;
  /** The polling interval, for file systems that do not report every change. Default 2,000 ms. */
  readonly pollMs?: number | undefined;
  /**
   * Called for each new content of the file, with its problems. It is called for an empty list, but not for a file that has only
   * invalid entries. Must not throw.
   */
  readonly onHosts: (hosts: readonly ListedHost[], reading: HostFileReading) => void;
  /** Called when the file cannot be used, so the last valid list stays. It is called once for each reason. Must not throw. */
  readonly onFault: (error: HostIoError) => void;
}

const fileBytesMax = 16_777_216;
/** The debounce delay in milliseconds, because a file that is written in place changes in several steps. */
const quietMs = 50;

/**
 * Watches a file with a list of hosts, and reads it again when it changes. It watches the folder instead of the file, so it
 * notices a file that is renamed into place, and a symlink that gets a new target, as in a Kubernetes ConfigMap. Polling every
 * two seconds finds what the watch misses. If the file is deleted, empty or invalid, the last valid list stays in use.
 *
 * The state goes from `created` to `watching` to `stopped`.
 */
export class HostFile {
  readonly #options: HostFileOptions;
  readonly #watch: FolderWatch;
  #poll: NodeJS.Timeout | undefined;
  #soon: NodeJS.Timeout | undefined;
  #mark = "";
  #content = "";
  #fault = "";
  /** What is wrong with the content that was read last. */
  #contentFault = "";
  #reading: Promise<void> | undefined;
  #isDue = false;
  #isChanged = false;
  #state: "created" | "watching" | "stopped" = "created";

  constructor(options: HostFileOptions) {
    assertOptionNames("HostFile", options, ["file", "refusalOf", "pollMs", "onHosts", "onFault"]);
    this.#options = options;
    this.#watch = new FolderWatch(path.dirname(path.resolve(options.file)), (name) => this.#onEvent(name));
  }

  /** Why the last valid list is still in use; empty when the file is valid. */
  get fault(): string {
    return this.#fault;
  }

  /** Resolves after the first attempt to read the file. */
  async start(): Promise<void> {
    if (this.#state !== "created") return;
    this.#state = "watching";
    const { pollMs = 2_000 } = this.#options;
    await this.#check();
    if (this.#state !== "watching") return;
    this.#poll = setInterval(() => void this.#check(), pollMs);
    // Does not keep the process running.
    this.#poll.unref();
  }

  /** Ends all callbacks. Idempotent; resolves when no read is running. */
  async stop(): Promise<void> {
    this.#state = "stopped";
    clearInterval(this.#poll);
    clearTimeout(this.#soon);
    this.#watch.close();
    await this.#reading;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Checks the file for a change. If a check is already running, another one follows it. Never rejects. */
  async #check(): Promise<void> {
    this.#isDue = true;
    this.#reading ??= this.#readAll();
    await this.#reading;
  }

  async #readAll(): Promise<void> {
    while (this.#isDue && this.#state === "watching") {
      this.#isDue = false;
      await this.#read();
    }
    this.#reading = undefined;
  }

  async #read(): Promise<void> {
    await this.#watch.renew();
    let content: Buffer | undefined;
    try {
      content = await this.#changed();
    } catch (error) {
      this.#failed(error);
    }
    if (content === undefined || this.#state !== "watching") return;
    try {
      const reading = readHostFile(content, this.#options.refusalOf);
      const [problem] = reading.problems;
      if (problem !== undefined && reading.hosts.length === 0) throw new Error(hostFileProblemText(problem));
      this.#fault = "";
      this.#options.onHosts(reading.hosts, reading);
    } catch (error) {
      this.#failed(error);
    }
    this.#contentFault = this.#fault;
  }

  /** The content of the file, if it has changed. */
  async #changed(): Promise<Buffer | undefined> {
    const isChanged = this.#isChanged;
    this.#isChanged = false;
    const handle = await open(this.#options.file, "r");
    try {
      // Read the metadata first, so that the next check notices a write during the read.
      const stats = await handle.stat({ bigint: true });
      const mark = fileVersionOf(stats);
      if (mark === this.#mark && !isChanged) return undefined;
      if (stats.size > fileBytesMax)
        throw new RangeError(`the file has ${stats.size} bytes, and at most ${fileBytesMax} are read`);
      const bytes = await handle.readFile();
      this.#mark = mark;
      const content = hash("sha256", bytes);
      if (content === this.#content) {
        this.#fault = this.#contentFault;
        return undefined;
      }
      this.#content = content;
      return bytes;
    } finally {
      await handle.close();
    }
  }

  #failed(error: unknown): void {
    const fault = HostIoError.from(error, "HOST_IO_BAD_FILE");
    if (fault.message === this.#fault || this.#state !== "watching") return;
    this.#fault = fault.message;
    this.#options.onFault(fault);
  }

  #onEvent(name: string | null): void {
    // An event for another file also triggers a check, since it may have changed a symlink's target. Only an event for the
    // file itself forces a read.
    if (name === path.basename(this.#options.file)) this.#isChanged = true;
    clearTimeout(this.#soon);
    this.#soon = setTimeout(() => void this.#check(), quietMs);
    this.#soon.unref();
  }
}
