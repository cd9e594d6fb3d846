import { expect, it } from "vitest";
import type { RaftNode } from "../../src/index.ts";
import { bytes, Trio } from "./trio.ts";

/** Starts a cluster and a learner "d", which needs a snapshot. */
async function withLearner(trio: Trio): Promise<RaftNode<number>> {
  const leader = await trio.start();
  await trio.run(leader.propose(bytes("x")));
  await trio.run(leader.snapshot());
  await trio.make("d", { bootstrap: undefined }).start();
  await trio.run(leader.addLearner("d"));
  return leader;
}

it("promotes a learner only after its state machine has restored the snapshot", async () => {
  await using trio = new Trio({ trailingEntries: 0 });
  const restored = Promise.withResolvers<void>();
  trio.prepare = (machine) => {
    machine.restore = () => restored.promise;
  };
  const leader = await withLearner(trio);
  const early = await trio.run(leader.promote("d").catch((error: unknown) => error));
  const read = await trio.run(
    trio
      .get("d")
      .read(() => {})
      .catch((error: unknown) => error),
  );
  restored.resolve();
  expect(early).toMatchObject({
    code: "RAFT_CHANGE_REFUSED",
    message: expect.stringMatching(/^the learner d has applied 0 of \d+ entries/),
  });
  expect(read).toMatchObject({
    code: "RAFT_TIMEOUT",
    message: expect.stringContaining("the state machine of this member has not caught up"),
  });
  expect((await trio.run(leader.promote("d"))).voters).toContain("d");
});

it("promotes a learner of release 0.5, which reports no applied index, by its log", async () => {
  await using trio = new Trio({ trailingEntries: 0 });
  trio.network.passes = (_, __, message) => Reflect.deleteProperty(message, "applied");
  const leader = await withLearner(trio);
  expect((await trio.run(leader.promote("d"))).voters).toContain("d");
});
