import { isIP } from "node:net";
import { parseHostAndPort } from "@mon/base/internal";
import type { ListedPeer, PeerIdentity } from "@mon/cluster";
import type { PeerClients } from "../peers/peer-clients.ts";
import { failureOf } from "./ask-to-join.ts";
import type { ResolvedSeed } from "./seeds.ts";

/** The timeout of an `Identify` call, in milliseconds. */
const timeoutMs = 2_000;

/** A broker, and where it is. */
export interface FoundPeer extends PeerIdentity {
  /** Where it answered. */
  readonly address: string;
  /** The peer address that it advertises. */
  readonly peerAddress: string;
  /** Its software version, or empty if it does not report one. */
  readonly version: string;
}

/** An entry of the list of brokers, with what was found there. */
export interface SurveyedSeed extends ListedPeer {
  readonly answers: readonly FoundPeer[];
  /** Human-readable reasons why addresses did not respond. */
  readonly failures: readonly string[];
}

export interface SurveyDeps {
  readonly clients: PeerClients;
  /** This broker. Its own address is answered locally, without a call. */
  readonly self: FoundPeer;
  readonly signal: AbortSignal;
}

/**
 * Asks all brokers of a list for their identity, in parallel.
 *
 * @throws {ClusterStartError} if one refuses because this broker was removed; the signal's reason if it is aborted
 */
export async function surveyPeers(seeds: readonly ResolvedSeed[], deps: SurveyDeps): Promise<SurveyedSeed[]> {
  return await Promise.all(
    seeds.map(async ({ name, addresses }) => {
      const isOwn = name === deps.self.address;
      const outcomes = isOwn ? [deps.self] : await Promise.all(addresses.map((each) => identify(each, deps)));
      return {
        name,
        answers: outcomes.filter((outcome) => "nodeId" in outcome),
        failures: outcomes.flatMap((outcome) => ("failure" in outcome ? [outcome.failure] : [])),
        isComplete: isOwn || isComplete(addresses, outcomes),
      };
    }),
  );
}

type Outcome = FoundPeer | { readonly failure: string };

async function identify(address: string, { clients, self, signal }: SurveyDeps): Promise<Outcome> {
  if (address === self.address) return self;
  try {
    const {
      $typeName: _,
      $unknown: __,
      ringEpoch,
      ...identity
    } = await clients.once(address, (client) =>
      client.identify({ nodeId: self.nodeId, incarnation: self.incarnation }, { timeoutMs, signal }),
    );
    return { ...identity, address, ringEpoch: Number(ringEpoch) };
  } catch (error) {
    signal.throwIfAborted();
    return { failure: `${address}: ${failureOf(error, self)}` };
  }
}

/**
 * Whether all brokers behind a name responded. One IP family is enough, because a name may resolve to both while its broker
 * listens on one.
 */
function isComplete(addresses: readonly string[], outcomes: readonly Outcome[]): boolean {
  const families = Map.groupBy(outcomes.keys(), (at) => isIP(parseHostAndPort(addresses[at]!)?.host ?? ""));
  return [...families.values()].some((family) => family.every((at) => "nodeId" in outcomes[at]!));
}
