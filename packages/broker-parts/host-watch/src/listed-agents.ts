import type { ListedHost } from "@mon/hostmgr/hosts";
import type { AgentIdentity } from "@mon/hostmgr/internal";
import type { Logger } from "@mon/runtime";
import type { AgentVerifier } from "./agent-verifier.ts";

/** Dependencies of {@link ListedAgents}. */
export interface ListedAgentsDeps {
  readonly agents: Pick<AgentVerifier, "verify">;
  readonly logger: Logger;
  /** Called for each agent whose identity is known now, and that may report here. */
  readonly identified: (listed: ListedHost, identity: AgentIdentity) => void;
}

/** How long until an agent that did not answer, or was rejected, is asked again. */
const retryMs = 60_000;
/** Maximum number of agents that are queried concurrently. */
const concurrency = 16;

/**
 * Finds out the host ids of agents that a list names only by address: asks each agent once a minute until it answers. A failure
 * is logged when its reason changes.
 */
export class ListedAgents {
  readonly #deps: ListedAgentsDeps;
  readonly #stopped = new AbortController();
  /** Agents without a known id, by address, with the reason that was logged last. */
  readonly #unknown = new Map<string, { readonly listed: ListedHost; reason: string }>();
  #timer: NodeJS.Timeout | undefined;
  #asking: Promise<void> | undefined;

  constructor(deps: ListedAgentsDeps) {
    this.#deps = deps;
  }

  /** Replaces the list. */
  replace(hosts: readonly ListedHost[]): void {
    const named = new Set(hosts.map(({ address }) => address));
    for (const address of this.#unknown.keys()) if (!named.has(address)) this.#unknown.delete(address);
    for (const listed of hosts) {
      const { address, hostId } = listed;
      if (address === undefined || hostId !== undefined) continue;
      this.#unknown.set(address, { listed, reason: this.#unknown.get(address)?.reason ?? "" });
    }
    this.#ask();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    await this.#asking;
  }

  #ask(): void {
    clearTimeout(this.#timer);
    if (this.#stopped.signal.aborted || this.#asking !== undefined) return;
    this.#asking = this.#askAll().then(() => {
      this.#asking = undefined;
      if (this.#stopped.signal.aborted || this.#unknown.size === 0) return;
      this.#timer = setTimeout(() => this.#ask(), retryMs);
      this.#timer.unref();
    });
  }

  async #askAll(): Promise<void> {
    // All workers share this live iterator, so entries that are added meanwhile are asked, too.
    const addresses = this.#unknown.keys();
    const worker = async (): Promise<void> => {
      for (const address of addresses) {
        await this.#askOne(address);
        if (this.#stopped.signal.aborted) return;
      }
    };
    await Promise.all(Array.from({ length: concurrency }, worker));
  }

  async #askOne(address: string): Promise<void> {
    const { agents, identified, logger } = this.#deps;
    const { signal } = this.#stopped;
    let reason: string;
    try {
      const answer = await agents.verify(address, signal);
      const entry = this.#unknown.get(address);
      // The list was replaced in the meantime, and no longer has this address.
      if (entry === undefined) return;
      if (answer.verdict === "accepted" && answer.identity !== undefined) {
        this.#unknown.delete(address);
        identified(entry.listed, answer.identity);
        return;
      }
      reason = `${answer.verdict}: ${answer.reason}`;
    } catch (error) {
      if (signal.aborted) return;
      reason = error instanceof Error ? error.message : String(error);
    }
    const entry = this.#unknown.get(address);
    if (entry === undefined || entry.reason === reason) return;
    entry.reason = reason;
    logger.warn({ address, reason }, "could not identify a listed agent");
  }
}
