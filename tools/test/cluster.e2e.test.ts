import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { isFreePort, reservePorts } from "../harness/free-port.ts";
import { root } from "../setup.mjs";

const waiting = { timeout: 120_000, interval: 200 };

/** Returns a `--port` value for which all ports of a two-broker cluster are free. */
async function firstPort(): Promise<number> {
  while (true) {
    const ports = await reservePorts();
    if ((await Promise.all(ports.map(isFreePort))).every(Boolean)) return ports[0]!;
  }
}

/** Returns the ids of all descendants of a process. */
function descendantsOf(pid: number): number[] {
  const children = readdirSync("/proc").filter((name) => {
    if (!/^\d+$/.test(name)) return false;
    try {
      return readFileSync(`/proc/${name}/status`, "utf8").includes(`\nPPid:\t${pid}\n`);
    } catch {
      return false; // It has ended meanwhile.
    }
  });
  return children.map(Number).flatMap((child) => [child, ...descendantsOf(child)]);
}

/** The environment without the `MON_` variables of the test run. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !name.startsWith("MON_")),
);

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Runs a command as a reader would, in a shell. @returns what it prints */
async function shell(command: string): Promise<string> {
  return (await promisify(execFile)("sh", ["-c", command], { cwd: root, env: environment })).stdout;
}

describe.runIf(process.env.MON_TEST === "full" && process.platform === "linux")("npm run cluster", () => {
  it.each([
    // Ctrl-C signals the whole process group, whereas a service manager signals only npm.
    { store: "level", signal: "SIGINT", reaches: "group" },
    { store: "redis-cluster", signal: "SIGTERM", reaches: "npm" },
  ] as const)(
    "--store $store: two brokers with agents, until $signal",
    { timeout: 300_000 },
    async ({ store, signal, reaches }) => {
      const port = await firstPort();
      const folder = path.join(root, ".mon", `cluster${store === "level" ? "" : `-${store}`}-${port}`);
      onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
      const args = ["run", "cluster", "--", "--nodes", "2", "--store", store, "--port", `${port}`];
      const npm = spawn("npm", args, {
        cwd: root,
        env: environment,
        detached: true,
        stdio: ["ignore", "pipe", "pipe"],
      });
      const exited = once(npm, "exit");
      onTestFinished(async () => {
        npm.kill("SIGTERM");
        await exited;
      });
      let printed = "";
      const isUp = new Promise<void>((resolve) => {
        for (const stream of [npm.stdout, npm.stderr])
          stream.setEncoding("utf8").on("data", (text: string) => {
            printed += text;
            if (printed.includes("Ctrl-C ends it.")) resolve();
          });
      });
      await Promise.race([isUp, exited]);
      expect(printed).toContain("Ctrl-C ends it.");

      // The test runs the commands that the tool suggests to the user.
      const [variables, ...commands] = [...printed.matchAll(/^ {2}((?:export|npm) .+)$/gm)].map(
        ([, line]) => line!,
      );
      expect(commands).toHaveLength(2);
      const [members, values] = await vi.waitFor(async () => {
        const answers = await Promise.all(commands.map((command) => shell(`${variables}; ${command}`)));
        for (const hostId of ["host-1", "host-2"]) expect(answers[1]).toContain(hostId);
        return answers;
      }, waiting);
      for (const nodeId of ["n1", "n2"]) expect(members).toMatch(new RegExp(`${nodeId}.*active`));
      expect(values).toContain("system_cpu_load_average_1m");

      const started = descendantsOf(npm.pid!);
      expect(started.length).toBeGreaterThanOrEqual(4);
      process.kill(reaches === "group" ? -npm.pid! : npm.pid!, signal);
      await exited;
      await vi.waitFor(() => expect(started.filter(isRunning)).toEqual([]), waiting);
      expect(printed).not.toContain("ended with");
    },
  );
});
