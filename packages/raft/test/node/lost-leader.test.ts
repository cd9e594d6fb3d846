import { describe, expect, it } from "vitest";
import type { RaftNode } from "../../src/index.ts";
import { bytes, Trio } from "./trio.ts";

/** Waits for the next leader and two heartbeats. By then, all requests to the previous leader must be settled. */
async function replaced(trio: Trio): Promise<RaftNode<number>> {
  const leader = await trio.elected();
  await trio.clock.advance(200);
  return leader;
}

describe("what was asked of a leader that died", () => {
  it("goes to the next one, which may be the node that asked, and is applied once", async () => {
    await using trio = new Trio();
    const dead = await trio.start();
    const others = trio.others(dead.id);
    // It is gone, which is not detected yet.
    trio.network.passes = (from, to) => from !== dead.id && to !== dead.id;
    const proposals = others.map((id) => trio.get(id).propose(bytes(id)));
    await trio.run(dead.stop());
    await replaced(trio);
    const indexes = new Set((await Promise.all(proposals)).map(({ index }) => index));
    expect(indexes.size).toBe(2);
    expect([...trio.list(others[0]!)].sort()).toEqual(others);
  });

  it("and came to others, but not back, has an unknown outcome at once: it may be in the log", async () => {
    await using trio = new Trio();
    const dead = await trio.start();
    const [asking, other] = trio.others(dead.id) as [string, string];
    trio.network.passes = (from, to) => !(from === dead.id && to === asking);
    const proposal = trio.get(asking).propose(bytes("x"));
    proposal.catch(() => undefined);
    await trio.clock.until(() => trio.get(other).status().last.index === 3);
    trio.network.passes = (from, to) => from !== dead.id && to !== dead.id;
    await trio.run(dead.stop());
    await replaced(trio);
    await expect(proposal).rejects.toMatchObject({ code: "RAFT_OUTCOME_UNKNOWN" });
    expect(trio.list(asking)).toEqual(["x"]);
  });

  it("is lost when it is a change of membership or a transfer, and the caller is told so at once", async () => {
    await using trio = new Trio({ electionTimeoutMs: 3000 });
    const dead = await trio.start();
    const [asking, other] = trio.others(dead.id) as [string, string];
    trio.network.passes = (from, to) => from !== dead.id && to !== dead.id;
    const change = trio.get(asking).remove(dead.id);
    const transfer = trio.get(asking).transferLeadership(other);
    const outcomes = Promise.allSettled([change, transfer]);
    await trio.run(dead.stop());
    const leader = await replaced(trio);
    const [changed, transferred] = await outcomes;
    expect(changed).toMatchObject({ reason: { code: "RAFT_PROPOSAL_LOST" } });
    expect(transferred.status).toBe(leader.id === other ? "fulfilled" : "rejected");
    expect((await trio.run(leader.remove(dead.id))).voters).toEqual([asking, other].sort());
  });
});

it("a leader that was replaced knows at once that what only it had is lost, however long its log was", async () => {
  await using trio = new Trio();
  const old = await trio.start();
  trio.network.passes = (from, to) => from !== old.id && to !== old.id;
  const proposals = ["x", "y", "z"].map((text) => old.propose(bytes(text)));
  const change = old.addLearner("d");
  const outcomes = Promise.allSettled([...proposals, change]);
  await trio.clock.until(() => trio.others(old.id).some((id) => trio.get(id).status().role === "leader"));
  trio.network.passes = () => true;
  await replaced(trio);
  for (const outcome of await outcomes) {
    expect(outcome).toMatchObject({ reason: { code: "RAFT_PROPOSAL_LOST" } });
  }
});
