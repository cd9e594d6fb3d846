import { spawn } from "node:child_process";
import { realpath, stat } from "node:fs/promises";
import path from "node:path";
import { CapturedOutput, type ScriptReading } from "@mon/hostmgr/internal";
import { HostIoError } from "./errors.ts";

/** A program to run. */
export interface Script {
  /** The absolute path of the program. */
  readonly path: string;
  readonly args: readonly string[];
}

/** The user that a program runs as. */
export interface ScriptUser {
  readonly uid: number;
  readonly gid: number;
}

/** How long output is read after the program has exited, in milliseconds: another process may keep the pipe open. */
const drainMs = 200;

/**
 * Runs a program without a shell, in a new process group, with a minimal environment. When the program exits, or the signal
 * aborts, the whole group is killed; processes that left the group survive. At most 4 KB of the output are kept.
 *
 * @param folders - folders with programs that may be run, compared after links are resolved
 * @param user - the user to run as, without supplementary groups. Default: the user of this process
 * @throws {HostIoError} HOST_IO_REFUSED_SCRIPT, HOST_IO_NO_SCRIPT; or the signal's reason
 */
export async function runOnce(
  script: Script,
  folders: readonly string[],
  signal: AbortSignal,
  user?: ScriptUser,
): Promise<ScriptReading> {
  const file = await allowedFile(script.path, folders);
  signal.throwIfAborted();
  try {
    return await run(file, script.args, signal, user);
  } catch (error) {
    if (signal.aborted) throw signal.reason;
    throw HostIoError.from(error, "HOST_IO_NO_SCRIPT");
  }
}

/** Resolves links, and checks that the program may be run. */
async function allowedFile(file: string, folders: readonly string[]): Promise<string> {
  const refuse = (reason: string): HostIoError =>
    new HostIoError("HOST_IO_REFUSED_SCRIPT", `${file} ${reason}`);
  if (!path.isAbsolute(file)) throw refuse("is not an absolute path");
  try {
    const real = await realpath(file);
    const roots = await Promise.all(folders.map((folder) => realpath(folder)));
    const root = roots.find((each) => real.startsWith(`${each}${path.sep}`));
    if (root === undefined) throw refuse("is in no allowed folder");
    const uid = process.getuid?.();
    // A user who can change or replace the program could run anything as the user of this process.
    for (let each = real; ; each = path.dirname(each)) {
      const { mode, uid: owner } = await stat(each);
      if ((mode & 0o022) !== 0 || (owner !== 0 && owner !== uid))
        throw refuse(`can be changed by other users: check the owner and mode of ${each}`);
      if (each === root) break;
    }
    return real;
  } catch (error) {
    throw HostIoError.from(error, "HOST_IO_NO_SCRIPT");
  }
}

function run(
  file: string,
  args: readonly string[],
  signal: AbortSignal,
  user: ScriptUser | undefined,
): Promise<ScriptReading> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      shell: false,
      // Makes the program the leader of a new process group.
      detached: true,
      cwd: "/",
      env: { PATH: "/usr/local/bin:/usr/bin:/bin", LANG: "C.UTF-8" },
      stdio: ["ignore", "pipe", "pipe"],
      ...user,
    });
    const output = new CapturedOutput();
    let timer: NodeJS.Timeout | undefined;
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
      killGroup(child.pid);
      child.stdout.destroy();
      child.stderr.destroy();
    };
    const abort = (): void => {
      end();
      reject(signal.reason);
    };
    signal.addEventListener("abort", abort, { once: true });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => output.add(chunk));
      // Pipe errors are ignored, because the exit code decides the result.
      stream.on("error", () => {});
    }
    child.once("error", (error) => {
      end();
      reject(HostIoError.from(error, "HOST_IO_NO_SCRIPT"));
    });
    const done = (code: number | null, endedBy: NodeJS.Signals | null): void => {
      end();
      resolve({ exitCode: code ?? undefined, signal: endedBy ?? undefined, output: output.text() });
    };
    // Processes that the program started may keep its pipes open: kill the group, and wait only briefly for the rest of the
    // output.
    child.once("exit", (code, endedBy) => {
      killGroup(child.pid);
      timer = setTimeout(() => done(code, endedBy), drainMs);
    });
    child.once("close", done);
  });
}

function killGroup(pid: number | undefined): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // The group has no processes left.
  }
}
