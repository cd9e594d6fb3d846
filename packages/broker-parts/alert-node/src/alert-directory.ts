import type { MessageInitShape } from "@bufbuild/protobuf";
import type { RuleGroupSchema } from "@mon/proto";
import type { AlertCluster } from "./alert-cluster.ts";
import type { DeliveryMessage } from "./delivery-messages.ts";
import type { DeliveryProblem, LabelFilter } from "./notifiers/delivery-log.ts";

export type GroupMessage = MessageInitShape<typeof RuleGroupSchema>;

/** A problem of one broker with the notifications to one receiver. */
export interface BrokerDeliveryProblem extends DeliveryProblem {
  readonly brokerId: string;
}

/** What one broker knows of alerts. */
export interface OwnAlerts {
  readonly groups: readonly GroupMessage[];
  readonly deliveries: readonly DeliveryMessage[];
  readonly deliveryProblems: readonly BrokerDeliveryProblem[];
}

/** What all brokers know of alerts. */
export interface AllAlerts extends OwnAlerts {
  /** Brokers that did not answer. */
  readonly missingBrokerIds: readonly string[];
}

const timeoutMs = 3_000;

/** What brokers are asked for. */
export interface AlertsRequest {
  /** Selects the deliveries. */
  readonly deliveryLabels?: LabelFilter;
  /** Whether an alert must have no other labels than these. */
  readonly exactLabels?: boolean;
  /** Whether a broker that has just started loads its rules now, in order to list them. */
  readonly loadRules?: boolean;
}

/** Asks all brokers of the cluster for their alerts. */
export async function collectAlerts(
  nodeId: string,
  own: Promise<OwnAlerts>,
  cluster: AlertCluster | undefined,
  request: AlertsRequest = {},
): Promise<AllAlerts> {
  const members = [...(cluster?.state.members.values() ?? [])];
  const others = members.filter((member) => member.nodeId !== nodeId && member.state === "active");
  const missingBrokerIds: string[] = [];
  const answers = await Promise.all([
    own,
    ...others.map(async (member): Promise<OwnAlerts> => {
      try {
        return await cluster!.alertPeerOf(member.nodeId).getOwnAlerts({ nodeId, ...request }, { timeoutMs });
      } catch {
        missingBrokerIds.push(member.nodeId);
        return { groups: [], deliveries: [], deliveryProblems: [] };
      }
    }),
  ]);
  const groups = new Map<string, GroupMessage>();
  for (const group of answers.flatMap((answer) => answer.groups)) {
    // While a group moves, two brokers may have it. Those on a broker itself are each broker's.
    const key = JSON.stringify([group.file, group.name, isOwnOfBroker(group) ? group.brokerId : ""]);
    // A broker that has just started lists stored alerts of groups that another one still evaluates.
    const known = groups.get(key);
    if (known === undefined || evaluatedAtMsOf(group) > evaluatedAtMsOf(known)) groups.set(key, group);
  }
  const deliveries = answers.flatMap((answer) => answer.deliveries);
  return {
    groups: [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group),
    deliveries: deliveries.sort((a, b) => Number((b.atMs ?? 0n) - (a.atMs ?? 0n))),
    deliveryProblems: answers.flatMap((answer) => answer.deliveryProblems),
    missingBrokerIds,
  };
}

function isOwnOfBroker({ file, name }: GroupMessage): boolean {
  return file === "starter" && name === "broker";
}

function evaluatedAtMsOf({ rules = [] }: GroupMessage): bigint {
  return rules[0]?.evaluatedAtMs ?? 0n;
}
