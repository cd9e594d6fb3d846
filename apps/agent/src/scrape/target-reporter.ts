import type { MonClient } from "@mon/client";
import type { Logger } from "pino";
import { everyInterval } from "../rounds.ts";
import type { TargetSnapshot } from "./target-manager.ts";
import { type ReportHeader, targetReport } from "./target-report.ts";

/** The dependencies of a {@link TargetReporter}. */
export interface TargetReporterDeps {
  readonly header: () => Omit<ReportHeader, "reportedAtMs">;
  readonly snapshot: () => TargetSnapshot;
  readonly log: Logger;
}

type Client = Pick<MonClient, "on" | "reportTargets">;

/** The time between two reports grows with the number of targets, which keeps their cost small beside that of the scrapes. */
const period = { msMin: 5_000, msMax: 60_000, msPerTarget: 500 } as const;
/** The same for a report after a change. */
const changeMsPerTarget = 10;
const noTargets: TargetSnapshot = { active: [], jobs: [], problems: [] };
const checkMs = 1_000;
const farewellTimeoutMs = 500;

/** Sends the state of the targets to the connected broker, periodically and soon after a change. */
export class TargetReporter {
  readonly #deps: TargetReporterDeps;
  #hasChanged = true;
  #header: Omit<ReportHeader, "reportedAtMs"> | undefined;
  #sent = { atMs: 0, targets: 0 };

  constructor(deps: TargetReporterDeps) {
    this.#deps = deps;
  }

  noteChange(): void {
    this.#hasChanged = true;
  }

  /** Reports until the signal fires, and then withdraws the targets. */
  async run(client: Client, signal: AbortSignal): Promise<void> {
    client.on("connected", () => this.noteChange());
    client.on("rejected", () => this.noteChange());
    await everyInterval(checkMs, signal, async () => {
      const { atMs, targets } = this.#sent;
      const waitMs = this.#hasChanged
        ? targets * changeMsPerTarget
        : Math.max(period.msMin, targets * period.msPerTarget);
      if (performance.now() - atMs >= Math.min(waitMs, period.msMax))
        await this.#send(client, this.#deps.snapshot(), signal);
    });
    await this.#send(client, noTargets, AbortSignal.timeout(farewellTimeoutMs));
  }

  async #send(client: Client, snapshot: TargetSnapshot, signal: AbortSignal): Promise<void> {
    const { header, log } = this.#deps;
    this.#hasChanged = false;
    this.#sent = { atMs: performance.now(), targets: snapshot.active.length };
    const [previous, current] = [this.#header, header()];
    this.#header = current;
    const reportedAtMs = BigInt(Date.now());
    try {
      if (previous !== undefined && previous.agentId !== current.agentId)
        await client.reportTargets(targetReport(noTargets, { ...previous, reportedAtMs }), { signal });
      await client.reportTargets(targetReport(snapshot, { ...current, reportedAtMs }), { signal });
    } catch (error) {
      // The next report replaces this one.
      log.debug({ reason: (error as Error).message }, "cannot report the scrape targets");
    }
  }
}
