import { isDeepStrictEqual } from "node:util";
import type { Probes } from "@mon/hostmgr/hosts";
import { AddressChooser, createNodeProbes } from "@mon/hostmgr-node";

/** Restricts the broker's outgoing connections and probes to `hosts.ranges`. The ranges can change at runtime. */
export class AllowedAddresses {
  readonly probes: Probes;
  #allowed: Allowed;

  /** @throws {RangeError} for an invalid range */
  constructor(ranges: readonly string[], scriptFolders: readonly string[]) {
    this.#allowed = allowedBy(ranges);
    this.probes = {
      // The script probe is created only once, so that its concurrency limit survives a change of the ranges.
      ...createNodeProbes({ scriptFolders }),
      connect: (target, options) => this.#allowed.probes.connect(target, options),
      get: (url, options) => this.#allowed.probes.get(url, options),
      grpcHealth: (target, options) => this.#allowed.probes.grpcHealth(target, options),
    };
  }

  /**
   * Sets the ranges for new connections.
   *
   * @returns whether the ranges changed
   */
  configure(ranges: readonly string[]): boolean {
    if (isDeepStrictEqual(ranges, this.#allowed.ranges)) return false;
    this.#allowed = allowedBy(ranges);
    return true;
  }

  /** See {@link AddressChooser.refusalOf}. */
  refusalOf(host: string): string | undefined {
    return this.#allowed.chooser.refusalOf(host);
  }

  /** See {@link AddressChooser.choose}. */
  choose(host: string, signal: AbortSignal): Promise<string> {
    return this.#allowed.chooser.choose(host, signal);
  }
}

interface Allowed {
  readonly ranges: readonly string[];
  readonly chooser: AddressChooser;
  readonly probes: Probes;
}

function allowedBy(ranges: readonly string[]): Allowed {
  const policy = { ranges: ranges.length === 0 ? undefined : ranges };
  return { ranges, chooser: new AddressChooser(policy), probes: createNodeProbes(policy) };
}
