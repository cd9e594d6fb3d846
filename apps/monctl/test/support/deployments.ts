import { expect, vi } from "vitest";
import { BrokerProcess } from "../../../../tools/harness/broker-process.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { runToEnd } from "./run.ts";

/** The broker that commands are sent to. Disposing of it ends all brokers of its deployment. */
export type Deployed = Pick<BrokerProcess, "address" | "peerAddress" | "httpUrl" | "directory"> &
  AsyncDisposable;

/** What the tests of commands run against. */
export const deployments = ["a single broker", "a cluster"] as const;

/** Starts the broker `one`. In a cluster it follows the leader `zero`, so that its changes and reads go through the leader. */
export async function startDeployment(
  deployment: (typeof deployments)[number],
  args: readonly string[] = [],
): Promise<Deployed> {
  if (deployment === "a single broker")
    return await BrokerProcess.start({ args: ["--node-id", "one", ...args] });
  const member = (nodeId: string, ...how: string[]): Promise<BrokerProcess> =>
    BrokerProcess.start({ args: ["--node-id", nodeId, "--peer-port", "0", ...how, ...args] });
  await using started = new AsyncDisposableStack();
  const leader = started.use(await member("zero", "--bootstrap"));
  const broker = started.use(await member("one", "--join", leader.peerAddress));
  await vi.waitFor(async () => {
    const { stdout } = await runToEnd(["cluster", "members", "--broker", broker.address]);
    expect(stdout.match(/\bactive\b/g)).toHaveLength(2);
    // Rules, silences and settings are refused until the members have agreed on the version of their commands.
    expect((await runToEnd(["alert", "remove", "none", "--broker", broker.address])).code).toBe(3);
    expect(await broker.isReady()).toBe(true);
  }, waiting);
  const all = started.move();
  const { address, peerAddress, httpUrl, directory } = broker;
  return { address, peerAddress, httpUrl, directory, [Symbol.asyncDispose]: () => all.disposeAsync() };
}
