import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { makeDirectory, replaceFile } from "@mon/base/node";
import { type Logger, writeDurably } from "@mon/runtime";
import type { HostLister } from "@mon/store/internal";
import * as z from "zod";
import type { ClockCheck, KnownTime } from "./clock-check.ts";

/** Dependencies of {@link ClockWatch}. */
export interface ClockWatchDeps {
  readonly check: ClockCheck;
  /** The file for the known time; undefined for a broker without a data directory. */
  readonly file: string | undefined;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** How often the clock is checked, and how often the known time is written, in milliseconds. */
const checkEveryMs = 5_000;
const writeEveryMs = 300_000;

const knownTime = z.object({ knownMs: z.number(), doubtedMs: z.number().min(0) });

/** Logs when the clock becomes wrong or right, and keeps the known time over restarts. */
export class ClockWatch {
  readonly #deps: ClockWatchDeps;
  readonly #hasFile: boolean;
  #timer: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  #checks = 0;
  #isRenewing = false;

  constructor(deps: ClockWatchDeps) {
    this.#deps = deps;
    const known = this.#read();
    this.#hasFile = known !== undefined;
    if (known !== undefined) deps.check.begin(known);
  }

  /**
   * Starts the periodic check.
   *
   * @param store - an open store. If there is no file, its newest report provides the known time
   */
  async start(store: HostLister | undefined): Promise<void> {
    const known = this.#hasFile || store === undefined ? undefined : await newestIn(store);
    if (known !== undefined) this.#deps.check.begin(known);
    this.#check();
    this.#timer = setInterval(() => this.#check(), checkEveryMs).unref();
  }

  /** Idempotent. */
  stop(): void {
    if (this.#timer === undefined) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#write();
  }

  #check(): void {
    const { check, logger } = this.#deps;
    const { problem } = check;
    const hasChanged = (problem === undefined) !== (this.#problem === undefined);
    if (hasChanged && problem !== undefined) logger.warn(problem);
    else if (hasChanged) logger.info("the clock is right again");
    this.#problem = problem;
    if (hasChanged || this.#checks === 0) this.#write();
    else if (this.#checks % (writeEveryMs / checkEveryMs) === 0) void this.#renew();
    this.#checks++;
  }

  #read(): KnownTime | undefined {
    const { file } = this.#deps;
    if (file === undefined) return undefined;
    try {
      return knownTime.parse(JSON.parse(readFileSync(file, "utf8")));
    } catch {
      // If the file is missing or unreadable, the known time is taken from the store instead.
      return undefined;
    }
  }

  /** Writes the file in the background, so that a hung disk does not stop the broker. Never rejects. */
  async #renew(): Promise<void> {
    const { check, file, logger } = this.#deps;
    if (file === undefined || check.known === undefined || this.#isRenewing) return;
    this.#isRenewing = true;
    await replaceFile(file, `${JSON.stringify(check.known)}\n`).catch((error: unknown) =>
      logger.warn({ err: error }, "could not write the known time"),
    );
    this.#isRenewing = false;
  }

  /** Never throws, as a broker with a remote store can run without a disk. */
  #write(): void {
    const { check, file, logger } = this.#deps;
    const { known } = check;
    if (file === undefined || known === undefined) return;
    try {
      makeDirectory(dirname(file));
      writeDurably(file, `${JSON.stringify(known)}\n`);
    } catch (error) {
      logger.warn({ err: error }, "could not write the known time");
    }
  }
}

const hostsPerPage = 1_000;

/** The time of the newest report in a store; undefined when it has none. O(hosts). */
async function newestIn(store: HostLister): Promise<KnownTime | undefined> {
  let knownMs = 0;
  let after: string | undefined;
  do {
    const page = await store.hosts({ limit: hostsPerPage, ...(after !== undefined && { after }) });
    for (const { lastSeenMs } of page) knownMs = Math.max(knownMs, lastSeenMs);
    after = page.length < hostsPerPage ? undefined : page.at(-1)!.hostId;
  } while (after !== undefined);
  return knownMs === 0 ? undefined : { knownMs, doubtedMs: 0 };
}
