import { expect, it } from "vitest";
import { bytes, Trio } from "./trio.ts";

it.each(["leader", "follower"])("a %s tells repeated, invalid and unsafe changes apart", async (role) => {
  await using trio = new Trio();
  const leader = await trio.start();
  await trio.run(leader.propose(bytes("before")));
  const [dead, live] = trio.others(leader.id) as [string, string];
  const caller = role === "leader" ? leader : trio.get(live);
  const refuses = (change: Promise<unknown>, reason: string) =>
    expect(trio.run(change)).rejects.toMatchObject({ code: "RAFT_CHANGE_REFUSED", reason });
  const remove = (...ids: string[]) => caller.changeMembership(ids.map((id) => ({ kind: "remove", id })));
  await trio.run(caller.addLearner("d"));

  await refuses(caller.addLearner("d"), "unchanged");
  await refuses(caller.addVoter("a"), "unchanged");
  await refuses(caller.promote("a"), "unchanged");
  await refuses(remove("x", "y"), "unchanged");
  await refuses(remove("x", "a"), "invalid");
  await refuses(remove("a", "a"), "invalid");
  await refuses(remove("a", "b", "c"), "invalid");
  await refuses(caller.promote("x"), "invalid");
  await trio.run(trio.get(dead).stop());
  await refuses(remove(live), "unsafe");
});
