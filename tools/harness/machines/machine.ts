import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { root } from "../../setup.mjs";
import type { Network } from "../network.ts";

const env = { HOME: "/root", PATH: "/opt/harness/bin:/opt/bin:/usr/bin:/bin:/usr/sbin:/sbin" };

/** A simulated Linux machine with its own network, processes, users and disk, on which the built package is installed. It needs root. */
export class Machine {
  readonly name: string;
  readonly #folder: string;
  readonly #network: Network;
  #running: { readonly unshare: ChildProcess; readonly initPid: string } | undefined;

  /** @param folder - holds the disks of all machines, and their common `hosts` file. Each machine has it at `/machines`. */
  constructor(name: string, folder: string, network: Network) {
    this.name = name;
    this.#folder = folder;
    this.#network = network;
  }

  /** Starts the machine and its enabled services. */
  async boot(): Promise<void> {
    const [program, ...args] = this.#network.commandOf(this.name, [
      ...["setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--uts", "--pid", "--kill-child"],
      path.join(import.meta.dirname, "boot.sh"),
      ...[this.#folder, this.name, process.execPath, path.join(root, "apps/mon/dist")],
    ]);
    const unshare = spawn(program!, args, { env, stdio: ["ignore", "pipe", "pipe"] });
    const errors = text(unshare.stderr);
    await Promise.race([once(unshare.stdout, "data"), once(unshare, "exit")]);
    if (unshare.exitCode !== null) throw new Error(`${this.name} did not boot: ${await errors}`);
    const children = await readFile(`/proc/${unshare.pid}/task/${unshare.pid}/children`, "utf8");
    this.#running = { unshare, initPid: children.trim() };
  }

  /** Runs commands as root in `/root`. Exported variables last from one call to the next. @returns the standard output */
  async run(commands: string): Promise<string> {
    const enter = [
      "--target",
      this.#running!.initPid,
      "--mount",
      "--uts",
      "--net",
      "--pid",
      "--root",
      "--wd",
    ];
    const script = `cd; touch .exports; . ./.exports\n${commands}\nexport -p > ~/.exports`;
    const { stdout } = await promisify(execFile)("nsenter", [...enter, "bash", "-ec", script], { env });
    return stdout;
  }

  /** Kills all its processes at once. */
  async kill(): Promise<void> {
    if (this.#running === undefined) return;
    const { unshare, initPid } = this.#running;
    this.#running = undefined;
    process.kill(Number(initPid), "SIGKILL");
    await once(unshare, "exit");
  }
}
