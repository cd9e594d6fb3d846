import type { Logger } from "@mon/runtime";

/** An action, or a refused attempt at one. */
export interface AuditEntry {
  /** `token:<id>`, `certificate:<name>`, `broker:<node>`, or `anonymous`; never a secret. */
  readonly who: string;
  /** The user that a sign-in proxy has named. */
  readonly user?: string;
  /** Undefined for a caller without credentials. */
  readonly role: string | undefined;
  /** The caller's address, without port. */
  readonly address: string;
  /** `package.Service/Method`, or `GET /path`. */
  readonly operation: string;
  /** Details of the request, if the operation alone does not identify the action. */
  readonly request?: object;
}

/** Refusals that are logged within a second; further ones are only counted. */
const refusalsPerSecondMax = 20;

/** Writes a line for each action of an admin, and for each refusal. */
export class AuditLog {
  readonly #logger: Pick<Logger, "info" | "warn">;
  readonly #monotonicNow: () => number;
  #secondStartedMs = Number.NEGATIVE_INFINITY;
  #refusals = 0;
  #unwritten = 0;

  /** @param monotonicNow - a clock in milliseconds that never goes back */
  constructor(logger: Pick<Logger, "info" | "warn">, monotonicNow: () => number) {
    this.#logger = logger;
    this.#monotonicNow = monotonicNow;
  }

  /** @param outcome - `ok`, or the code that it ended with */
  acted(entry: AuditEntry, outcome: string): void {
    this.#logger.info({ audit: "action", ...entry, outcome }, "audit: an admin has acted");
  }

  refused(entry: AuditEntry, reason: string): void {
    const nowMs = this.#monotonicNow();
    if (nowMs - this.#secondStartedMs >= 1_000) {
      this.#secondStartedMs = nowMs;
      this.#refusals = 0;
    }
    // A caller that is refused a thousand times a second must not fill the disk.
    if (++this.#refusals > refusalsPerSecondMax) {
      this.#unwritten++;
      return;
    }
    const unwritten = this.#unwritten;
    this.#unwritten = 0;
    this.#logger.warn(
      { audit: "refusal", ...entry, reason, ...(unwritten > 0 && { refusalsNotWritten: unwritten }) },
      "audit: a caller was refused",
    );
  }
}
