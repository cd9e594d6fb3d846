import { rm } from "node:fs/promises";
import type { RaftError } from "@mon/raft";
import { expect, it } from "vitest";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { until } from "../../../tools/harness/until.ts";
import { createCluster } from "../src/index.ts";
import { List, type Opened, replicas, rolesOf } from "./support.ts";

type Three = [Opened, Opened, Opened];
const secret = "0123456789abcdef0123456789abcdef";

it("forms one cluster from a common list, and refuses a member that has lost its disk until it is removed", async () => {
  const { open, root } = await replicas();
  const join = await freePorts(3);
  const at = (id: string) => open(id, { listen: join["abc".indexOf(id)]!, join });
  const [a, b, c] = (await Promise.all(["a", "b", "c"].map(at))) as Three;
  expect(await rolesOf(a)).toEqual(["a", "b", "c"]);
  expect(await c.execute("x")).toBe(1);

  await a.close();
  await rm(`${root}/a`, { recursive: true });
  await expect(at("a")).rejects.toThrow('call remove("a") on another replica');
  await expect(b.remove("z")).rejects.toMatchObject({ code: "RAFT_CHANGE_REFUSED" });
  await b.remove("a");
  expect(await (await at("a")).list()).toEqual(["x"]);
});

it("forms no second cluster after the loss of a disk, also while no member can be reached", async () => {
  const { open, root } = await replicas();
  const a = await open("a");
  const b = await open("b", { join: [a.address] });
  await Promise.all([a.close(), b.close()]);
  await expect(createCluster(`${root}/a`)).rejects.toThrow("call createCluster only once");
  await rm(`${root}/a`, { recursive: true });
  await expect(open("a")).rejects.toMatchObject({ code: "RAFT_NOT_MEMBER" });

  await createCluster(`${root}/a`);
  const join = [(await open("b")).address];
  await expect(open("a", { join })).rejects.toThrow("have a cluster already");
});

it("elects a leader that a member has never heard of", async () => {
  const { open } = await replicas();
  const a = await open("a");
  const b = await open("b", { join: [a.address] });
  const c = await open("c", { join: [a.address], listen: (await freePorts(1))[0]! });
  await c.close();
  const d = await open("d", { join: [b.address] });
  await a.leave();
  await d.execute("x");
  await b.close();

  const again = await open("c", { listen: c.address });
  expect(await d.execute("y")).toBe(2);
  expect(await again.list()).toEqual(["x", "y"]);
  expect(await rolesOf(d)).toEqual(["b", "c", "d"]);
});

it("follows a member that moves, and all of them if the list has their new addresses", async () => {
  const { open } = await replicas();
  const a = await open("a");
  const b = await open("b", { join: [a.address] });
  await b.close();
  const [moveTo, ...join] = await freePorts(3);
  const moved = await open("b", { listen: moveTo! });
  await moved.execute("x");
  expect(await a.members()).toMatchObject([{ address: a.address }, { address: moved.address }]);

  await Promise.all([a.close(), moved.close()]);
  const [first] = await Promise.all(
    ["a", "b"].map((id, at) => open(id, { listen: join[at]!, join, secret })),
  );
  expect(await first!.list()).toEqual(["x"]);
});

it("closes a replica that was removed, and does not remove the last one", async () => {
  const { open } = await replicas();
  const a = await open("a");
  const b = await open("b", { join: [a.address] });
  const closed = expect(b.closed).rejects.toMatchObject({ code: "RAFT_NOT_MEMBER" });
  await a.remove("b");
  await closed;
  await expect(a.leave()).rejects.toMatchObject({ code: "RAFT_CHANGE_REFUSED" });
  expect(await a.execute("x")).toBe(1);
});

