import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { root } from "../../setup.mjs";

const env = { HOME: "/root", PATH: "/opt/harness/bin:/opt/bin:/usr/bin:/bin:/usr/sbin:/sbin" };
const run = promisify(execFile);
const bootTimeoutMs = 300_000;
/** The hierarchies of control groups that systemd uses: that of version 2, or those that it has beside the controllers of version 1. */
const hierarchies = ["", "/systemd", "/unified"]
  .map((name) => `/sys/fs/cgroup${name}`)
  .filter((folder) => existsSync(`${folder}/cgroup.procs`));

/** A Linux machine with systemd and its own network, users and disk, on which the built package is installed. It needs root. */
export class Machine {
  readonly name: string;
  readonly #folder: string;
  readonly #networkNamespace: string;
  readonly #cgroups: readonly string[];
  #running: { readonly container: ChildProcess; initPid: string } | undefined;

  /** Whether this machine has `systemd-nspawn` and control groups. */
  static get isPossible(): boolean {
    return existsSync("/usr/bin/systemd-nspawn") && hierarchies.length > 0;
  }

  /** @param folder - holds the disks of all machines, and their common `hosts` file. Each machine has it at `/machines`. */
  constructor(name: string, folder: string, networkNamespace: string) {
    this.name = name;
    this.#folder = folder;
    this.#networkNamespace = networkNamespace;
    this.#cgroups = hierarchies.map((hierarchy) => `${hierarchy}/${name}-${process.pid}`);
  }

  /** Starts the machine and its enabled services. */
  async boot(): Promise<void> {
    const script = path.join(import.meta.dirname, "boot.sh");
    const files = [
      process.execPath,
      path.join(root, "apps/mon/dist"),
      this.#networkNamespace,
      ...this.#cgroups,
    ];
    const args = ["--pdeathsig=TERM", "unshare", "--mount", script, this.#folder, this.name, ...files];
    const container = spawn("setpriv", args, { env, stdio: ["ignore", "ignore", "pipe"] });
    const errors = text(container.stderr);
    const running = { container, initPid: "" };
    this.#running = running;
    for (const startMs = performance.now(); performance.now() - startMs < bootTimeoutMs; await delay(200)) {
      if (container.exitCode !== null) throw new Error(`${this.name} did not boot: ${await errors}`);
      const children = await readFile(`/proc/${container.pid}/task/${container.pid}/children`, "utf8").catch(
        () => "",
      );
      const [pid = ""] = children.split(" ");
      // Other children come first, while the container is being set up.
      if ((await readFile(`/proc/${pid}/comm`, "utf8").catch(() => "")) !== "systemd\n") continue;
      running.initPid = pid;
      const state = await this.run("systemctl is-system-running --wait || true").catch(() => "");
      if (/^(running|degraded)$/m.test(state)) return;
    }
    throw new Error(`${this.name} did not boot within ${bootTimeoutMs} ms`);
  }

  /** Runs commands as root in `/root`. Exported variables last from one call to the next. @returns the standard output */
  async run(commands: string): Promise<string> {
    const enter = ["--target", this.#running!.initPid, "--all", "--root", "--wd"];
    const script = `cd; touch .exports; . ./.exports\n${commands}\nexport -p > ~/.exports`;
    return (await run("nsenter", [...enter, "bash", "-ec", script], { env })).stdout;
  }

  /** Kills all its processes at once. */
  async kill(): Promise<void> {
    if (this.#running === undefined) return;
    const { container, initPid } = this.#running;
    this.#running = undefined;
    if (container.exitCode === null) {
      const exited = once(container, "exit");
      if (initPid !== "") process.kill(Number(initPid), "SIGKILL");
      else container.kill("SIGKILL");
      await exited;
    }
    for (const cgroup of this.#cgroups.filter(existsSync))
      await run("find", [cgroup, "-depth", "-type", "d", "-delete"]);
  }
}
