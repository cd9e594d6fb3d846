import { describe, expect, it } from "vitest";
import { MemoryStableStore } from "../../src/index.ts";
import type { StableState } from "../../src/storage.ts";
import { bytes, Trio } from "./trio.ts";

/** Stops a member and takes its disk away. */
async function wipe(trio: Trio, id: string): Promise<void> {
  await trio.run(trio.get(id).stop());
  trio.storages.delete(id);
}

/** Replaces c's disk while b is away, and makes c the leader, so that b can learn of the replacement only from c. */
async function replaceUnseen(trio: Trio): Promise<void> {
  const leader = await trio.start();
  await trio.run(leader.propose(bytes("x")));
  await trio.clock.advance(500);
  if (leader.id !== "a") await trio.run(leader.transferLeadership("a"));
  await trio.run(trio.get("b").stop());
  await trio.run(trio.get("a").remove("c"));
  await wipe(trio, "c");
  await trio.make("c", { bootstrap: undefined }).start();
  await trio.run(trio.get("a").addVoter("c"));
  await trio.clock.until(() => trio.list("c").length === 1);
  // c's first vote request to d only makes d record c's identity.
  await trio.run(trio.get("a").transferLeadership("c")).catch(() => undefined);
  const next = await trio.elected();
  if (next.id !== "c") await trio.run(next.transferLeadership("c"));
}

describe("a disk that was lost under an id that members know", () => {
  it("is noticed after a restart of everybody, and counts for nothing until the id was removed", async () => {
    await using trio = new Trio();
    const leader = await trio.start();
    await trio.run(leader.propose(bytes("x")));
    await trio.clock.advance(500);
    for (const id of trio.ids) await trio.run(trio.get(id).stop());
    trio.storages.delete("c");
    const refused: string[] = [];
    for (const id of ["a", "b"]) {
      trio.make(id).on("degraded", ({ error, peer }) => refused.push(`${error.code} ${peer}`));
      await trio.get(id).start();
    }
    // The wiped node is even started with `bootstrap`.
    await trio.make("c").start();
    const next = await trio.elected();
    await trio.run(next.propose(bytes("y")));
    await trio.clock.advance(5000);
    expect(new Set(refused)).toEqual(new Set(["RAFT_WRONG_INCARNATION c"]));
    // One of the two intact voters stops. The wiped third must not count in its place.
    const other = next.id === "a" ? "b" : "a";
    await trio.run(trio.get(other).stop());
    await trio.clock.advance(10_000);
    expect(next.status().role).not.toBe("leader");
  });

  it("does not help to elect one that never met it before it was lost", async () => {
    await using trio = new Trio();
    for (const id of trio.ids) await trio.make(id).start();
    trio.network.passes = (from, to) => from !== "b" && to !== "b";
    await trio.clock.until(() => ["a", "c"].some((id) => trio.get(id).status().role === "leader"));
    await trio.run(trio.get("a").propose(bytes("acknowledged")));
    await wipe(trio, "c");
    await trio.run(trio.get("a").stop());
    trio.network.passes = () => true;
    const { stable } = trio.storages.get("b")!;
    expect(stable.state!.peers).not.toHaveProperty("c");
    await trio.make("c", { bootstrap: undefined }).start();
    await trio.clock.advance(60_000);
    expect(stable.state!.peers).toHaveProperty("c");
    expect(trio.get("b").status().role).not.toBe("leader");
    // With a there is a leader that has every committed entry.
    await trio.make("a").start();
    await trio.clock.until(() => trio.list("b").length === 1);
    expect(trio.list("b")).toEqual(["acknowledged"]);
  });

  it("survives a crash: no message is used before its sender's incarnation is durable", async () => {
    await using trio = new Trio({}, ["a", "b"]);
    let release = (): void => {};
    const gate = new Promise<void>((resolve) => {
      release = resolve;
    });
    /** Saves the node's own identity at once, but holds back records of peers until the gate opens. */
    class SlowStore extends MemoryStableStore {
      override async save(state: StableState): Promise<void> {
        if (Object.keys(state.peers).length > 0) await gate;
        await super.save(state);
      }
    }
    trio.make("a");
    await trio.get("a").stop();
    trio.storages.set("a", { ...trio.storages.get("a")!, stable: new SlowStore() });
    await trio.make("a").start();
    await trio.make("b").start();
    await trio.clock.advance(10_000);
    expect(trio.get("a").status()).toMatchObject({ term: 1, leaderId: undefined });
    release();
    await trio.elected();
  });

  it.each([
    { source: "the log", trailingEntries: 1000 },
    { source: "a snapshot", trailingEntries: 0 },
  ])(
    "and was replaced is news to a member that was away: it learns so from $source",
    async ({ trailingEntries }) => {
      await using trio = new Trio({ trailingEntries }, ["a", "b", "c", "d"]);
      await replaceUnseen(trio);
      if (trailingEntries === 0) await trio.run(trio.get("c").snapshot());
      await trio.run(trio.get("a").stop());
      await trio.make("b").start();
      // Each of the three is needed now, whichever leads.
      await trio.run(trio.get("c").propose(bytes("y")));
      await trio.clock.until(() => trio.list("b").length === 2);
      await trio.run(trio.get("c").transferLeadership("b"));
      await trio.run(trio.get("b").propose(bytes("z")));
      expect(trio.list("b")).toEqual(["x", "y", "z"]);
      expect(trio.get("b").metrics.snapshotsInstalled).toBe(trailingEntries === 0 ? 1 : 0);
    },
  );

  it("and was replaced gets the vote of a member that was away, when no other can lead", async () => {
    await using trio = new Trio({}, ["a", "b", "c", "d"]);
    await replaceUnseen(trio);
    // The log of c is the longest now, by an entry that no other has.
    trio.network.passes = (from) => from !== "c";
    const { stable } = trio.get("c").status();
    const alone = trio.get("c").propose(bytes("y"));
    alone.catch(() => undefined);
    await trio.clock.until(() => trio.get("c").status().stable > stable);
    for (const id of ["a", "c", "d"]) await trio.run(trio.get(id).stop());
    await expect(alone).rejects.toMatchObject({ code: "RAFT_OUTCOME_UNKNOWN" });
    trio.network.passes = () => true;
    for (const id of ["a", "b", "c"]) await trio.make(id).start();
    expect((await trio.elected()).id).toBe("c");
  });
});
