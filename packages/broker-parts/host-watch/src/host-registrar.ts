import { Code, ConnectError } from "@connectrpc/connect";
import type { Clock } from "@mon/base/internal";
import { parseHostAndPort } from "@mon/base/internal";
import type { HostSighting } from "@mon/hostmgr/hosts";
import type { HostSource, Maintenance } from "@mon/hostmgr/internal";
import { type AddressChooser, HostIoError } from "@mon/hostmgr-node";
import type { Caller } from "@mon/rpc";
import type { AgentVerifier } from "./agent-verifier.ts";
import { checked, hostChangeSchema, registrationSchema } from "./host-request.ts";
import { HostRequestError } from "./host-request-error.ts";

/** Dependencies of {@link HostRegistrar}. */
export interface HostRegistrarDeps {
  readonly hosts: {
    see(sighting: HostSighting): Promise<string | undefined>;
    unsee(key: string, source: HostSource): Promise<boolean>;
    maintain(key: string, maintenance: Maintenance | undefined): Promise<boolean>;
    relabel(key: string, labels: ReadonlyMap<string, string>): Promise<boolean>;
  };
  /** Knows which addresses may be connected to. */
  readonly addresses: Pick<AddressChooser, "choose">;
  readonly agents: Pick<AgentVerifier, "verify">;
  readonly clock: Clock;
}

/** The caller that registers hosts. */
export type Registrant = Pick<Caller, "name" | "mayReportFor" | "assertHost"> &
  Partial<Pick<Caller, "displayName" | "roleName">>;

/** A registered host. */
export interface Registration {
  /** The name by which the brokers know it. */
  readonly key: string;
  /** Undefined when it stays until it is unregistered. */
  readonly expiresAtMs: number | undefined;
}

/** How long a name lookup may take. */
const lookupMs = 2_000;

/**
 * Registers, changes and unregisters hosts, for the gRPC service and the HTTP API alike. It is the one place that validates what
 * callers send.
 */
export class HostRegistrar {
  readonly #deps: HostRegistrarDeps;

  constructor(deps: HostRegistrarDeps) {
    this.#deps = deps;
  }

