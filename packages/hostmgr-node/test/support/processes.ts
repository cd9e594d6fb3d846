import { readdir, readFile } from "node:fs/promises";

/** Returns the processes whose command line contains a string, with their command lines. */
export async function processesWith(text: string): Promise<{ pid: number; command: string }[]> {
  const pids = (await readdir("/proc")).map(Number).filter((pid) => pid > 0);
  const all = pids.map(async (pid) => ({
    pid,
    // A process that has exited meanwhile has no command line.
    command: await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => ""),
  }));
  return (await Promise.all(all)).filter(({ command }) => command.includes(text));
}
