import { expect, it, onTestFinished, vi } from "vitest";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { AgreedLog } from "../src/agreement/agreed-log.ts";

it("a member whose report of its facts times out keeps running, and reports them again", async () => {
  await using cluster = await TestCluster.create("shared");
  const a = await cluster.start("a");
  const { agentAddress } = a.state.members.get("a")!;
  const propose = AgreedLog.prototype.proposeToCluster;
  let timeouts = 0;
  const spy = vi.spyOn(AgreedLog.prototype, "proposeToCluster");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: AgreedLog, command, options) {
    const isReport = command.kind === "update" && command.member.agentAddress === agentAddress;
    if (!isReport || timeouts > 0) return propose.call(this, command, options);
    timeouts++;
    const timeout = new AbortController();
    const proposal = propose.call(this, command, { signal: timeout.signal });
    timeout.abort(new DOMException("timed out", "TimeoutError"));
    return proposal;
  });

  const { nodeId, peerAddress, zone, weight, version, incarnation } = a.state.members.get("a")!;
  const member = { nodeId, peerAddress, zone, weight, version, incarnation, agentAddress: "127.0.0.1:1" };
  await a.consensus.propose({ kind: "update", member, atMs: Date.now() });
  await vi.waitFor(() => expect(timeouts).toBe(1), waiting);
  await vi.waitFor(() => {
    if (cluster.failures.length === 0) expect(a.state.members.get("a")!.agentAddress).toBe(agentAddress);
  }, waiting);
  expect(cluster.failures).toEqual([]);
});
