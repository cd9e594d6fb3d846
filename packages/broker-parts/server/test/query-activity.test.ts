import { create } from "@bufbuild/protobuf";
import { Code, ConnectError, createContextValues, type HandlerContext } from "@connectrpc/connect";
import { ListQueriesRequestSchema, QueryState } from "@mon/proto";
import { QueryRunner } from "@mon/query-node";
import { type Caller, ConcurrencyLimiter, connectionKey } from "@mon/rpc";
import { expect, it, vi } from "vitest";
import { type QueryActivityDeps, QueryActivityNode } from "../src/query-activity/query-activity-node.ts";
import { QueryLog } from "../src/query-activity/query-log.ts";
import { guardedQuery } from "../src/services/guarded-query.ts";

const never = new AbortController().signal;

function setUp(cluster?: QueryActivityDeps["cluster"]) {
  const limiter = new ConcurrencyLimiter(1, "queries");
  const log = new QueryLog("a", () => 1e12);
  const runner = new QueryRunner({
    limiter,
    draining: never,
    limits: { samplesMax: 1e6 },
    onEnd: (query) => log.record(query),
  });
  const begin = (text: string, durationMs = 0) => {
    const query = runner.begin({ api: "test", text, timeoutMs: 60_000 });
    vi.spyOn(query, "durationMs", "get").mockReturnValue(durationMs);
    return query;
  };
  return { limiter, runner, begin, node: new QueryActivityNode({ runner, log, cluster }) };
}

it("keeps slow queries and those that were refused memory", async () => {
  const { begin, node } = setUp();
  begin("fast", 999)[Symbol.dispose]();
  begin("slow", 1_000)[Symbol.dispose]();
  const large = begin("large");
  await expect(large.run(async () => large.newMeter().hold(2 ** 30))).rejects.toThrow("MiB of memory");
  large[Symbol.dispose]();
  expect((await node.list()).recent).toMatchObject([
    { text: "slow", state: QueryState.FINISHED },
    { text: "large", state: QueryState.FAILED },
  ]);
});

it("bounds the lists and the length of a query", async () => {
  const { begin, node } = setUp();
  for (let i = 0; i < 205; i++) {
    begin(`${i}`, 1_000)[Symbol.dispose]();
    begin("€".repeat(1_000));
  }
  const { running, recent, missing } = await node.list();
  expect([running.length, recent.length, missing]).toEqual([200, 100, ["a has 5 newer queries"]]);
  expect([running[0]!.text, recent[0]!.text]).toEqual([`${"€".repeat(682)}…`, "105"]);
});

it("frees the slot of a cancelled stream whose caller has stopped reading", async () => {
  const { begin, node, limiter } = setUp();
  const query = begin("stream");
  const parts = query.stream(async function* () {
    yield* [1, 2];
  });
  await parts.next();
  expect(limiter.inside).toBe(1);
  await node.cancel(query.id);
  expect(limiter.inside).toBe(0);
  await expect(parts.next()).rejects.toThrow("cancelled by an admin");
  query[Symbol.dispose]();
  expect(await node.list()).toMatchObject({ running: [], recent: [{ state: QueryState.CANCELLED }] });
});

it("names the members that are older or do not respond", async () => {
  const { node } = setUp({
    nodeId: "a",
    state: {
      members: new Map(["a", "b", "c", "d"].map((id) => [id, { state: id === "d" ? "left" : "active" }])),
    },
    peer(id) {
      throw new ConnectError("refused", id === "b" ? Code.Unimplemented : Code.Unavailable);
    },
  });
  expect((await node.list()).missing).toEqual([
    expect.stringContaining("b did not respond"),
    "c did not respond: refused",
  ]);
  await expect(node.cancel("1")).rejects.toMatchObject({ code: Code.Unavailable });
});

it("does not start the work of guardedQuery without a slot", async () => {
  const { limiter } = setUp();
  limiter.enter();
  const work = vi.fn();
  await expect(guardedQuery({ limiter, timeoutMs: 1 }, never, work)).rejects.toMatchObject({
    code: Code.DeadlineExceeded,
  });
  expect(work).not.toHaveBeenCalled();
});

it.each([
  ["admin", { caller: "token:1", address: "127.0.0.1" }],
  ["reader", { caller: "", address: "" }],
])("shows callers only to admins: %s", async (role, expected) => {
  const { runner, node } = setUp();
  const caller = { name: "token:1", address: "127.0.0.1", role } as Caller;
  const call = { api: "test", text: "up", timeoutMs: 60_000, caller };
  runner.begin(call);
  const cancelled = runner.begin(call);
  cancelled.cancel("test");
  cancelled[Symbol.dispose]();
  const values = createContextValues().set(connectionKey, { ...connectionKey.defaultValue, caller });
  const list = await node.service.listQueries(create(ListQueriesRequestSchema), { values } as HandlerContext);
  expect(list).toMatchObject({ running: [expected], recent: [expected] });
});
