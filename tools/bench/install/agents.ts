import { readFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { InstalledPackage } from "./packages.ts";
import { Program, startBroker, type Usage } from "./program.ts";

/** What one way to run the agent takes. */
export interface AgentUsage {
  readonly title: string;
  /** At the usual interval. */
  readonly usual: Usage;
  /** Of an agent that reported five times a second: what the usual one grows to. */
  readonly aged: Usage;
}

/** Runs real agents beside a broker of their own: of each package, and with the environment of the systemd unit. */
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
