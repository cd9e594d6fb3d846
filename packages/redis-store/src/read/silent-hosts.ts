import { blockMs, blockStart } from "@mon/store";
import type { KeySpace } from "../keys/key-space.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, integerOf } from "./ask.ts";

export interface SilentHostsDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly now: () => number;
  /** Whether every running writer registers a host when it skips a block, or moves on to one that has closed. */
  readonly areResumptionsRegistered: () => Promise<boolean>;
}

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 512;
/** Writers continue without a registration only in the next block, while it is open. The rest allows for differences between clocks. */
const settledMs = blockMs + 300_000;

/**
 * Finds out which hosts have no samples from some time on. It asks Redis about a host until the block after its last one has closed. Any
 * later block then changes the host's number in the registry, which each query reads anyway (R20).
 */
export class SilentHosts {
  readonly #deps: SilentHostsDeps;
  /** The end of each host's last block, which is infinite while a later one could appear without a registration. */
  readonly #ends = new Map<string, { endMs: number }>();

  constructor(deps: SilentHostsDeps) {
    this.#deps = deps;
  }

  /** Call it when the registry shows a change of a host. */
  forget(hostId: string): void {
    this.#ends.delete(hostId);
  }

  /** Whether a host is known to have no samples from `startMs` on, as of the last read of the registry. */
  hasEnded(hostId: string, startMs: number): boolean {
    return (this.#ends.get(hostId)?.endMs ?? Number.POSITIVE_INFINITY) <= startMs;
  }

  /** Returns the hosts that have a block that ends after `startMs`. @throws {StoreError} STORE_UNAVAILABLE */
  async reaching(hostIds: readonly string[], startMs: number): Promise<string[]> {
    const found: string[] = [];
    const unknown: string[] = [];
    for (const hostId of hostIds) {
      const endMs = this.#ends.get(hostId)?.endMs ?? Number.POSITIVE_INFINITY;
      if (endMs === Number.POSITIVE_INFINITY) unknown.push(hostId);
      else if (endMs > startMs) found.push(hostId);
    }
    for (let begin = 0; begin < unknown.length; begin += hostsPerPage) {
      const page = unknown.slice(begin, begin + hostsPerPage);
      const endsMs = await this.#read(page);
      found.push(...page.filter((_, i) => endsMs[i]! > startMs));
    }
    return found;
  }

  /** Returns the end of the last block of each host, and remembers those that are settled. */
  async #read(hostIds: readonly string[]): Promise<number[]> {
    const { servers, keys, now, areResumptionsRegistered } = this.#deps;
    const settledBeforeMs = now() - settledMs;
    // A change of a host during the read removes its entry, so an outdated result is not kept.
    const entries = hostIds.map((hostId) => {
      const entry = this.#ends.get(hostId) ?? { endMs: Number.POSITIVE_INFINITY };
      this.#ends.set(hostId, entry);
      return entry;
    });
    const replies = await ask(
      servers,
      hostIds.map((hostId) => ({
        slot: slotOf(hostId),
        encode: (commands) =>
          commands.begin(4).text("ZREVRANGE").text(keys.index(hostId)).text("0").text("0"),
      })),
    );
    const endsMs = replies.map(([reply], i) => {
      const [last] = bytesOf(reply);
      return last === undefined
        ? Number.NEGATIVE_INFINITY
        : blockStart(hostIds[i]!, integerOf(last)) + blockMs;
    });
    // An older writer that starts later is harmless, because every release registers a host at its first write.
    if (
      endsMs.some((endMs) => endMs <= settledBeforeMs) &&
      (await areResumptionsRegistered().catch(() => false))
    )
      for (const [i, endMs] of endsMs.entries()) if (endMs <= settledBeforeMs) entries[i]!.endMs = endMs;
    return endsMs;
  }
}
