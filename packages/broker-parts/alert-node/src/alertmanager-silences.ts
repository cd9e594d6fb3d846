import type { Silence } from "@mon/alerts/agreed";
import type { Matcher } from "@mon/store";
import { callAlertmanager } from "./notifiers/alertmanager-api.ts";

/** A matcher in Alertmanager's API; versions before 0.22 have no `isEqual`. */
interface ApiMatcher {
  readonly name: string;
  readonly value: string;
  readonly isRegex: boolean;
  readonly isEqual?: boolean;
}

interface ApiSilence {
  readonly id: string;
  readonly status: { readonly state: "active" | "expired" | "pending" };
  readonly matchers: readonly ApiMatcher[];
  readonly startsAt: string;
  readonly endsAt: string;
  readonly createdBy: string;
  readonly comment: string;
}

/** An Alertmanager chooses ids itself, so the author of a silence that is passed on ends with the id that it has here. */
const passedOn = /^(.*?) ?\(mon ([0-9a-f-]{36})\)$/s;

/** A person waits for these calls, with a deadline of their own. */
const timeoutMs = 3_000;

/** The silences of one Alertmanager. All methods throw where it does not answer, or refuses. */
export class AlertmanagerSilences {
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  /** Also those that have ended. One that was passed on has its id of here. */
  async list(): Promise<Silence[]> {
    return (await this.#list()).map(silenceFromApi);
  }

  async create({ id, matchers, startsAtMs, endsAtMs, createdBy, comment }: Silence): Promise<void> {
    await this.#call("POST", "silences", {
      matchers: matchers.map(matcherToApi),
      startsAt: new Date(startsAtMs).toISOString(),
      endsAt: new Date(endsAtMs).toISOString(),
      createdBy: `${createdBy} (mon ${id})`.trimStart(),
      comment,
    });
  }

  /**
   * Ends all copies of a silence: Alertmanagers that are a cluster have one from each member.
   *
   * @returns it as it was; undefined where there is none
   */
  async end(id: string): Promise<Silence | undefined> {
    const copies = (await this.#list()).filter((copy) => silenceFromApi(copy).id === id);
    for (const copy of copies) {
      if (copy.status.state !== "expired")
        await this.#call("DELETE", `silence/${encodeURIComponent(copy.id)}`);
    }
    return copies[0] && silenceFromApi(copies[0]);
  }

  async #list(): Promise<readonly ApiSilence[]> {
    return JSON.parse((await this.#call("GET", "silences")).text);
  }

  #call(
    method: "DELETE" | "GET" | "POST",
    path: string,
    body?: unknown,
  ): ReturnType<typeof callAlertmanager> {
    return callAlertmanager(this.#url, { method, path, body, signal: AbortSignal.timeout(timeoutMs) });
  }
}

function silenceFromApi({ id, matchers, startsAt, endsAt, createdBy, comment }: ApiSilence): Silence {
  const [, author = createdBy, ownId = id] = passedOn.exec(createdBy) ?? [];
  return {
    id: ownId,
    createdBy: author,
    comment,
    matchers: matchers.map(matcherFromApi),
    startsAtMs: Date.parse(startsAt),
    endsAtMs: Date.parse(endsAt),
  };
}

function matcherToApi({ label, type, value }: Matcher): ApiMatcher {
  return { name: label, value, isRegex: type.endsWith("~"), isEqual: type.startsWith("=") };
}

function matcherFromApi({ name, value, isRegex, isEqual = true }: ApiMatcher): Matcher {
  const [equal, unequal] = isRegex ? (["=~", "!~"] as const) : (["=", "!="] as const);
  return { label: name, type: isEqual ? equal : unequal, value };
}
