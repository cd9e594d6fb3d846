/** Asks other brokers about a host. */
export interface Confirmer {
  /** Asks other brokers to check a host now. If none can, it rejects or resolves to `unknown`. */
  confirm(hostKey: string, signal: AbortSignal): Promise<"down" | "up" | "unknown">;
}

export interface SecondOpinionOptions {
  /** The maximum number of concurrent requests. Default 32. */
  readonly concurrency: number;
  /**
   * The limit on hosts with an opinion or a pending request. Default 20,000. Beyond it, no request is sent until others expire.
   */
  readonly hostsMax: number;
  /** How long an opinion is valid. Default 60,000 ms. */
  readonly validMs: number;
}

export const defaultSecondOpinionOptions: SecondOpinionOptions = Object.freeze({
  concurrency: 32,
  hostsMax: 20_000,
  validMs: 60_000,
});

type Opinion =
  | { readonly is: "waiting" | "asked" }
  | { readonly is: "down" | "up" | "unknown"; readonly atMs: number };

/**
 * Opinions of other brokers about hosts that do not respond to this broker's checks. There is one request for a host
 * at a time, and none while its opinion is valid. An expired opinion is renewed only when it is needed again.
 */
export class SecondOpinions {
  readonly #confirmer: Confirmer;
  readonly #now: () => number;
  readonly #options: SecondOpinionOptions;
  readonly #opinions = new Map<string, Opinion>();
  #queue: string[] = [];
  readonly #asked = new Set<Promise<void>>();
  readonly #abort = new AbortController();

  constructor(confirmer: Confirmer, now: () => number, options: Partial<SecondOpinionOptions> = {}) {
    this.#confirmer = confirmer;
    this.#now = now;
    this.#options = { ...defaultSecondOpinionOptions, ...options };
  }

  /** Whether another broker found a host down lately. Sends a request if needed, and returns false until the answer arrives. */
  confirms(hostKey: string): boolean {
    return this.opinionOf(hostKey) === "down";
  }

  /** What other brokers found lately. Sends a request if needed, and returns undefined until the response arrives. */
  opinionOf(hostKey: string): "down" | "up" | "unknown" | undefined {
    const known = this.#opinions.get(hostKey);
    if (known !== undefined && "atMs" in known && this.#now() - known.atMs < this.#options.validMs)
      return known.is;
    if (known === undefined || "atMs" in known) this.#ask(hostKey);
    return undefined;
  }

  /** Cancels all requests. Idempotent. */
  async stop(): Promise<void> {
    this.#abort.abort(new Error("the monitor was stopped"));
    this.#queue = [];
    await Promise.all(this.#asked);
  }

  #ask(hostKey: string): void {
    if (this.#abort.signal.aborted) return;
    if (this.#opinions.size >= this.#options.hostsMax) this.#forgetOld();
    if (this.#opinions.size >= this.#options.hostsMax && !this.#opinions.has(hostKey)) return;
    this.#opinions.set(hostKey, { is: "waiting" });
    this.#queue.push(hostKey);
    this.#begin();
  }

  #begin(): void {
    const room = Math.max(0, this.#options.concurrency - this.#asked.size);
    for (const hostKey of this.#queue.splice(0, room)) {
      this.#opinions.set(hostKey, { is: "asked" });
      const asked = this.#confirm(hostKey).finally(() => {
        this.#asked.delete(asked);
        this.#begin();
      });
      this.#asked.add(asked);
    }
  }

  async #confirm(hostKey: string): Promise<void> {
    let is: "down" | "up" | "unknown";
    try {
      is = await this.#confirmer.confirm(hostKey, this.#abort.signal);
    } catch {
      // A later call asks again.
      is = "unknown";
    }
    this.#opinions.set(hostKey, { is, atMs: this.#now() });
  }

  #forgetOld(): void {
    const now = this.#now();
    for (const [hostKey, opinion] of this.#opinions)
      if ("atMs" in opinion && now - opinion.atMs >= this.#options.validMs) this.#opinions.delete(hostKey);
  }
}
