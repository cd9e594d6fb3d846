import { hostIdPattern } from "./host-syntax.ts";
import { compareVersions, isVersion } from "./semantic-version.ts";

/** The identity that an agent reports. */
export interface AgentIdentity {
  /** The program's name, `mon-agent` for ours. */
  readonly agent: string;
  /** The program's version, as semver. */
  readonly version: string;
  readonly hostId: string;
  /** The cluster that it reports to; empty while it knows none. */
  readonly clusterId: string;
  /** The protocol versions that it supports. */
  readonly protocol: ProtocolRange;
}

/** Versions of a protocol, both ends included. */
export interface ProtocolRange {
  readonly min: number;
  readonly max: number;
}

/** The agents that a cluster accepts. */
export interface IdentityExpectation {
  /** The cluster's id; empty for a standalone broker. */
  readonly clusterId: string;
  /** The protocol versions that the cluster supports. Default: only version 1. */
  readonly protocol?: ProtocolRange | undefined;
  /** The oldest accepted version. Default 0.1.0. */
  readonly versionMin?: string | undefined;
  /** The first version that is too new. Default: none. */
  readonly versionBelow?: string | undefined;
}

/** Whether a cluster accepts an agent, and why not. */
export type IdentityVerdict = "accepted" | "incompatible" | "foreign cluster" | "not an agent";

/** A verdict with a human-readable reason. */
export interface JudgedIdentity {
  readonly verdict: IdentityVerdict;
  readonly reason: string;
}

const namePattern = /^[\w.-]{1,64}$/;
const clusterIdPattern = /^[\w.-]{0,128}$/;

/** Parses an agent's response, which is JSON in UTF-8. Returns undefined if it is invalid. */
export function identityOf(body: Uint8Array): AgentIdentity | undefined {
  let answer: unknown;
  try {
    answer = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body));
  } catch {
    return undefined;
  }
  if (typeof answer !== "object" || answer === null) return undefined;
  const fields = new Map<string, unknown>(Object.entries(answer));
  const text = (name: string, pattern: RegExp): string | undefined => {
    const value = fields.get(name);
    return typeof value === "string" && pattern.test(value) ? value : undefined;
  };
  const agent = text("agent", namePattern);
  const version = text("version", /^.{1,128}$/);
  const hostId = text("hostId", hostIdPattern);
  const clusterId = text("clusterId", clusterIdPattern);
  const protocol = protocolOf(fields.get("protocol"));
  if (agent === undefined || version === undefined || hostId === undefined) return undefined;
  if (clusterId === undefined || protocol === undefined || !isVersion(version)) return undefined;
  return { agent, version, hostId, clusterId, protocol };
}

/** Decides whether a cluster accepts an agent. */
export function judgeIdentity(
  identity: AgentIdentity,
  { clusterId, protocol = { min: 1, max: 1 }, versionMin = "0.1.0", versionBelow }: IdentityExpectation,
): JudgedIdentity {
  const { version } = identity;
  if (identity.clusterId !== "" && identity.clusterId !== clusterId)
    return { verdict: "foreign cluster", reason: `it reports to cluster ${identity.clusterId}` };
  const theirs = identity.protocol;
  if (theirs.max < protocol.min || theirs.min > protocol.max) {
    const spoken = `${theirs.min} to ${theirs.max}`;
    const reason = `it supports protocol ${spoken}, and this cluster ${protocol.min} to ${protocol.max}`;
    return { verdict: "incompatible", reason };
  }
  if (compareVersions(version, versionMin) < 0)
    return { verdict: "incompatible", reason: `version ${version} is older than ${versionMin}` };
  if (versionBelow !== undefined && compareVersions(version, versionBelow) >= 0)
    return {
      verdict: "incompatible",
      reason: `version ${version} is too new: this cluster accepts versions before ${versionBelow}`,
    };
  return { verdict: "accepted", reason: `${identity.agent} ${version}` };
}

function protocolOf(value: unknown): ProtocolRange | undefined {
  if (typeof value !== "object" || value === null || !("min" in value && "max" in value)) return undefined;
  const { min, max } = value;
  if (typeof min !== "number" || typeof max !== "number") return undefined;
  return Number.isSafeInteger(min) && Number.isSafeInteger(max) && min <= max ? { min, max } : undefined;
}
