import { parseHostAndPort } from "@mon/base/internal";
import type { ScanDialer } from "@mon/hostmgr/hosts";
import { type AgentIdentity, type IdentityVerdict, identityOf, judgeIdentity } from "@mon/hostmgr/internal";
import { type AddressChooser, HostIoError } from "@mon/hostmgr-node";

/** Whether an agent listens at an address, and may report here. */
export interface AgentVerification {
  readonly verdict: IdentityVerdict;
  /** A readable explanation of the verdict. */
  readonly reason: string;
  /** Undefined if the service at the address is not an agent. */
  readonly identity: AgentIdentity | undefined;
}

/** Dependencies of {@link AgentVerifier}. */
export interface AgentVerifierDeps {
  readonly addresses: Pick<AddressChooser, "choose">;
  readonly dialer: Pick<ScanDialer, "identify">;
  /** Returns the id of the broker's cluster, or "" for a standalone broker. */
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
   * Resolves the name on each call, and connects only to the IP address that passed the check.
   *
   * @param address - host:port, with brackets around IPv6
   * @throws {HostIoError} if the address is not allowed, or there is no response within 2 s; or the signal's reason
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
