import { execFile } from "node:child_process";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { TempDirectory } from "./temp-directory.ts";

const run = promisify(execFile);

/** Whether file systems can be mounted, which requires root. */
export const hasSmallDisks: boolean = process.getuid?.() === 0 && process.platform === "linux";

/** A small file system that is unmounted when disposed. */
export class SmallDisk implements AsyncDisposable {
  readonly #temp: TempDirectory;

  private constructor(temp: TempDirectory) {
    this.#temp = temp;
  }

  static async mount(mebibytes: number): Promise<SmallDisk> {
    const temp = await TempDirectory.create();
    await run("mount", ["-t", "tmpfs", "-o", `size=${mebibytes}m`, "tmpfs", temp.path]);
    return new SmallDisk(temp);
  }

  get path(): string {
    return this.#temp.path;
  }

  /** Uses up all free space. */
  async fill(): Promise<void> {
    const ballast = await open(this.#ballast, "a");
    try {
      // Finish with writes of one page, so that no free page remains.
      for (const bytes of [1_048_576, 4_096]) {
        try {
          for (;;) await ballast.write(new Uint8Array(bytes));
        } catch (error) {
          if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
        }
      }
    } finally {
      await ballast.close();
    }
  }

  /** Frees the space that {@link fill} used. */
  async free(): Promise<void> {
    await rm(this.#ballast);
  }

  /** Remounts the file system. No file may be open for writing. */
  async makeReadOnly(): Promise<void> {
    await run("mount", ["-o", "remount,ro", this.path]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await run("umount", ["--lazy", this.path]);
    await this.#temp[Symbol.asyncDispose]();
  }

  get #ballast(): string {
    return join(this.path, "ballast");
  }
}
