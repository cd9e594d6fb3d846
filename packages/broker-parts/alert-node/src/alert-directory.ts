import type { MessageInitShape } from "@bufbuild/protobuf";
import type { AlertSchema, RuleGroupSchema } from "@mon/proto";
import { callPeers } from "@mon/rpc";
import { type AlertCluster, alertPeers } from "./alert-cluster.ts";
import type { DeliveryMessage } from "./delivery-messages.ts";
import type { DeliveryProblem, LabelFilter } from "./notifiers/delivery-log.ts";

export type GroupMessage = MessageInitShape<typeof RuleGroupSchema>;

/** A delivery problem between one broker and one receiver. */
export interface BrokerDeliveryProblem extends DeliveryProblem {
  readonly brokerId: string;
}

/** The rule groups, deliveries and delivery problems of one broker. */
export interface OwnAlerts {
  readonly groups: readonly GroupMessage[];
  readonly deliveries: readonly DeliveryMessage[];
  readonly deliveryProblems: readonly BrokerDeliveryProblem[];
}

/** The merged {@link OwnAlerts} of all brokers. */
export interface AllAlerts extends OwnAlerts {
  /** The firing and recently ended alerts that other programs have posted. Each broker has all of them. */
  readonly posted: readonly MessageInitShape<typeof AlertSchema>[];
  /** Brokers that did not answer. */
  readonly missingBrokerIds: readonly string[];
  /** Says which groups no broker has listed although all have answered, because they are moving to another owner. */
  readonly gaps: readonly string[];
}

export interface GroupName {
  readonly file: string;
  readonly name: string;
}

const namedGroupsMax = 3;

const timeoutMs = 3_000;

/** Options for collecting alerts from the brokers. */
export interface AlertsRequest {
  /** Returns only the deliveries that included an alert with these labels. */
  readonly deliveryLabels?: LabelFilter;
  /** Whether the alert must have exactly these labels and no others. */
  readonly exactLabels?: boolean;
  /** Whether a broker that has just started should load its rules now, so that it can list them. */
  readonly loadRules?: boolean;
}

/**
 * Collects and merges the alerts of all active brokers.
 *
 * @param expected - returns the groups that one of them should have
 */
export async function collectAlerts(
  nodeId: string,
  own: Promise<OwnAlerts>,
  cluster: AlertCluster | undefined,
  request: AlertsRequest = {},
  expected: () => readonly GroupName[] = () => [],
): Promise<Omit<AllAlerts, "posted">> {
  const peers = alertPeers(cluster, nodeId);
  const ids = peers.others().filter((id) => cluster?.state.members.get(id)?.state === "active");
  const asking = callPeers(peers, { ids, timeoutMs }, (peer, { options }) =>
    peer.getOwnAlerts({ nodeId, ...request }, options),
  );
  const [ours, { responses, failures }] = await Promise.all([own, asking]);
  const answers: OwnAlerts[] = [ours, ...responses];
  const groups = new Map<string, GroupMessage>();
  for (const group of answers.flatMap((answer) => answer.groups)) {
    // Two brokers may report a group while it moves, so groups are deduplicated. Each broker has its own "broker" starter
    // group.
    const key = JSON.stringify([group.file, group.name, isOwnOfBroker(group) ? group.brokerId : ""]);
    // The latest evaluation wins, because a broker that has just started also lists groups that another one still
    // evaluates.
    const known = groups.get(key);
    if (known === undefined || evaluatedAtMsOf(group) > evaluatedAtMsOf(known)) groups.set(key, group);
  }
  const unlisted = expected().filter(({ file, name }) => !groups.has(JSON.stringify([file, name, ""])));
  const deliveries = answers.flatMap((answer) => answer.deliveries);
  return {
    groups: [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group),
    deliveries: deliveries.sort((a, b) => Number((b.atMs ?? 0n) - (a.atMs ?? 0n))),
    deliveryProblems: answers.flatMap((answer) => answer.deliveryProblems),
    missingBrokerIds: failures.map(({ peerId }) => peerId),
    gaps: failures.length > 0 || unlisted.length === 0 ? [] : [gapText(unlisted)],
  };
}

function gapText(groups: readonly GroupName[]): string {
  const names = groups.slice(0, namedGroupsMax).map(({ name }) => JSON.stringify(name));
  const more = groups.length > namedGroupsMax ? ` and ${groups.length - namedGroupsMax} more` : "";
  return `no broker evaluates these groups yet, so their alerts are missing: ${names.join(", ")}${more}`;
}

function isOwnOfBroker({ file, name }: GroupMessage): boolean {
  return file === "starter" && name === "broker";
}

function evaluatedAtMsOf({ rules = [] }: GroupMessage): bigint {
  return rules[0]?.evaluatedAtMs ?? 0n;
}
