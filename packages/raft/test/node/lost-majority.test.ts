import { describe, expect, it } from "vitest";
import { bytes, Trio } from "./trio.ts";

const refused = { code: "RAFT_CHANGE_REFUSED" };

describe("a change that would lose the majority is refused, and the cluster still commits", () => {
  it("when it promotes a learner that never responded", async () => {
    await using trio = new Trio({}, ["a"]);
    const leader = await trio.start();
    await trio.run(leader.propose(bytes("before")));
    await trio.run(leader.addLearner("b"));
    await expect(trio.run(leader.addVoter("b"))).rejects.toMatchObject({
      ...refused,
      message: expect.stringContaining("[b] did not respond"),
    });
    await trio.run(leader.propose(bytes("after")));
    expect(leader.status().conf).toMatchObject({ voters: ["a"], learners: ["b"] });
  });

  it("when it adds a second voter that is not running", async () => {
    await using trio = new Trio({}, ["a"]);
    const leader = await trio.start();
    await trio.run(leader.propose(bytes("before")));
    await expect(trio.run(leader.addVoter("b"))).rejects.toMatchObject(refused);
    await trio.run(leader.propose(bytes("after")));
    expect(leader.status().conf).toMatchObject({ voters: ["a"], learners: [] });
  });

  it.each(["leader", "follower"])(
    "when a %s removes a live voter just after another has died",
    async (role) => {
      await using trio = new Trio();
      const leader = await trio.start();
      await trio.run(leader.propose(bytes("before")));
      const [dead, live] = trio.others(leader.id) as [string, string];
      await trio.run(trio.get(dead).stop());
      const caller = role === "leader" ? leader : trio.get(live);
      await expect(trio.run(caller.remove(live))).rejects.toMatchObject(refused);
      await expect(trio.run(caller.remove(leader.id))).rejects.toMatchObject(refused);
      await trio.run(leader.propose(bytes("after")));
      await trio.run(caller.remove(dead));
      expect((await trio.run(leader.remove(live))).voters).toEqual([leader.id]);
    },
  );
});

it("promotes a running learner that was added a moment ago", async () => {
  await using trio = new Trio({}, ["a"]);
  const leader = await trio.start();
  await trio.run(leader.propose(bytes("before")));
  await trio.make("b", { bootstrap: undefined }).start();
  const conf = await trio.run(leader.addLearner("b").then(() => leader.promote("b")));
  expect(conf.voters).toEqual(["a", "b"]);
});

it("rejects a change that waits for its voters when the leader steps down", async () => {
  await using trio = new Trio();
  const leader = await trio.start();
  await trio.run(leader.propose(bytes("before")));
  const change = leader.changeMembership(["x", "y", "z"].map((id) => ({ kind: "addVoter", id })));
  const transfer = leader.transferLeadership(trio.others(leader.id)[0]);
  await expect(trio.run(change)).rejects.toMatchObject({ code: "RAFT_NOT_LEADER" });
  await trio.run(transfer);
});
