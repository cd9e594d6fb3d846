/** The calls by which replicas find each other and change their membership. */
import { RaftError } from "@mon/raft";
import type { PeerNetwork } from "./peer-network.ts";

/** What a replica tells about itself. */
export interface Description {
  readonly id: string;
  /** A random id of this run, by which a replica recognises its own address. */
  readonly instance: string;
  readonly address: string;
  /** Whether `createCluster` has prepared its directory, and it has not formed the cluster yet. */
  readonly isFounder: boolean;
  /** Undefined until the replica has formed or joined a cluster. */
  readonly clusterId: string | undefined;
  readonly leaderAddress: string | undefined;
}

/** A request to the leader. Each can be repeated. */
export type Change =
  | {
      readonly kind: "join" | "move";
      readonly clusterId: string;
      readonly id: string;
      readonly address: string;
    }
  | { readonly kind: "remove"; readonly clusterId: string; readonly id: string };

export type Request = { readonly kind: "describe" } | Change;

/** The responses of several replicas. */
export interface Survey {
  readonly replicas: readonly Description[];
  readonly errors: readonly RaftError[];
}

const describeTimeoutMs = 2_000;
const changeTimeoutMs = 10_000;

/** Asks the replicas at these addresses to describe themselves. */
export async function survey(
  network: PeerNetwork,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<Survey> {
  const replicas: Description[] = [];
  const errors: RaftError[] = [];
  const ask = async (address: string): Promise<void> => {
    const request: Request = { kind: "describe" };
    try {
      replicas.push((await network.call(address, request, within(describeTimeoutMs, signal))) as Description);
    } catch (error) {
      errors.push(RaftError.from(error));
    }
  };
  await Promise.all([...new Set(addresses)].map(ask));
  signal.throwIfAborted();
  return { replicas, errors };
}

/** Requests a change from any leader that the replicas know. A replica that has been cut off may still name an old one. */
export async function requestChange(
  network: PeerNetwork,
  replicas: readonly Pick<Description, "leaderAddress">[],
  change: Change,
  signal: AbortSignal,
): Promise<void> {
  let failure: unknown = new RaftError(
    "RAFT_NOT_LEADER",
    "no replica knows a leader: check that a majority of them runs",
  );
  for (const address of new Set(replicas.flatMap(({ leaderAddress }) => leaderAddress ?? []))) {
    try {
      await network.call(address, change, within(changeTimeoutMs, signal));
      return;
    } catch (error) {
      failure = error;
      if (!["RAFT_NOT_LEADER", "RAFT_UNREACHABLE"].includes(RaftError.from(error).code)) break;
    }
  }
  throw failure;
}

/** Returns the error for a replica whose id another one has. */
export function sameIdError({ id, address }: Description): RaftError {
  return new RaftError(
    "RAFT_WRONG_NODE",
    `the replica at ${address} has the id ${id} too: give each its own`,
  );
}

/** Returns a signal that is aborted with `signal`, or after a time. */
export function within(ms: number, signal: AbortSignal): AbortSignal {
  const timeout = new AbortController();
  // A signal of `AbortSignal.timeout` can be garbage collected inside `any`, and then never fires.
  setTimeout(() => timeout.abort(), ms).unref();
  return AbortSignal.any([signal, timeout.signal]);
}
