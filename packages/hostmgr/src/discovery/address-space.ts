import { InvalidInputError } from "@mon/base/internal";
import { formatAddress, type IpAddress } from "./ip-address.ts";
import { type IpRange, isInRange, parseRange, refusalOf } from "./ip-range.ts";
import { createPermutation } from "./permutation.ts";

/** The addresses of a scan. */
export interface AddressSpaceOptions {
  /** Ranges such as `10.0.0.0/24`, or single addresses. */
  readonly ranges: readonly string[];
  /** Ranges to leave out. */
  readonly excludes?: readonly string[];
  /** Allows more than `addressesMax` addresses. Default false. */
  readonly allowLarge?: boolean;
  /** The seed of the order. */
  readonly seed: number;
}

/** The limit of addresses unless {@link AddressSpaceOptions.allowLarge} is set. */
const addressesMax = 65_536;
/** The limit of addresses even with `allowLarge`. */
const addressesLimit = 2 ** 24;

/**
 * The addresses of a scan in a pseudo-random order, so that no network gets all probes at once. The order is computed, and takes
 * no memory.
 */
export class AddressSpace {
  /** The number of addresses, including excluded ones. */
  readonly size: number;
  readonly #parts: readonly { readonly range: IpRange; readonly from: number }[];
  readonly #named: readonly IpRange[];
  readonly #excludes: readonly IpRange[];
  readonly #order: (index: number) => number;

  /** @throws {RangeError} for an invalid range, no range, or too many addresses */
  constructor({ ranges, excludes = [], allowLarge = false, seed }: AddressSpaceOptions) {
    this.#named = merged(ranges.map(parseRange));
    this.#excludes = excludes.map(parseRange);
    let size = 0n;
    this.#parts = this.#named.map((named) => {
      const range = withoutEnds(named);
      const from = Number(size);
      size += range.last - range.first + 1n;
      return { range, from };
    });
    if (size === 0n) throw new InvalidInputError("no ranges to scan");
    const limit = allowLarge ? addressesLimit : addressesMax;
    if (size > BigInt(limit)) {
      const way = allowLarge ? "split the ranges" : "allow large scans if this is intended";
      throw new InvalidInputError(`expected at most ${limit} addresses, got ${size}: ${way}`);
    }
    this.size = Number(size);
    this.#order = createPermutation(this.size, seed);
  }

  /** The address at a position of the order; undefined for an excluded one. @param index - 0 to size − 1 */
  at(index: number): string | undefined {
    const place = this.#order(index);
    const part = this.#parts.findLast(({ from }) => from <= place)!;
    const address: IpAddress = {
      family: part.range.family,
      value: part.range.first + BigInt(place - part.from),
    };
    if (this.#excludes.some((range) => isInRange(address, range))) return undefined;
    return refusalOf(address, this.#named) === undefined ? formatAddress(address) : undefined;
  }
}

/** Removes the network and broadcast addresses from an IPv4 range, except from a /31 or /32, where hosts use them. */
function withoutEnds({ family, first, last }: IpRange): IpRange {
  const isNetwork = family === 4 && last - first >= 3n;
  return isNetwork ? { family, first: first + 1n, last: last - 1n } : { family, first, last };
}

/** Removes ranges that are contained in others, so that no address is scanned twice. */
function merged(ranges: readonly IpRange[]): IpRange[] {
  const sorted = ranges.toSorted(
    (a, b) => a.family - b.family || compare(a.first, b.first) || compare(b.last, a.last),
  );
  const kept: IpRange[] = [];
  for (const range of sorted) {
    const last = kept.at(-1);
    // CIDR ranges are either nested or disjoint, so they never overlap partly.
    if (last?.family === range.family && range.last <= last.last) continue;
    kept.push(range);
  }
  return kept;
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
