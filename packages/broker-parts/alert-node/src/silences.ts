import { Code, ConnectError } from "@connectrpc/connect";
import { type AlertsChange, encodeAlertsCommand, type Silence } from "@mon/alerts/internal";
import { InvalidInputError } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import { compileShortMatchers } from "@mon/store/internal";
import type { AlertAgreement } from "./agreement.ts";
import { AlertmanagerSilences } from "./alertmanager-silences.ts";
import { reasonOf } from "./notifiers/receiver.ts";
import type { AlertSettings } from "./prometheus-settings.ts";
import { refusing } from "./refusing.ts";

/** Where silences are kept. */
export interface SilencesDeps {
  readonly agreement: AlertAgreement;
  /** Returns the current settings. */
  readonly config: () => Pick<AlertSettings, "alertmanagerAuth" | "alertmanagers" | "prometheus">;
  readonly now: () => number;
}

/** The result of a call, with a human-readable problem for each party that failed to take part. */
export interface Answered<Value> {
  readonly value: Value;
  readonly problems: string[];
}

/** How long an Alertmanager's silence is listed after it ends. It matches how long brokers keep their own. */
const endedListedMs = 86_400_000;

/**
 * Presents the brokers' silences and those of the Alertmanagers as one list, and applies each change to all of them. The
 * brokers' silences affect their own receivers and their status. Methods throw `ConnectError`.
 */
export class Silences {
  readonly #deps: SilencesDeps;

  constructor(deps: SilencesDeps) {
    this.#deps = deps;
  }

  /**
   * Lists silences, latest end first. If copies of a silence differ, the one that ends last wins, since it still mutes
   * alerts.
   */
  async list(): Promise<Answered<Silence[]>> {
    const { agreement, now } = this.#deps;
    const { value: lists, problems } = await this.#ask("did not list its silences", (one) => one.list());
    const theirs = lists.flat().filter(({ endsAtMs }) => endsAtMs > now() - endedListedMs);
    const all = [...agreement.machine.silences, ...theirs].sort((a, b) => b.endsAtMs - a.endsAtMs);
    return { value: [...Map.groupBy(all, ({ id }) => id).values()].map(([last]) => last!), problems };
  }

  /** Creates a silence everywhere. If Alertmanagers are configured and none accepts it, the call fails without any change. */
  create(silence: Silence, changedBy?: string): Promise<Answered<Silence>> {
    return this.#put("create", silence, changedBy);
  }

  /** Like {@link create}, but it replaces the silence with the same id. */
  update(silence: Silence, changedBy?: string): Promise<Answered<Silence>> {
    return this.#put("update", silence, changedBy);
  }

  /** Ends a silence wherever possible. It can be called again for Alertmanagers that did not respond. */
  async end(id: string, changedBy?: string): Promise<Answered<Silence | undefined>> {
    const { agreement, now } = this.#deps;
    const own = (): Silence | undefined => agreement.machine.silences.find((each) => each.id === id);
    const { value: ended, problems } = await this.#ask("did not end the silence", (one) => one.end(id));
    const theirs = ended.find((silence) => silence !== undefined);
    if (theirs === undefined && own() === undefined && problems.length > 0)
      throw new ConnectError(problems.join("; "), Code.FailedPrecondition);
    problems.push(
      ...(await this.#propose({ type: "endSilence", id, changedBy }, Code.NotFound, theirs !== undefined)),
    );
    return {
      value: own() ?? (theirs && { ...theirs, endsAtMs: Math.min(theirs.endsAtMs, now()) }),
      problems,
    };
  }

  async #put(
    method: "create" | "update",
    silence: Silence,
    changedBy: string | undefined,
  ): Promise<Answered<Silence>> {
    const change = { type: "putSilence", silence, changedBy } as const;
    try {
      compileShortMatchers(silence.matchers);
      encodeAlertsCommand({ atMs: this.#deps.now(), change });
    } catch (error) {
      const isInvalid = error instanceof InvalidInputError || error instanceof StoreError;
      throw isInvalid ? new ConnectError(error.message, Code.InvalidArgument) : error;
    }
    const { value: taken, problems } = await this.#ask("did not accept the silence", (one) =>
      one[method](silence),
    );
    if (taken.length === 0 && problems.length > 0)
      throw new ConnectError(problems.join("; "), Code.FailedPrecondition);
    const own = await this.#propose(change, Code.InvalidArgument, taken.length > 0);
    const stored = this.#deps.agreement.machine.silences.find(({ id }) => id === silence.id);
    return { value: (own.length === 0 && stored) || silence, problems: [...problems, ...own] };
  }

  /** Commits a change among the brokers. If an Alertmanager already made it, a failure is returned as a problem, not thrown. */
  async #propose(change: AlertsChange, code: Code, isMadeElsewhere: boolean): Promise<string[]> {
    try {
      await refusing(code, () => this.#deps.agreement.propose(change));
      return [];
    } catch (error) {
      if (!isMadeElsewhere) throw error;
      const { code: failure, rawMessage } = ConnectError.from(error);
      // NOT_FOUND is expected for a silence that was created directly in an Alertmanager.
      return failure === Code.NotFound ? [] : [`only Alertmanager has the change: ${rawMessage}`];
    }
  }

  /** Calls all Alertmanagers concurrently. `failure` is the phrase that describes one that fails. */
  async #ask<Value>(
    failure: string,
    call: (alertmanager: AlertmanagerSilences) => Promise<Value>,
  ): Promise<Answered<Value[]>> {
    const { alertmanagers, alertmanagerAuth, prometheus } = this.#deps.config();
    const urls = [...new Set(alertmanagers)];
    const results = await Promise.allSettled(
      urls.map((url) =>
        call(new AlertmanagerSilences(url, alertmanagerAuth, prometheus?.alertmanagers.get(url)?.http)),
      ),
    );
    return {
      value: results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : [])),
      problems: results.flatMap((result, i) =>
        result.status === "rejected"
          ? [`Alertmanager ${urls[i]} ${failure}: ${reasonOf(result.reason)}`]
          : [],
      ),
    };
  }
}
