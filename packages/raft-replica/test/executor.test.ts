import { type Entry, RaftError, type RaftErrorCode, type Status, withSessions } from "@mon/raft";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { Executor } from "../src/executor.ts";
import { fsmOf } from "../src/machine-fsm.ts";
import { List } from "./support.ts";

/** What happens to a proposal: whether it is applied, whether by a snapshot, and with which error it ends. */
interface Attempt {
  readonly applied?: "here" | "in a snapshot";
  readonly error?: RaftErrorCode;
}

/** Creates an executor whose proposals have these fates. The last one repeats. */
function scripted(...attempts: Attempt[]) {
  const clock = new VirtualClock();
  const list = new List();
  let attempt: Attempt = {};
  let index = 1;
  const isFenced = attempts[0]?.error === "RAFT_FENCED";
  const fsm = withSessions(
    fsmOf(list, (tag, outcomes) => {
      if (attempt.applied === "here") executor.applied(tag, outcomes);
    }),
  );
  const executor: Executor = new Executor({
    clock,
    id: Buffer.alloc(8),
    timeoutMs: 1_000,
    maxEntryBytes: 1_000,
    node: {
      status: () => ({ applied: index, rebuildFrom: isFenced ? index : undefined }) as Status,
      waitForLeader: async () => "a",
      async propose(data) {
        attempt = attempts.shift() ?? attempt;
        const entry: Entry = { index: ++index, term: 1, type: "command", data, timestampMs: 0 };
        const [result] = attempt.applied === undefined ? [] : await fsm.apply([entry]);
        if (attempt.error !== undefined) throw new RaftError(attempt.error, "scripted");
        return { index, term: 1, result: result! };
      },
    },
  });
  /** Returns the result of a command, or the code or name of its error. */
  const outcome = async (command: string, signal?: AbortSignal): Promise<unknown> => {
    const done = executor
      .execute(command, signal)
      .catch(({ code, name }) => (typeof code === "string" ? code : name));
    await clock.advance(1_200);
    return await done;
  };
  return { clock, executor, list, outcome, attempts };
}

const unknown = "RAFT_OUTCOME_UNKNOWN";

it.each<[string, Attempt[]]>([
  ["refused", [{ error: "RAFT_NOT_LEADER" }, { error: "RAFT_PROPOSAL_LOST" }]],
  ["lost without an answer", [{ error: unknown }, { error: "RAFT_NOT_LEADER" }]],
  ["applied without an answer", [{ applied: "here", error: unknown }]],
])("applies a command once that is first %s", async (_, first) => {
  const { list, outcome } = scripted(...first, { applied: "here" });
  expect([await outcome("x"), await outcome("y")]).toEqual([1, 2]);
  expect(list.items).toEqual(["x", "y"]);
});

it("applies a command once that reaches this replica in a snapshot, and says that its result is unavailable", async () => {
  const { list, outcome } = scripted(
    { applied: "in a snapshot", error: unknown },
    { error: "RAFT_NOT_LEADER" },
    { applied: "here" },
  );
  expect([await outcome("x"), await outcome("y")]).toEqual(["RAFT_RESULT_UNAVAILABLE", 2]);
  expect(list.items).toEqual(["x", "y"]);
});

it.each([
  ["RAFT_NOT_LEADER", "RAFT_TIMEOUT"],
  [unknown, unknown],
] as const)("gives up after repeated %s with %s, and goes on with the next command", async (error, code) => {
  const { list, outcome, attempts } = scripted({ error });
  expect(await outcome("x")).toBe(code);
  attempts.push({ applied: "here" });
  expect(await outcome("y")).toBe(1);
  expect(list.items).toEqual(["y"]);
});

it("does not propose a command that is aborted while it waits", async () => {
  const { list, outcome } = scripted({ applied: "here" });
  const abort = new AbortController();
  const aborted = outcome("x", abort.signal);
  abort.abort();
  expect([await aborted, await outcome("y")]).toEqual(["AbortError", 1]);
  expect(list.items).toEqual(["y"]);
});

it("limits the commands that wait, and leaves no timer when it stops", async () => {
  const { clock, executor } = scripted({ error: "RAFT_NOT_LEADER" });
  const all = Array.from({ length: 65_537 }, () => executor.execute(0, undefined).catch(({ code }) => code));
  executor.stop(undefined);
  expect((await Promise.all(all)).slice(-2)).toEqual(["RAFT_STOPPED", "RAFT_OVERLOADED"]);
  await clock.advance(0);
  expect(clock.timers).toBe(0);
});

it("names the diverged state, and not a missing majority, when a command times out on a fenced replica", async () => {
  const { clock, executor } = scripted({ error: "RAFT_FENCED" });
  const failed = executor.execute("x", undefined).catch((error: unknown) => error);
  await clock.advance(1_200);
  expect(await failed).toMatchObject({
    code: "RAFT_TIMEOUT",
    message: expect.stringMatching(/^the command was not applied: the state of this replica differs/),
  });
});
