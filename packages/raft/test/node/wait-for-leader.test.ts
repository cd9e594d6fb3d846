import { expect, it } from "vitest";
import { Trio } from "./trio.ts";

it.each([[["a"]], [["a", "b", "c"]]])("resolves when the leader of %j accepts changes", async (ids) => {
  await using trio = new Trio({}, ids);
  for (const id of ids) await trio.make(id).start();
  const node = trio.get("a");
  const conf = await trio.run(node.waitForLeader().then((id) => trio.get(id).addLearner("d")));
  expect(conf.learners).toEqual(["d"]);
  // The clock stands still here, so a known leader is returned without a turn of work.
  expect(await node.waitForLeader()).toBe(node.status().leaderId);
});

it("rejects when the signal aborts or the node stops", async () => {
  await using trio = new Trio();
  const node = trio.make("a");
  await expect(node.waitForLeader()).rejects.toMatchObject({ code: "RAFT_STOPPED" });
  await node.start();
  const abort = new AbortController();
  const aborted = node.waitForLeader({ signal: abort.signal });
  const stopped = node.waitForLeader().catch((error: unknown) => error);
  abort.abort();
  await expect(aborted).rejects.toMatchObject({ name: "AbortError" });
  await trio.run(node.stop());
  expect(await stopped).toMatchObject({ code: "RAFT_STOPPED" });
});
