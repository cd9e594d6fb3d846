import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type StampFile, StoreStamps } from "../src/losses/store-stamps.ts";

interface Disk {
  readonly nodeId: string;
  incarnation?: string;
  history?: string | undefined;
  seen?: string;
  isFull?: boolean;
}

let runs = 0;

/** Starts a broker on a disk, and writes a number of stamps. */
async function start(disk: Disk, stampCount = 1) {
  const file = (name: "history" | "seen"): StampFile => ({
    path: name,
    read: async () => disk[name] ?? Promise.reject(Object.assign(new Error(name), { code: "ENOENT" })),
    async write(text) {
      if (disk.isFull) throw new Error("ENOSPC");
      disk[name] = text;
    },
  });
  const unreadable: string[] = [];
  const rollbacks = new Set<string>();
  const stamps = new StoreStamps({
    runId: `run-${runs++}`,
    incarnation: () => disk.incarnation ?? "first",
    historyFile: file("history"),
    seenFile: file("seen"),
    onRollback: (id) => rollbacks.add(id),
    onUnreadable: (path) => unreadable.push(path),
  });
  await stamps.load("store");
  for (let i = 0; i < stampCount; i++) await stamps.advance("store");
  await stamps.save();
  return { disk, stamps, rollbacks, unreadable };
}

type Broker = Awaited<ReturnType<typeof start>>;

/** Delivers a number of messages, in alternating directions. */
async function exchange(first: Broker, second: Broker, messageCount = 4): Promise<void> {
  let message = first.stamps.messageFor(second.disk.nodeId);
  for (let i = 0; i < messageCount; i++) {
    const [from, to] = i % 2 === 0 ? [first, second] : [second, first];
    message = to.stamps.receive(from.disk.nodeId, message);
    await to.stamps.save();
  }
}

/** Returns two running brokers, and a snapshot that lacks the last stamp of `b`. */
async function pair() {
  const [a, b] = [await start({ nodeId: "a" }), await start({ nodeId: "b" })];
  const snapshot = { ...b.disk };
  await b.stamps.advance("store");
  await exchange(b, a);
  return { a, b, snapshot };
}

it.each([0, 1, 50])(
  "notices a snapshot once, even after %i new stamps and the other member's restart",
  async (count) => {
    const { a, snapshot } = await pair();
    const [witness, restored] = [await start(a.disk), await start(snapshot, count)];
    await exchange(restored, witness);
    const restarted = await start(snapshot);
    await exchange(witness, restarted);
    expect([restored, witness, restarted].map(({ rollbacks }) => rollbacks.size)).toEqual([1, 0, 0]);
  },
);

it("keeps the evidence if the response to the restored member is lost", async () => {
  const { a, snapshot } = await pair();
  const restored = await start(snapshot, 5);
  await exchange(restored, a, 1);
  await exchange(restored, a);
  expect(restored.rollbacks.size).toBe(1);
});

it("notices an older, missing or damaged file in the store without another member", async () => {
  const { b, snapshot } = await pair();
  for (const history of [snapshot.history, undefined, "[{", "7"])
    expect((await start({ ...b.disk, history })).rollbacks.size).toBe(1);
});

it.each([1, 99, 100, 150])(
  "finds no rollback after %i restarts that the other member has missed",
  async (count) => {
    const { a, b } = await pair();
    for (let i = 1; i < count; i++) await start(b.disk);
    const restarted = await start(b.disk);
    await exchange(a, restarted);
    expect(restarted.rollbacks.size).toBe(0);
    expect(a.stamps.messageFor("b").seen).toMatchObject(restarted.stamps.current!);
    expect(JSON.parse(b.disk.history!).length).toBeLessThanOrEqual(100);
  },
);

it("finds no rollback on a disk that the cluster has replaced", async () => {
  const { a } = await pair();
  const replaced = await start({ nodeId: "b", incarnation: "second" });
  await exchange(replaced, a);
  expect(replaced.rollbacks.size).toBe(0);
  expect(a.stamps.messageFor("b").seen?.incarnation).toBe("second");
});

it("reports a damaged file, but not a missing one", async () => {
  expect((await start({ nodeId: "a", seen: "{" })).unreadable).toEqual(["seen"]);
});

it("sends no stamp that it could not write", async () => {
  const { b } = await pair();
  const before = b.stamps.messageFor("a");
  b.disk.isFull = true;
  await expect(b.stamps.advance("store")).rejects.toThrow("ENOSPC");
  expect(b.stamps.messageFor("a")).toEqual(before);
});

it("reads the files of release 0.4.0", async () => {
  const read = (name: string): string =>
    readFileSync(new URL(`fixtures/stamps-1/${name}`, import.meta.url), "utf8");
  const disk = { nodeId: "a", history: read("STAMP"), seen: read("store-stamps.json") };
  const { stamps, rollbacks } = await start(disk, 0);
  expect(rollbacks.size).toBe(0);
  expect(stamps.messageFor("b")).toMatchObject({ current: { count: 9 }, seen: { count: 7 } });
});
