import type { Symptoms } from "./impairments.ts";

/** The state of a broker's own resources. Reading it must not wait for I/O. */
export interface OwnResources {
  /** Undefined without an embedded store. */
  readonly disk:
    | { readonly isHung: boolean; readonly hasFailed: boolean; readonly syncMs: number }
    | undefined;
  /** Whether the certificate of the peer port has expired. */
  readonly isCertificateExpired: boolean;
}

/** Totals since the start of the process, in milliseconds. */
export interface ProcessTimes {
  readonly nowMs: number;
  /** The time in which the event loop was not waiting for events. */
  readonly busyMs: number;
  readonly stalledMs: number;
  readonly cpuMs: number;
}

const slowSyncMs = 200;
/** A process is starved between two samples if it had work for `demandMsMin`, and got less than `cpuShare` of that as CPU time. */
const starved = { demandMsMin: 150, cpuShare: 0.1 } as const;
/** It must be starved for half of this time. */
const windowMs = 20_000;
/** One pause of the process counts for at most this long. */
const periodMsMax = 2_500;

/** Derives the symptoms that a broker reports about itself. A process that is busy, but gets CPU time, has none. */
export class OwnSymptoms {
  #previous: ProcessTimes | undefined;
  readonly #starved: { readonly endMs: number; readonly lengthMs: number }[] = [];

  /** Call it on every heartbeat. Negligible symptoms are left out, so a healthy broker sends none. */
  sample(times: ProcessTimes, { disk, isCertificateExpired }: OwnResources): Symptoms {
    const levels: Symptoms = {
      disk_hung: Number(disk?.isHung ?? false),
      disk_failed: Number(disk?.hasFailed ?? false),
      disk_slow: (disk?.syncMs ?? 0) / slowSyncMs,
      certificate_expired: Number(isCertificateExpired),
      cpu_starved: this.#starvedMs(times) / (windowMs / 2),
    };
    return Object.fromEntries(Object.entries(levels).filter(([, level]) => level >= 0.1));
  }

  #starvedMs(times: ProcessTimes): number {
    const { nowMs, busyMs, stalledMs, cpuMs } = times;
    const previous = this.#previous ?? times;
    this.#previous = times;
    const demandMs = Math.max(busyMs - previous.busyMs, stalledMs - previous.stalledMs);
    if (demandMs >= starved.demandMsMin && cpuMs - previous.cpuMs < starved.cpuShare * demandMs)
      this.#starved.push({ endMs: nowMs, lengthMs: Math.min(periodMsMax, nowMs - previous.nowMs) });
    while (nowMs - (this.#starved[0]?.endMs ?? nowMs) > windowMs) this.#starved.shift();
    return this.#starved.reduce((sum, { lengthMs }) => sum + lengthMs, 0);
  }
}
