import { applyCommand, type ClusterState, commandVersion, emptyClusterState } from "@mon/cluster";
import { expect, it, vi } from "vitest";
import { ClusterDeletes } from "../src/deletes/cluster-deletes.ts";

it("a long delete from a shared store notifies the members at least once a minute", async (test) => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  test.onTestFinished(() => void vi.useRealTimers());
  let state: ClusterState = { ...emptyClusterState, clusterId: "c1", commandVersion };
  const [begun, deleted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const deletes = new ClusterDeletes({
    cluster: {
      nodeId: "a",
      get state() {
        return state;
      },
      consensus: {
        read: async () => state,
        async propose(command) {
          state = applyCommand(state, command);
          return state;
        },
      },
      peers: { isHeard: () => true, impairmentOf: () => undefined },
    },
    replication: undefined,
    deleteFromStore() {
      begun.resolve();
      return deleted.promise;
    },
    deleted() {},
    now: () => 1,
    logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
  });
  const selectors = [[{ label: "job", type: "=", value: "web" } as const]];
  const deleting = deletes.delete({ selectors, range: { startMs: 0, endMs: 1 } }, test.signal);
  await begun.promise;
  await vi.advanceTimersByTimeAsync(120_000);
  expect(state.deletes?.kept).toHaveLength(2);
  deleted.resolve();
  await deleting;
  await vi.advanceTimersByTimeAsync(120_000);
  expect(state.deletes?.kept).toHaveLength(3);
});
