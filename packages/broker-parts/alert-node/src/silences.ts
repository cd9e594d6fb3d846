import { Code, ConnectError } from "@connectrpc/connect";
import { type AlertsChange, encodeAlertsCommand, type Silence } from "@mon/alerts/agreed";
import { compileMatchers } from "@mon/store";
import type { AlertAgreement } from "./agreement.ts";
import { AlertmanagerSilences } from "./alertmanager-silences.ts";
import { reasonOf } from "./notifiers/receiver.ts";
import { refusing } from "./refusing.ts";

/** Where silences are kept. */
export interface SilencesDeps {
  readonly agreement: AlertAgreement;
  /** The URLs that are configured now. */
  readonly alertmanagers: () => readonly string[];
  readonly now: () => number;
}

/** What a call gave, and who did not take part in it, for people. */
export interface Answered<Value> {
  readonly value: Value;
  readonly problems: string[];
}

/** How long an Alertmanager's silence is listed after its end: as long as the brokers keep theirs. */
const endedListedMs = 86_400_000;

/**
 * The silences of the brokers, for their own receivers and their status, and those of the Alertmanagers, as one list. A change goes to all
 * of them. Methods throw `ConnectError`.
 */
export class Silences {
  readonly #deps: SilencesDeps;

  constructor(deps: SilencesDeps) {
    this.#deps = deps;
  }

  /** The one that ends last is first. Of copies that differ, that one counts: it still holds notifications back. */
  async list(): Promise<Answered<Silence[]>> {
    const { agreement, now } = this.#deps;
    const { value: lists, problems } = await this.#ask("did not list its silences", (one) => one.list());
    const theirs = lists.flat().filter(({ endsAtMs }) => endsAtMs > now() - endedListedMs);
    const all = [...agreement.machine.silences, ...theirs].sort((a, b) => b.endsAtMs - a.endsAtMs);
    return { value: [...Map.groupBy(all, ({ id }) => id).values()].map(([last]) => last!), problems };
  }

  /** Fails, and has changed nothing here, when there are Alertmanagers and none takes it. */
  async create(silence: Silence): Promise<Answered<Silence>> {
    const change = { type: "putSilence", silence } as const;
    await refusing(Code.InvalidArgument, async () => {
      compileMatchers(silence.matchers);
      encodeAlertsCommand({ atMs: this.#deps.now(), change });
    });
    const { value: taken, problems } = await this.#ask("did not take the silence", (one) =>
      one.create(silence),
    );
    if (taken.length === 0 && problems.length > 0)
      throw new ConnectError(problems.join("; "), Code.FailedPrecondition);
    const own = await this.#propose(change, Code.InvalidArgument, taken.length > 0);
    return { value: silence, problems: [...problems, ...own] };
  }

  /** Ends a silence wherever that is possible. It may be called again for those that did not answer. */
  async end(id: string): Promise<Answered<Silence | undefined>> {
    const { agreement, now } = this.#deps;
    const own = (): Silence | undefined => agreement.machine.silences.find((each) => each.id === id);
    const { value: ended, problems } = await this.#ask("did not end the silence", (one) => one.end(id));
    const theirs = ended.find((silence) => silence !== undefined);
    if (theirs === undefined && own() === undefined && problems.length > 0)
      throw new ConnectError(problems.join("; "), Code.FailedPrecondition);
    problems.push(...(await this.#propose({ type: "endSilence", id }, Code.NotFound, theirs !== undefined)));
    return {
      value: own() ?? (theirs && { ...theirs, endsAtMs: Math.min(theirs.endsAtMs, now()) }),
      problems,
    };
  }

  /** @param isMadeElsewhere - whether an Alertmanager has made the change: then a failure here is only a problem */
  async #propose(change: AlertsChange, code: Code, isMadeElsewhere: boolean): Promise<string[]> {
    try {
      await refusing(code, () => this.#deps.agreement.propose(change));
      return [];
    } catch (error) {
      if (!isMadeElsewhere) throw error;
      const { code: failure, rawMessage } = ConnectError.from(error);
      // The brokers never had a silence that was made at an Alertmanager.
      return failure === Code.NotFound ? [] : [`only Alertmanager has the change: ${rawMessage}`];
    }
  }

  /** Calls all Alertmanagers at once. @param failure - what is said of one that fails */
  async #ask<Value>(
    failure: string,
    call: (alertmanager: AlertmanagerSilences) => Promise<Value>,
  ): Promise<Answered<Value[]>> {
    const urls = [...new Set(this.#deps.alertmanagers())];
    const results = await Promise.allSettled(urls.map((url) => call(new AlertmanagerSilences(url))));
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
