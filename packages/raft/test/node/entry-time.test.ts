import { expect, it } from "vitest";
import { bytes, Trio } from "./trio.ts";

/** Returns a trio whose state machines add the timestamps of their commands to a list. */
function timedTrio(times: Map<number, number>, ids?: string[]): Trio {
  const trio = new Trio({ trailingEntries: 0 }, ids);
  trio.prepare = (machine) => {
    const apply = machine.apply.bind(machine);
    machine.apply = (entries) => {
      for (const { index, timestampMs } of entries) times.set(index, timestampMs);
      return apply(entries);
    };
  };
  return trio;
}

it.each(["log", "snapshot"])(
  "never goes back, after a restart from its %s with an earlier clock",
  async (source) => {
    const times = new Map<number, number>();
    await using trio = timedTrio(times, ["a"]);
    const node = await trio.start();
    const beforeMs = trio.clock.now();
    const first = await trio.run(node.propose(bytes("x")));
    expect(times.get(first.index)).toBeGreaterThanOrEqual(beforeMs);
    if (source === "snapshot") await trio.run(node.snapshot());
    // Each start adds an entry that is no command.
    for (let start = 0; start < 20; start++) {
      await trio.run(trio.get("a").stop());
      trio.clock.set(trio.clock.now() - 60_000);
      await trio.start();
      await trio.run(trio.get("a").waitForLeader());
    }
    const second = await trio.run(trio.get("a").propose(bytes("y")));
    expect(times.get(second.index)).toBe(times.get(first.index));
  },
);

it("is the leader's for a forwarded command, unless a follower of 0.5 has set its own", async () => {
  const times = new Map<number, number>();
  await using trio = timedTrio(times);
  const leader = await trio.start();
  const follower = trio.get(trio.others(leader.id)[0]!);
  const forwarded: number[] = [];
  let ownTimeMs: number | undefined;
  trio.network.passes = (_from, _to, message) => {
    if (message.type !== "propose") return true;
    forwarded.push(message.proposals[0]!.timestampMs);
    if (ownTimeMs !== undefined) Object.assign(message.proposals[0]!, { timestampMs: ownTimeMs });
    return true;
  };
  const beforeMs = trio.clock.now();
  const first = await trio.run(follower.propose(bytes("x")));
  expect(forwarded).toEqual([0]);
  expect(times.get(first.index)).toBeGreaterThanOrEqual(beforeMs);

  ownTimeMs = 1234;
  const second = await trio.run(follower.propose(bytes("y")));
  expect(times.get(second.index)).toBe(1234);
});
