import { readFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { InstalledPackage } from "./packages.ts";
import { Program, startBroker, type Usage } from "./program.ts";

/** The resource usage of one way to run the agent. */
export interface AgentUsage {
  readonly title: string;
  /** The usage at the default report interval. */
  readonly usual: Usage;
  /** The usage of an agent that reports five times a second, which approximates that of a long-running one. */
  readonly aged: Usage;
}

/** Measures real agents that report to a broker: one from each package, and one with the environment of the systemd unit. */
export async function measureAgents(
  [product, alone]: readonly InstalledPackage[],
  scratch: string,
  { warmMs, stretchMs }: { readonly warmMs: number; readonly stretchMs: number },
): Promise<AgentUsage[]> {
  await using stack = new AsyncDisposableStack();
  const { grpc: url } = await stack.use(startBroker(product!.folder, path.join(scratch, "agents"))).serving();
  const ways = [
    { title: `\`${alone!.name}\``, folder: alone!.folder, env: {} },
    { title: `\`${product!.name}\``, folder: product!.folder, env: {} },
    { title: "systemd", folder: product!.folder, env: unitEnvironment(product!.folder) },
  ];
  const agents = ways.map(({ folder, env }, index) =>
    ["15s", "200ms"].map((interval) => {
      const args = ["--broker", url, "--host-id", `agent-${index}-${interval}`, "--interval", interval];
      args.push("--data-dir", path.join(scratch, `agent-${index}-${interval}`));
      return stack.use(new Program(folder, "mon-agent", args, { env }));
    }),
  );
  await sleep(warmMs);
  const stretches = agents.map((pair) => pair.map((agent) => agent.measure()));
  await sleep(stretchMs);
  return stretches.map(([usual, aged], index) => ({
    title: ways[index]!.title,
    usual: usual!(),
    aged: aged!(),
  }));
}

function unitEnvironment(installed: string): NodeJS.ProcessEnv {
  const unit = readFileSync(path.join(installed, "systemd", "mon-agent.service"), "utf8");
  const assignments = (/^Environment=(.*)$/m.exec(unit)?.[1] ?? "").matchAll(/"(\w+)=([^"]*)"|(\w+)=(\S*)/g);
  return Object.fromEntries(Array.from(assignments, (match) => [match[1] ?? match[3], match[2] ?? match[4]]));
}
