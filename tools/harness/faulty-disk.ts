import { execFile } from "node:child_process";
import { rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

/** Each synced write waits until the fault ends, takes a second, or returns `EIO`. */
export type DiskFault = "hung" | "slow" | "failing";

/** Injects disk faults into processes through a preloaded library. */
export class FaultyDisks {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static isPossible(): boolean {
    return process.platform === "linux";
  }

  /** Compiles the library into a directory that the caller removes. */
  static async create(directory: string): Promise<FaultyDisks> {
    const source = join(import.meta.dirname, "faulty-disk.c");
    await promisify(execFile)("cc", ["-shared", "-fPIC", "-o", join(directory, "faulty-disk.so"), source]);
    return new FaultyDisks(directory);
  }

  /** Returns the environment variables for the process that uses a disk. */
  envOf(name: string): Record<string, string> {
    return { LD_PRELOAD: join(this.#directory, "faulty-disk.so"), MON_TOOLS_DISK_FAULT: this.#linkOf(name) };
  }

  async impair(name: string, fault: DiskFault): Promise<void> {
    await symlink(fault, this.#linkOf(name));
  }

  async repair(name: string): Promise<void> {
    await rm(this.#linkOf(name), { force: true });
  }

  #linkOf(name: string): string {
    return join(this.#directory, `${name}.fault`);
  }
}
