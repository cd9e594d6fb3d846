/** Runs three processes of main.ts, kills each in turn, and then replaces one by a fourth. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";

const cwd = await mkdtemp(`${tmpdir()}/kv-raft-`);
const servers = Array.from({ length: 8 }, () => createServer().listen(0, "127.0.0.1"));
await Promise.all(servers.map((server) => once(server, "listening")));
const ports = servers.map((server) => String((server.address() as AddressInfo).port));
for (const server of servers) server.close();

const ids = ["a", "b", "c", "d"];
const httpPort = (id: string) => ports[4 + ids.indexOf(id)]!;
const running = new Map<string, ChildProcess>();
process.once("exit", () => {
  for (const child of running.values()) child.kill("SIGKILL");
});

async function start(id: string): Promise<void> {
  const args = [id, httpPort(id), ports[ids.indexOf(id)]!, ...ports.slice(0, 3)];
  const child = fork(`${import.meta.dirname}/main.ts`, args, {
    cwd,
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  running.set(id, child);
  await once(child.stdout!, "data");
}

async function end(id: string, signal: NodeJS.Signals): Promise<void> {
  running.get(id)!.kill(signal);
  await once(running.get(id)!, "exit");
}

async function colour(id: string, value?: string): Promise<string> {
  const init = value === undefined ? {} : { method: "PUT", body: value };
  return await (await fetch(`http://127.0.0.1:${httpPort(id)}/colour`, init)).text();
}

await once(fork(`${import.meta.dirname}/create.ts`, ["a"], { cwd }), "exit");
await Promise.all(["a", "b", "c"].map(start));
for (const [victim, writer, value] of [
  ["a", "b", "red"],
  ["b", "c", "green"],
  ["c", "a", "blue"],
] as const) {
  await end(victim, "SIGKILL");
  await colour(writer, value);
  await start(victim);
  console.log(`${victim} was killed while ${writer} wrote ${value}, and reads ${await colour(victim)}`);
}

await start("d");
await end("a", "SIGUSR2");
await end("b", "SIGKILL");
console.log(`d has replaced a, b is killed, and d reads ${await colour("d")}`);

await Promise.all(["c", "d"].map((id) => end(id, "SIGTERM")));
await rm(cwd, { recursive: true });
