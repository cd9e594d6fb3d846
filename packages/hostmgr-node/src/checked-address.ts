import { lookup } from "node:dns/promises";
import { assertOptionNames } from "@mon/base/internal";
import { type IpRange, parseAddress, parseRange, refusalOf } from "@mon/hostmgr/internal";
import { HostIoError } from "./errors.ts";

/** Looks up the addresses of a name. */
export type Resolver = (name: string) => Promise<readonly string[]>;

/** Uses the hosts file, then DNS. */
const systemResolver: Resolver = async (name) =>
  (await lookup(name, { all: true, verbatim: true })).map(({ address }) => address);

/** Which addresses may be connected to. */
export interface AddressPolicy {
  /**
   * The only ranges that are allowed. Loopback is allowed only if one of them contains it. Without ranges, all addresses are
   * allowed except loopback, link-local and other special ones.
   */
  readonly ranges?: readonly string[] | undefined;
  /** Default: `systemResolver`. */
  readonly resolver?: Resolver | undefined;
}

/**
 * Chooses the address to connect to, and checks that it is allowed. A name is resolved here once, and callers connect to the
 * address that was checked: a second lookup could return another one. All addresses of a name have to be allowed.
 */
export class AddressChooser {
  readonly #ranges: readonly IpRange[] | undefined;
  readonly #resolver: Resolver;

  /** @throws {RangeError} for an invalid range */
  constructor(policy: AddressPolicy = {}) {
    assertOptionNames("AddressChooser", policy, ["ranges", "resolver"]);
    const { ranges, resolver = systemResolver } = policy;
    this.#ranges = ranges?.map(parseRange);
    this.#resolver = resolver;
  }

  /**
   * Returns the reason if a host can be refused without a DNS lookup, because it is a forbidden or malformed address.
   *
   * @param host - a name, or an address with or without brackets
   * @returns undefined for an address that is allowed, and for a name, whose addresses are checked at each connection
   */
  refusalOf(host: string): string | undefined {
    const bare = withoutBrackets(host);
    if (/^(.+\.)?localhost\.?$/i.test(bare))
      return ["127.0.0.1", "::1"].every((address) => this.#refusalOf(address) !== undefined)
        ? `${bare} is loopback`
        : undefined;
    return isName(bare) ? undefined : this.#refusalOf(bare);
  }

  /**
   * @param host - a name, or an address with or without brackets
   * @returns an address
   * @throws {HostIoError} HOST_IO_REFUSED_ADDRESS, HOST_IO_NO_ADDRESS; or the signal's reason
   */
  async choose(host: string, signal: AbortSignal): Promise<string> {
    signal.throwIfAborted();
    const bare = withoutBrackets(host);
    const addresses = isName(bare) ? await this.#resolve(bare, signal) : [bare];
    for (const address of addresses) {
      const refusal = this.#refusalOf(address);
      if (refusal !== undefined) throw new HostIoError("HOST_IO_REFUSED_ADDRESS", refusal);
    }
    const [first] = addresses;
    if (first === undefined) throw new HostIoError("HOST_IO_NO_ADDRESS", `${host} has no address`);
    return first;
  }

  #refusalOf(address: string): string | undefined {
    const parsed = parseAddress(address);
    return parsed === undefined ? `${address} is not an IP address` : refusalOf(parsed, this.#ranges);
  }

  async #resolve(name: string, signal: AbortSignal): Promise<readonly string[]> {
    // A lookup cannot be cancelled: after an abort its result is ignored.
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const abort = (): void => reject(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    try {
      return await Promise.race([this.#resolver(name), aborted]);
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      throw HostIoError.from(error, "HOST_IO_NO_ADDRESS");
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }
}

function withoutBrackets(host: string): string {
  return host.startsWith("[") && host.endsWith("]") ? host.slice(1, -1) : host;
}

/** Whether a host is a DNS name. One with a colon or a numeric last part is treated as an address, and never looked up. */
function isName(host: string): boolean {
  return parseAddress(host) === undefined && !host.includes(":") && !/(^|\.)(\d+|0x[\da-f]*)\.?$/i.test(host);
}
