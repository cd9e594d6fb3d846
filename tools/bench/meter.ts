import process from "node:process";
import { cpuSeconds } from "./cpu-time.ts";
import type { LoadJob, LoadResult } from "./job.ts";

interface Reading {
  readonly atUs: number;
  readonly reports: number;
  readonly reportsFailed: number;
  readonly serverCpuSeconds: number;
  readonly clientCpuSeconds: number;
}

/** Counts acknowledged reports, and measures the wall-clock and CPU time over the same period. */
export class Meter {
  readonly #serverPid: number;
  #reports = 0;
  #reportsFailed = 0;
  #before: Reading;

  constructor({ serverPid }: LoadJob) {
    this.#serverPid = serverPid;
    this.#before = this.#read();
  }

  /** All correctly acknowledged reports, including those outside the measured period. */
  get reports(): number {
    return this.#reports;
  }

  count(reports: number, isTaken: boolean): void {
    if (isTaken) this.#reports += reports;
    else this.#reportsFailed += reports;
  }

  /** Starts the measured period. Earlier counts are excluded from the result. */
  begin(): void {
    this.#before = this.#read();
  }

  /** Returns the result since {@link begin}. */
  end(): LoadResult {
    const before = this.#before;
    const after = this.#read();
    return {
      reports: after.reports - before.reports,
      reportsFailed: after.reportsFailed - before.reportsFailed,
      seconds: (after.atUs - before.atUs) / 1e6,
      serverCpuSeconds: after.serverCpuSeconds - before.serverCpuSeconds,
      clientCpuSeconds: after.clientCpuSeconds - before.clientCpuSeconds,
      startUs: before.atUs,
      endUs: after.atUs,
    };
  }

  #read(): Reading {
    const client = process.cpuUsage();
    return {
      atUs: Number(process.hrtime.bigint() / 1_000n),
      reports: this.#reports,
      reportsFailed: this.#reportsFailed,
      serverCpuSeconds: cpuSeconds(this.#serverPid),
      clientCpuSeconds: (client.user + client.system) / 1e6,
    };
  }
}
