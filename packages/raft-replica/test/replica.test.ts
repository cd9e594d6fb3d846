import { expect, it } from "vitest";
import { List, replicas } from "./support.ts";

it("applies concurrent commands in order and in few entries, and has them after a restart", async () => {
  const { open } = await replicas();
  const a = await open("a");
  const numbers = Array.from({ length: 500 }, (_, at) => at + 1);
  expect(await Promise.all(numbers.map((number) => a.execute(number)))).toEqual(numbers);
  expect(a.node.metrics.proposals).toBe(1);
  await a.node.snapshot();
  const values = [
    { big: 2n ** 70n, text: "ö" },
    Buffer.from([0, 255]),
    null,
    "x".repeat(600_000),
    "y".repeat(600_000),
  ];
  await Promise.all(values.map((value) => a.execute(value)));
  await a.close();
  await expect(a.closed).resolves.toBeUndefined();
  await expect(a.execute(1)).rejects.toMatchObject({ code: "RAFT_STOPPED" });

  const again = await open("a");
  expect(await again.list()).toEqual([...numbers, ...values]);
  await again.node.snapshot();
  await again.close();
  expect(await (await open("a")).list()).toEqual([...numbers, ...values]);
});

it("rejects a command that the machine or the encoding refuses, and applies the others", async () => {
  const { open } = await replicas();
  const a = await open("a");
  const commands = ["x", "throw", new Map(), { at: new Date() }, undefined, Buffer.alloc(2 << 20), "y"];
  const outcomes = await Promise.all(
    commands.map((command) => a.execute(command).catch(({ code, name }) => code ?? name)),
  );
  expect(outcomes).toEqual([
    1,
    "RangeError",
    "TypeError",
    "TypeError",
    "TypeError",
    "RAFT_PROPOSAL_TOO_LARGE",
    2,
  ]);
  await expect(a.execute("z", { timeoutMs: 1 } as never)).rejects.toThrow("execute has no option timeoutMs");
  expect(await a.list()).toEqual(["x", "y"]);
});

it("closes itself if a machine in memory is asynchronous", async () => {
  const { open } = await replicas();
  const a = await open("a", { machine: Object.assign(new List(), { apply: async () => 1 }) as never });
  const closed = expect(a.closed).rejects.toThrow("apply returned a promise");
  await expect(a.execute("x")).rejects.toMatchObject({ code: "RAFT_OUTCOME_UNKNOWN" });
  await closed;
});

it("gives a machine on disk each command once, with its time, and refuses it without its log", async () => {
  const { open, root } = await replicas();
  const disk = { index: 0, times: [] as number[] };
  const machine = {
    appliedIndex: () => disk.index,
    async applyBatch(commands: readonly { timestampMs: number }[], index: number) {
      disk.index = index;
      return commands.map(({ timestampMs }) => disk.times.push(timestampMs));
    },
    snapshot: () => ({ chunks: () => [] }),
    restore: () => Promise.reject(new Error("the machine is up to date")),
  };
  const beforeMs = Date.now();
  const a = await open("a", { machine });
  expect(await Promise.all([a.execute("x"), a.execute("y")])).toEqual([1, 2]);
  await a.close();
  expect(await (await open("a", { machine })).execute("z")).toBe(3);
  expect(Math.min(...disk.times)).toBeGreaterThanOrEqual(beforeMs);
  await expect(open("a", { machine, directory: `${root}/other` })).rejects.toThrow(
    "start with both or neither",
  );
});

it("refuses a used machine, a directory in use, and that of another id", async () => {
  const { open, root } = await replicas();
  const machine = new List();
  const a = await open("a", { machine });
  await expect(open("b", { machine })).rejects.toThrow("create a new one");
  await expect(open("a")).rejects.toMatchObject({ code: "RAFT_STORAGE_LOCKED" });
  await expect(open("b", { listen: a.address })).rejects.toMatchObject({ code: "EADDRINUSE" });
  await a.close();
  await expect(open("b", { directory: `${root}/a` })).rejects.toMatchObject({ code: "RAFT_WRONG_NODE" });
  expect(await (await open("a")).list()).toEqual([]);
});

it.each<[string, unknown]>([
  ["a signal in place of the options", AbortSignal.abort()],
  ["a timeout in place of the options", 1000],
  ["a misspelled option", { sginal: AbortSignal.abort() }],
])("refuses %s of a call", async (_, options) => {
  const a = await (await replicas()).open("a");
  await expect(a.execute("x", options as never)).rejects.toThrow(TypeError);
  await expect(a.read(() => {}, options as never)).rejects.toThrow(TypeError);
  expect(await a.list()).toEqual([]);
});

it("replicates a command of the largest size that the options allow", async () => {
  const { open } = await replicas();
  const raft = { maxEntryBytes: 15 << 20, maxMessageBytes: 15 << 20, electionTimeoutMs: 5_000 };
  const a = await open("a", { raft });
  const b = await open("b", { join: [a.address], raft });
  expect(await b.execute(Buffer.alloc(raft.maxEntryBytes - 256))).toBe(1);
});

it("says in the message why a snapshot has failed", async () => {
  const a = await (await replicas()).open("a", {
    machine: Object.assign(new List(), {
      apply() {
        return this.items.push(Infinity);
      },
    } as Partial<List> & ThisType<List>),
  });
  await a.execute("x");
  await expect(a.node.snapshot()).rejects.toThrow(/an item of a snapshot must be .* Infinity/);
});
