import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { MonClient, SampleInput } from "@mon/client";
import type { EncodedReport } from "@mon/client/internal";
import type { Logger } from "pino";
import { BacklogSender } from "./backlog-sender.ts";
import { BufferMonitor } from "./buffer-monitor.ts";
import { type BufferFile, DiskBuffer, type DiskBufferOptions } from "./disk-buffer.ts";
import { recordGroups } from "./record.ts";

/** A report without an outcome is copied to disk after this time. */
const saveAfterMs = 250;
/** After a failed write, the disk is not used for this long. */
const retryMs = 5_000;
/** With this much in the client, further reports go to disk. It leaves room for the backlog, and for reports that cannot be written. */
const clientMax = { bytes: 16 * 1_048_576, reports: 2_000 } as const;
/** With this much waiting for a slow disk, further reports go to the client. */
const writingBytesMax = 128 * 1_048_576;

export interface BufferedSenderDeps {
  readonly client: MonClient;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The copy on disk of reports that are in the client. */
interface Copy {
  readonly file: BufferFile;
  /** The number of its reports without an outcome. */
  remaining: number;
}

/**
 * Sends reports through a client, and keeps those on disk that no broker acknowledges promptly. While brokers are healthy it writes
 * nothing.
 *
 *     send ─┬─ connected, with room ─▶ client ── no outcome in 250 ms ─▶ a copy on disk, until the outcome
 *           └─ otherwise ────────────▶ backlog on disk ─▶ BacklogSender ─▶ client
 *
 * If the disk fails, reports wait in the client, and are copied when the disk works again.
 */
export class BufferedSender {
  readonly #deps: BufferedSenderDeps;
  readonly #monitor: BufferMonitor;
  readonly #disk: DiskBuffer;
  readonly #backlog: BacklogSender;
  /** The reports in the client without a copy, each with the time at which it gets one, and those with a copy. */
  readonly #unsaved = new Map<EncodedReport, number>();
  readonly #copies = new Map<EncodedReport, Copy>();
  /** The reports that are about to be added to the backlog. */
  readonly #unwritten: EncodedReport[] = [];
  #writingBytes = 0;
  #writing: Promise<void> | undefined;
  #sendingBacklog: Promise<void> | undefined;
  #timer: Timer | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #isStopping = false;

  constructor(options: DiskBufferOptions, deps: BufferedSenderDeps) {
    this.#deps = deps;
    this.#monitor = new BufferMonitor(options, deps.client, deps.log);
    this.#disk = new DiskBuffer(options, this.#monitor);
    this.#backlog = new BacklogSender(this.#disk, deps.client, () => this.#canSend());
  }

  /** The buffer's metrics. */
  get samples(): SampleInput[] {
    return this.#monitor.samples(this.#disk.bytes);
  }

  /** Opens the directory. Its backlog is sent once the client connects. @throws {DirectoryInUseError} */
  async start(): Promise<void> {
    const { client, log } = this.#deps;
    await this.#disk.open();
    if (this.#disk.bytes > 0) log.info({ bytes: this.#disk.bytes }, "the disk buffer has reports to send");
    client.on("connected", () => {
      this.#disk.retryUnreadable();
      this.#backlog.wake();
    });
    this.#sendingBacklog = this.#backlog.run();
  }

  /** Accepts a report, and returns immediately. */
  send(report: EncodedReport): void {
    if (this.#canSend() || this.#isDiskFailing() || this.#writingBytes > writingBytesMax)
      this.#sendNow(report);
    else {
      this.#unwritten.push(report);
      this.#writingBytes += report.bytes.length;
      this.#writing ??= this.#write();
    }
  }

  /** Saves all reports without an outcome, stops the client, and closes the directory. */
  async stop(): Promise<void> {
    const { client, log } = this.#deps;
    this.#isStopping = true;
    this.#timer?.cancel();
    this.#backlog.stop();
    await Promise.all([this.#sendingBacklog, this.#writing]);
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
    await this.#write();
    await client.stop();
    await this.#disk.close();
    if (this.#unsaved.size > 0) log.warn({ reason: "stopped", reports: this.#unsaved.size }, "dropped");
    if (this.#disk.bytes > 0)
      log.info({ bytes: this.#disk.bytes }, "the disk buffer keeps reports for the next start");
  }

  #canSend(): boolean {
    const { client } = this.#deps;
    const reports = this.#unsaved.size + this.#copies.size;
    return (
      client.broker !== undefined && client.bufferedBytes < clientMax.bytes && reports < clientMax.reports
    );
  }

  #isDiskFailing(): boolean {
    return this.#nowMs() < this.#retryAtMs;
  }

  #sendNow(report: EncodedReport): void {
    if (this.#deps.client.reportEncoded(report, () => this.#noteDone(report)) === "dropped") return;
    this.#unsaved.set(report, this.#nowMs() + saveAfterMs);
    this.#scheduleSave();
  }

  #noteDone(report: EncodedReport): void {
    const copy = this.#copies.get(report);
    this.#copies.delete(report);
    this.#unsaved.delete(report);
    if (copy !== undefined && --copy.remaining === 0) void this.#disk.remove(copy.file);
    if (this.#unsaved.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    this.#backlog.wake();
  }

  #scheduleSave(): void {
    if (this.#timer !== undefined || this.#isStopping) return;
    const [dueMs] = this.#unsaved.values();
    if (dueMs === undefined) return;
    const save = (): void => {
      this.#timer = undefined;
      this.#writing ??= this.#write();
    };
    this.#timer = this.#deps.clock.setTimeout(
      save,
      Math.max(0, Math.max(dueMs, this.#retryAtMs) - this.#nowMs()),
    );
  }

  /** Writes until nothing is due. Reports that arrive during a write share the next record. */
  async #write(): Promise<void> {
    // The other reports of the same scrape arrive before this continues.
    await Promise.resolve();
    do {
      const [dueMs = Number.POSITIVE_INFINITY] = this.#unsaved.values();
      if (this.#isStopping || dueMs <= this.#nowMs())
        for (const group of recordGroups([...this.#unsaved.keys()])) await this.#saveCopy(group);
      for (const group of recordGroups(this.#unwritten.splice(0))) await this.#append(group);
    } while (this.#unwritten.length > 0);
    this.#writing = undefined;
    this.#scheduleSave();
  }

  async #append(reports: readonly EncodedReport[]): Promise<void> {
    if (!this.#isDiskFailing() && this.#noteWrite(await this.#disk.append(reports))) this.#backlog.wake();
    else for (const report of reports) this.#sendNow(report);
    for (const { bytes } of reports) this.#writingBytes -= bytes.length;
  }

  async #saveCopy(group: readonly EncodedReport[]): Promise<void> {
    const reports = group.filter((report) => this.#unsaved.has(report));
    if (reports.length === 0 || this.#isDiskFailing()) return;
    const file = await this.#disk.saveCopy(reports);
    if (!this.#noteWrite(file)) return;
    const copy: Copy = { file, remaining: 0 };
    for (const report of reports) {
      // A report may have got its outcome during the write.
      if (!this.#unsaved.delete(report)) continue;
      this.#copies.set(report, copy);
      copy.remaining++;
    }
    if (copy.remaining === 0) await this.#disk.remove(file);
  }

  /** Records the result of a write. @returns whether it succeeded */
  #noteWrite(file: BufferFile | undefined): file is BufferFile {
    if (file === undefined) this.#retryAtMs = this.#nowMs() + retryMs;
    return file !== undefined;
  }

  #nowMs(): number {
    return monotonicNow(this.#deps.clock);
  }
}
