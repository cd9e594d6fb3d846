import type { AgreedDelete, ClusterState } from "./cluster-state.ts";
import type { CommandOf } from "./command.ts";
import { ClusterRefusal } from "./refusal.ts";
import { membersThatApply } from "./version.ts";

/** How many deletes are kept, so that a broker which was removed for a while can still apply those that it has missed. */
export const deletesMax = 100;

/**
 * Adds a delete, and begins a new epoch of the ring with it. All requests between brokers carry their epoch (R22), so each write and each
 * copy is either before or after the delete on every broker.
 */
export function addDelete(state: ClusterState, { id, deletion }: CommandOf<"delete">): ClusterState {
  const { kept = [], droppedEpoch = 0 } = state.deletes ?? {};
  if (kept.some((one) => one.id === id)) return state;
  const dropped = kept.length < deletesMax ? undefined : kept[0]!;
  const behind = dropped?.pending.filter((nodeId) => state.members.has(nodeId)) ?? [];
  if (behind.length > 0) {
    throw new ClusterRefusal(
      "CLUSTER_FULL",
      `${deletesMax} deletes wait for ${behind.join(", ")}, which is the limit: start or remove these brokers first`,
    );
  }
  const { ring, change } = state;
  const epoch = (change?.ring ?? ring).epoch + 1;
  const pending = membersThatApply(state).map(({ nodeId }) => nodeId);
  const added: AgreedDelete = { id, epoch, deletion, pending: pending.sort() };
  return {
    ...state,
    ...(change === undefined
      ? { ring: { ...ring, epoch } }
      : { change: { ...change, ring: { ...change.ring, epoch } } }),
    deletes: { kept: [...kept.slice(dropped ? 1 : 0), added], droppedEpoch: dropped?.epoch ?? droppedEpoch },
  };
}

/** A member has applied all deletes up to an epoch. */
export function deleted(state: ClusterState, { epoch, nodeId }: CommandOf<"deleted">): ClusterState {
  if (state.deletes === undefined) return state;
  const kept = state.deletes.kept.map((one) =>
    one.epoch <= epoch ? { ...one, pending: one.pending.filter((id) => id !== nodeId) } : one,
  );
  return { ...state, deletes: { ...state.deletes, kept } };
}
