import { parseHostAndPort } from "@mon/base/address";
import {
  type AgentIdentity,
  type IdentityVerdict,
  identityOf,
  judgeIdentity,
  type ScanDialer,
} from "@mon/hostmgr/hosts";
import { type AddressChooser, HostIoError } from "@mon/hostmgr-node";

/** Whether an agent listens at an address, and may report here. */
export interface AgentVerification {
  readonly verdict: IdentityVerdict;
  /** For people. */
  readonly reason: string;
  /** Undefined for what is not an agent. */
  readonly identity: AgentIdentity | undefined;
}

/** What a verifier works with. */
export interface AgentVerifierDeps {
  readonly addresses: Pick<AddressChooser, "choose">;
  readonly dialer: Pick<ScanDialer, "identify">;
  /** Of the broker's cluster; empty for a standalone broker. */
  readonly clusterId: () => string;
}

const timeoutMs = 2_000;

/** Connects to an address, reads the identity of the agent there, and judges whether it may report here. */
export class AgentVerifier {
  readonly #deps: AgentVerifierDeps;

  constructor(deps: AgentVerifierDeps) {
    this.#deps = deps;
  }

  /**
   * Resolves the name each time, and connects only to the address that was checked.
   *
   * @param address - host:port, with brackets around IPv6
   * @throws {HostIoError} for an address that may not be connected to, or no answer within 2 s; or the signal's reason
   */
  async verify(address: string, signal: AbortSignal): Promise<AgentVerification> {
    const { addresses, dialer, clusterId } = this.#deps;
    const parsed = parseHostAndPort(address);
    if (parsed === undefined)
      throw new HostIoError("HOST_IO_REFUSED_ADDRESS", `expected host:port, got ${address}`);
    const timeout = AbortSignal.timeout(timeoutMs);
    try {
      const chosen = await addresses.choose(parsed.host, AbortSignal.any([signal, timeout]));
      const identity = identityOf(await dialer.identify(chosen, parsed.port, { timeoutMs, signal }));
      if (identity === undefined)
        return { verdict: "not an agent", reason: "its answer is not an agent's", identity };
      return { ...judgeIdentity(identity, { clusterId: clusterId() }), identity };
    } catch (error) {
      if (error instanceof HostIoError && error.code === "HOST_IO_BAD_ANSWER")
        return { verdict: "not an agent", reason: error.message, identity: undefined };
      if (timeout.aborted && !signal.aborted)
        throw new HostIoError("HOST_IO_NO_ANSWER", `no answer in ${timeoutMs} ms`, { cause: error });
      throw error;
    }
  }
}
