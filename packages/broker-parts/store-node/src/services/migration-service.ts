import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { ConfigError } from "@mon/config-file/internal";
import { MigrationError } from "@mon/migration";
import { type AdminService, MigrationPhase } from "@mon/proto";
import { StoreError } from "@mon/store";
import type { MigrationState, Migrations } from "../migrations.ts";

const phases = {
  copying: MigrationPhase.COPYING,
  verifying: MigrationPhase.VERIFYING,
  switched: MigrationPhase.SWITCHED,
} as const;

/**
 * `StartMigration`, `GetMigration` and `CancelMigration` of `mon.v1.AdminService`.
 *
 * @param migrations - undefined for a broker in a cluster, which cannot migrate its store
 */
export function createMigrationService(
  migrations: Migrations | undefined,
): Pick<ServiceImpl<typeof AdminService>, "startMigration" | "getMigration" | "cancelMigration"> {
  const own = (): Migrations => {
    if (migrations !== undefined) return migrations;
    const reason =
      "only a standalone broker can move its store: the other brokers of a cluster would keep the old one";
    throw new ConnectError(reason, Code.FailedPrecondition);
  };
  const stateOf = (): MigrationState => {
    const { state } = own();
    if (state === undefined)
      throw new ConnectError("there was no migration since this broker started", Code.NotFound);
    return state;
  };
  return {
    async startMigration({ to, bytesPerSecondMax, oldestFirst }) {
      try {
        await own().start({
          to,
          order: oldestFirst ? "oldest" : "newest",
          bytesPerSecondMax: bytesPerSecondMax === 0n ? undefined : Number(bytesPerSecondMax),
        });
      } catch (error) {
        throw callError(error);
      }
      return { migration: messageOf(stateOf()) };
    },

    getMigration() {
      return { migration: messageOf(stateOf()) };
    },

    async cancelMigration() {
      if (stateOf().end === "cancelled")
        throw new ConnectError("the migration is cancelled already", Code.NotFound);
      if (!(await own().cancel()))
        throw new ConnectError(
          "it was too late: the broker has already switched to the new store",
          Code.Aborted,
        );
      return { migration: messageOf(stateOf()) };
    },
  };
}

function messageOf({ progress, end, problem, config }: MigrationState) {
  const { record } = progress;
  const ended = end === "cancelled" ? MigrationPhase.CANCELLED : MigrationPhase.FAILED;
  return {
    phase: end === undefined ? phases[record.phase] : ended,
    from: record.from,
    to: record.to,
    startedAtMs: BigInt(record.startedAtMs),
    switchedAtMs: BigInt(record.switchedAtMs ?? 0),
    partitions: BigInt(progress.partitions),
    partitionsDone: BigInt(progress.partitionsDone),
    fragments: BigInt(record.fragments),
    bytes: BigInt(record.bytes),
    bytesPerSecond: progress.bytesPerSecond,
    bytesPerSecondMax: BigInt(Math.round(record.bytesPerSecondMax ?? 0)),
    remainingMs: BigInt(progress.remainingMs ?? 0),
    samplesVerified: BigInt(progress.samplesVerified),
    repaired: BigInt(record.repaired),
    backlogBytes: BigInt(progress.backlogBytes),
    problem: problem ?? "",
    damage: [...progress.damage],
    config,
  };
}

function callError(error: unknown): unknown {
  if (error instanceof ConfigError)
    return new ConnectError(error.message, Code.InvalidArgument, undefined, undefined, error);
  if (error instanceof MigrationError)
    return new ConnectError(error.message, Code.Aborted, undefined, undefined, error);
  if (!(error instanceof StoreError)) return error;
  const code = error.code === "STORE_UNAVAILABLE" ? Code.Unavailable : Code.InvalidArgument;
  return new ConnectError(error.message, code, undefined, undefined, error);
}
