import type { Silence } from "@mon/alerts/internal";
import type { AlertmanagerAuthConfig } from "@mon/config";
import type { HttpClientConfig } from "@mon/config-file/internal";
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

/** Alertmanager assigns its own ids, so a forwarded silence carries mon's id as a suffix of its author: `alice (mon <id>)`. */
const forwardedAuthor = /^(.*?) ?\(mon ([0-9a-f-]{36})\)$/s;

/** The timeout is short, because a user's request with its own deadline waits for these calls. */
const timeoutMs = 3_000;

/** A client for the silences of one Alertmanager. All methods throw if it is unreachable or rejects the request. */
export class AlertmanagerSilences {
  readonly #url: string;
  readonly #auth: AlertmanagerAuthConfig | undefined;
  readonly #http: HttpClientConfig | undefined;

  constructor(url: string, auth: AlertmanagerAuthConfig | undefined, http?: HttpClientConfig) {
    this.#url = url;
    this.#auth = auth;
    this.#http = http;
  }

  /** Lists all silences, including expired ones. Those that mon forwarded are returned with mon's id. */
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

  /** Replaces all copies of a silence with one that has the new content. */
  async update(silence: Silence): Promise<void> {
    const copies = await this.#copiesOf(silence.id);
    await this.create(silence);
    await this.#expire(copies);
  }

  /**
   * Expires all copies of a silence. A cluster of Alertmanagers has one copy for each member that it was sent to.
   *
   * @returns the silence before it was expired, or undefined if there is none
   */
  async end(id: string): Promise<Silence | undefined> {
    const copies = await this.#copiesOf(id);
    await this.#expire(copies);
    return copies[0] && silenceFromApi(copies[0]);
  }

  async #copiesOf(id: string): Promise<ApiSilence[]> {
    return (await this.#list()).filter((copy) => silenceFromApi(copy).id === id);
  }

  async #expire(copies: readonly ApiSilence[]): Promise<void> {
    for (const copy of copies) {
      if (copy.status.state !== "expired")
        await this.#call("DELETE", `silence/${encodeURIComponent(copy.id)}`);
    }
  }

  async #list(): Promise<readonly ApiSilence[]> {
    return JSON.parse((await this.#call("GET", "silences")).text);
  }

  #call(
    method: "DELETE" | "GET" | "POST",
    path: string,
    body?: unknown,
  ): ReturnType<typeof callAlertmanager> {
    return callAlertmanager(this.#url, { method, path, body, auth: this.#auth, http: this.#http, timeoutMs });
  }
}

function silenceFromApi({ id, matchers, startsAt, endsAt, createdBy, comment }: ApiSilence): Silence {
  const [, author = createdBy, ownId = id] = forwardedAuthor.exec(createdBy) ?? [];
  return {
    id: ownId,
    createdBy: author,
    comment,
    matchers: matchers.map(matcherFromApi),
    startsAtMs: Date.parse(startsAt),
    endsAtMs: Date.parse(endsAt),
  };
}

export function matcherToApi({ label, type, value }: Matcher): ApiMatcher {
  return { name: label, value, isRegex: type.endsWith("~"), isEqual: type.startsWith("=") };
}

export function matcherFromApi({ name, value, isRegex, isEqual = true }: ApiMatcher): Matcher {
  const [equal, unequal] = isRegex ? (["=~", "!~"] as const) : (["=", "!="] as const);
  return { label: name, type: isEqual ? equal : unequal, value };
}
