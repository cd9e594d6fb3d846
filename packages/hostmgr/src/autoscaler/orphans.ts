import type { BrokerProvider } from "./broker-provider.ts";
import { isOver, type ScalingAction } from "./scaling-action.ts";
import type { ScalingMembers } from "./scaling-runner.ts";

export interface KnownBrokers {
  readonly provider: Pick<BrokerProvider, "list">;
  readonly members: Pick<ScalingMembers, "of">;
  readonly actions: Iterable<ScalingAction>;
}

/**
 * Returns the brokers that the provider has, but that neither the cluster nor a running action knows. They cost money and do no
 * work. They are not deleted automatically, because a broker that is starting for the first time looks the same.
 *
 * @throws {ProviderError} when the provider does not answer; or the signal's reason
 */
export async function orphansOf(
  { provider, members, actions }: KnownBrokers,
  options: { readonly signal: AbortSignal },
): Promise<string[]> {
  const provided = await provider.list(options);
  const expected = new Set<string>();
  for (const action of actions) if (!isOver(action)) expected.add(action.nodeId);
  return provided.filter((nodeId) => {
    const { member } = members.of(nodeId);
    return !expected.has(nodeId) && (member === undefined || member === "left");
  });
}
