import type { FSM } from "../fsm.ts";
import type { LogStore } from "../log-store.ts";
import type { Random } from "../random.ts";
import type { SnapshotStore } from "../snapshot-store.ts";
import type { StableStore } from "../stable-store.ts";
import type { Transport } from "../transport.ts";
import type { Clock } from "./clock.ts";

/** The dependencies of a `RaftNode`. The node opens and closes the stores and the transport. */
export interface RaftNodeDeps<Result> {
  readonly fsm: FSM<Result>;
  readonly log: LogStore;
  readonly stable: StableStore;
  readonly snapshots: SnapshotStore;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
}