it.each([
  ["another", "x".repeat(32)],
  ["no", undefined],
])("admits a replica with the secret, and reports one with %s secret", async (_, other) => {
  const { open } = await replicas();
  const a = await open("a", { secret, raft: { trailingEntries: 0 } });
  const abort = new AbortController();
  const onError = (error: RaftError) => abort.abort(error);
  const refused = open("x", { join: [a.address], secret: other, signal: abort.signal, onError });
  const reported = expect(refused).rejects.toThrow("Check that it is a replica with the same secret");
  await a.execute("x");
  await a.node.snapshot();
  const b = await open("b", { join: [a.address], secret });
  await reported;
  expect(await b.list()).toEqual(["x"]);
  expect(b.node.metrics.snapshotsInstalled).toBeGreaterThan(0);
  expect(await rolesOf(b)).toEqual(["a", "b"]);
});

it("gives no vote to a replica whose restore fails, and does not open it", async () => {
  const { open } = await replicas();
  const a = await open("a", { raft: { trailingEntries: 0 } });
  await a.execute("x");
  await a.node.snapshot();
  const restore = async (): Promise<void> => {
    // The leader has every chance to promote the replica: it has stored the log, and the leader goes on for an election timeout.
    await until("b has the log", () => a.node.status().progress[0]?.state === "replicate");
    const { ticks } = a.node.metrics;
    await until("the leader has ticked", () => a.node.metrics.ticks > ticks + 16);
    throw new Error("the disk is full");
  };
  const machine = Object.assign(new List(), { restore });
  await expect(open("b", { join: [a.address], machine })).rejects.toMatchObject({ code: "RAFT_FSM_FAILED" });
  expect(await a.execute("y")).toBe(2);
  expect(await rolesOf(a)).toEqual(["a", "b learns"]);

  expect(await rolesOf(await open("b", { join: [a.address] }))).toEqual(["a", "b"]);
});

it("refuses one of two new replicas with the same id", async () => {
  const { open, root } = await replicas();
  const a = await open("a");
  const twins = [1, 2].map((at) => open("d", { join: [a.address], directory: `${root}/d${at}` }));
  const refusals = (await Promise.allSettled(twins)).filter(({ status }) => status === "rejected");
  // The code depends on whether the other one has a vote already.
  expect(refusals).toMatchObject([
    { reason: { code: expect.stringMatching(/^RAFT_WRONG_(NODE|INCARNATION)$/) } },
  ]);
  expect(await (await Promise.any(twins)).execute("x")).toBe(1);
});

it("refuses the id of a learner that is still catching up", async () => {
  const { open, root } = await replicas();
  const a = await open("a", { raft: { trailingEntries: 0 } });
  await a.execute("x");
  await a.node.snapshot();
  const [restoring, restored] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const restore = (): Promise<void> => {
    restoring.resolve();
    return restored.promise;
  };
  const first = open("d", { join: [a.address], machine: Object.assign(new List(), { restore }) });
  await restoring.promise;
  const second = open("d", { join: [a.address], directory: `${root}/twin` }).finally(restored.resolve);
  await expect(second).rejects.toThrow("has the id d too");
  expect(await rolesOf(await first)).toEqual(["a", "d"]);
});

it("reports no error while replicas start and join", async () => {
  const { open } = await replicas();
  const join = await freePorts(3);
  const codes: string[] = [];
  const onError = ({ code }: RaftError) => codes.push(code);
  await Promise.all(["a", "b", "c"].map((id, at) => open(id, { listen: join[at]!, join, onError })));
  expect(codes).not.toContain("RAFT_STOPPED");
});

it("names the secret when a member restarts with another one", async () => {
  const { open } = await replicas();
  const a = await open("a", { secret });
  const b = await open("b", { join: [a.address], secret });
  await b.close();
  const reported = Promise.withResolvers<RaftError>();
  await open("b", { secret: "x".repeat(32), onError: reported.resolve });
  expect((await reported.promise).message).toBe(
    "a cannot be reached: the TLS handshake failed. Check that it is a replica with the same secret",
  );
});