  /**
   * Registers a host, or renews its lease. If the request has no host id, the agent at the address is asked for it. Until the
   * agent responds, the host is known by its address.
   *
   * @param sent - the request, which is validated against {@link registrationSchema}
   * @param by - the caller. If its token is limited to some hosts, the agent at the address has to confirm the host id
   * @throws {HostRequestError} with the code `invalid` or `full`
   * @throws {ConnectError} PERMISSION_DENIED, or UNAVAILABLE if the broker that watches the host does not respond or
   *   cannot replicate the change
   */
  async register(sent: unknown, by: Registrant | undefined, signal: AbortSignal): Promise<Registration> {
    const { hostId, address, labels, leaseMs } = checked(registrationSchema, sent);
    by?.assertHost(hostId ?? "");
    const agent =
      address === undefined
        ? { hostId }
        : await this.#agentAt(address, hostId, by?.mayReportFor !== undefined, signal);
    const atMs = this.#deps.clock.now();
    const key = await this.#deps.hosts.see({
      source: "api",
      address,
      ...agent,
      leaseMs,
      atMs,
      ...(labels !== undefined && { labels: new Map(Object.entries(labels)) }),
    });
    if (key === undefined)
      throw new HostRequestError("full", {
        field: "hostId",
        problem: "the limit of watched hosts is reached: unregister hosts that are gone",
        value: hostId ?? address,
      });
    return { key, expiresAtMs: leaseMs === undefined ? undefined : atMs + leaseMs };
  }

  /**
   * Changes the labels or the maintenance of a host. Absent fields stay as they are.
   *
   * @param sent - the request, which is validated against {@link hostChangeSchema}
   * @throws {HostRequestError} with the code `invalid` or `unknown`
   * @throws {ConnectError} as {@link register} does
   */
  async update(key: string, sent: unknown, by: Registrant | undefined): Promise<void> {
    const { hosts, clock } = this.#deps;
    const { labels, maintenance } = checked(hostChangeSchema, sent);
    if (labels !== undefined && by?.roleName === "operator")
      throw new ConnectError(
        "the role operator may change a host's maintenance, but not its labels",
        Code.PermissionDenied,
      );
    const untilMs = maintenance?.untilMs;
    if (untilMs !== undefined && untilMs <= clock.now())
      throw new HostRequestError("invalid", {
        field: "maintenance.untilMs",
        expected: "a time in the future",
        value: untilMs,
      });
    const begun = maintenance
      ? { untilMs, by: by?.displayName ?? by?.name ?? "", reason: maintenance.reason ?? "" }
      : undefined;
    // Both parts are sent at once, so that the second is applied even if the first cannot be replicated.
    const areKnown = await Promise.all([
      labels === undefined || hosts.relabel(key, new Map(Object.entries(labels))),
      maintenance === undefined || hosts.maintain(key, begun),
    ]);
    assertKnown(key, !areKnown.includes(false));
  }

  /**
   * Unregisters a host.
   *
   * @throws {HostRequestError} with the code `unknown`
   * @throws {ConnectError} as {@link register} does
   */
  async unregister(key: string, by: Registrant | undefined): Promise<void> {
    by?.assertHost(key);
    assertKnown(key, await this.#deps.hosts.unsee(key, "api"), "is not registered");
  }

  /** Removes a host until it is seen again, unless a file lists it. @throws as {@link unregister} */
  async forget(key: string, by: Registrant | undefined): Promise<void> {
    by?.assertHost(key);
    const sources = ["api", "scan", "multicast", "report"] as const;
    const wereKnown = await Promise.all(sources.map((source) => this.#deps.hosts.unsee(key, source)));
    assertKnown(key, wereKnown.includes(true));
  }

  /**
   * Checks an address, and identifies the agent there if needed.
   *
   * @param mustConfirm - whether the agent has to confirm the host id
   */
  async #agentAt(
    address: string,
    hostId: string | undefined,
    mustConfirm: boolean,
    signal: AbortSignal,
  ): Promise<Pick<HostSighting, "hostId" | "agentVersion">> {
    await this.#assertAllowed(address, signal);
    if (hostId !== undefined && !mustConfirm) return { hostId };
    const agent = await this.#verify(address, signal);
    if (mustConfirm && agent.hostId !== hostId)
      throw refusedAddress(address, `no agent confirms there that it is ${hostId}`);
    return agent;
  }

  async #assertAllowed(address: string, signal: AbortSignal): Promise<void> {
    const host = parseHostAndPort(address)?.host;
    if (host === undefined)
      throw new HostRequestError("invalid", { field: "address", expected: "host:port", value: address });
    const timeout = AbortSignal.timeout(lookupMs);
    try {
      await this.#deps.addresses.choose(host, AbortSignal.any([signal, timeout]));
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof HostIoError) throw refusedAddress(address, error.message);
      if (timeout.aborted) throw refusedAddress(address, `no name server answered in ${lookupMs} ms`);
      throw error;
    }
  }

  async #verify(
    address: string,
    signal: AbortSignal,
  ): Promise<Pick<HostSighting, "hostId" | "agentVersion">> {
    try {
      const { verdict, reason, identity } = await this.#deps.agents.verify(address, signal);
      if (verdict !== "accepted")
        throw refusedAddress(address, `the agent there does not belong to this cluster: ${reason}`);
      return { hostId: identity?.hostId, agentVersion: identity?.version };
    } catch (error) {
      // The agent may start later.
      if (error instanceof HostIoError && error.code === "HOST_IO_NO_ANSWER") return {};
      if (error instanceof HostIoError) throw refusedAddress(address, error.message);
      throw error;
    }
  }
}

function refusedAddress(address: string, reason: string): HostRequestError {
  const problem = `cannot use ${address}: ${reason}`;
  return new HostRequestError("invalid", { field: "address", problem, value: address });
}

function assertKnown(key: string, isKnown: boolean, problem = "is not known"): void {
  if (!isKnown)
    throw new HostRequestError("unknown", {
      field: "key",
      problem: `host ${key.slice(0, 128)} ${problem}`,
      value: key,
    });
}
