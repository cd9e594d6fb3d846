import { isDeepStrictEqual } from "node:util";
import type { Probes } from "@mon/hostmgr/hosts";
import { AddressChooser, createNodeProbes } from "@mon/hostmgr-node";

/** The addresses that a broker may connect to, by `hosts.ranges`, and probes that keep to them. The ranges may change. */
export class AllowedAddresses {
  readonly probes: Probes;
  #allowed: Allowed;

  /** @throws {RangeError} for an invalid range */
  constructor(ranges: readonly string[], scriptFolders: readonly string[]) {
    this.#allowed = allowedBy(ranges);
    this.probes = {
      // The limit of running scripts outlives a change of the ranges.
      ...createNodeProbes({ scriptFolders }),
      connect: (target, options) => this.#allowed.probes.connect(target, options),
      get: (url, options) => this.#allowed.probes.get(url, options),
      grpcHealth: (target, options) => this.#allowed.probes.grpcHealth(target, options),
    };
  }

  /** Applies to connections from now on. @returns whether the ranges differ from those before */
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
