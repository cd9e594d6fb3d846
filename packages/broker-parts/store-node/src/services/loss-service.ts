import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { AdminService, LossRecordSchema } from "@mon/proto";
import { type LossRecord, remainingLoss } from "@mon/store/internal";
import type { LossNode } from "../losses/loss-node.ts";

/** `GetLosses` and `AcceptLoss` of `mon.v1.AdminService`. */
export function createLossService(
  losses: LossNode,
): Pick<ServiceImpl<typeof AdminService>, "getLosses" | "acceptLoss"> {
  return {
    async getLosses() {
      return { losses: (await losses.list()).map(lossMessage) };
    },

    async acceptLoss({ ids }) {
      if (ids.length === 0)
        throw new ConnectError("expected ids to name a loss, got none", Code.InvalidArgument);
      const accepted = losses.ledger.open.filter(({ id }) => ids.includes(id));
      const unknown = ids.find((id) => !accepted.some((record) => record.id === id));
      if (unknown !== undefined)
        throw new ConnectError(
          `there is no open loss ${unknown}: monctl store losses lists them`,
          Code.NotFound,
        );
      losses.ledger.accept(accepted);
      return { accepted: accepted.map(lossMessage), absentBrokerIds: await losses.sync() };
    },
  };
}

export function lossMessage(record: LossRecord): MessageInitShape<typeof LossRecordSchema> {
  const { id, reason, range, hostIds = [], copies, copiesNeeded } = remainingLoss(record);
  const int64 = (ms: number): bigint => BigInt(Math.ceil(ms));
  return {
    id,
    reason,
    startMs: int64(range.startMs),
    endMs: int64(range.endMs),
    hostIds: [...hostIds],
    foundAtMs: int64(record.foundAtMs),
    isCopy: record.scope === "copy",
    copies: copies.map(({ brokerId, storeId, lastWriteMs }) => ({
      brokerId,
      storeId,
      lastWriteMs: int64(lastWriteMs),
    })),
    copiesNeeded: Math.max(0, copiesNeeded),
  };
}
