import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterEach, describe, expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { readAll } from "./contents.ts";
import { openStore, temporaryDirectory } from "./directory.ts";

const run = promisify(execFile);
const child = fileURLToPath(new URL("kill-child.ts", import.meta.url));
const canMount = process.getuid?.() === 0 && existsSync("/dev/loop-control");
const seed = Number(process.env.SEED ?? 20261123);
const cuts = seededCount(2, 4);
const mounts = new Set<string>();

afterEach(async () => {
  for (const mount of mounts) await unmount(mount);
});

/** Mounts a file system image. It has what was synced, plus whatever the kernel wrote back by itself. */
async function mounted(image: string): Promise<string> {
  const directory = `${image}.mounted`;
  await mkdir(directory);
  await run("mount", ["-o", "loop,noatime,commit=300", image, directory]);
  mounts.add(directory);
  return directory;
}

async function unmount(directory: string): Promise<void> {
  await run("umount", ["--lazy", directory]);
  mounts.delete(directory);
}

async function newDisk(): Promise<string> {
  const image = join(await temporaryDirectory(), "disk");
  await run("truncate", ["--size", "64M", image]);
  await run("mkfs.ext4", ["-q", image]);
  return image;
}

/** A process that writes, and the reports whose writes it has had acknowledged. */
class Writing {
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  #ledger = "";

  constructor(directory: string, layout: string) {
    const args = ["--conditions=@mon/source", child, directory, "1000000", layout];
    this.#process = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    this.#process.stdout!.setEncoding("utf8").on("data", (text: string) => {
      this.#ledger += text;
    });
    this.#exited = once(this.#process, "exit");
  }

  /** The acknowledged numbers. A last line without a line break may be truncated, and is ignored. */
  get acked(): number[] {
    return this.#ledger.slice(0, this.#ledger.lastIndexOf("\n")).split("\n").map(Number);
  }

  async ack(count: number): Promise<void> {
    const target = this.acked.length + count;
    while (this.acked.length < target) {
      await Promise.race([once(this.#process.stdout!, "data"), this.#exited]);
      if (this.#process.exitCode !== null) throw new Error("expected a process that writes, it has ended");
    }
  }

  /** Stops the process, and waits until it has no I/O in progress. */
  async freeze(): Promise<void> {
    this.#process.kill("SIGSTOP");
    const tasks = `/proc/${this.#process.pid}/task`;
    for (let isStill = false; !isStill; await setImmediate()) {
      const stats = await Promise.all(
        (await readdir(tasks)).map((id) => readFile(join(tasks, id, "stat"), "utf8")),
      );
      isStill = stats.every((stat) => stat.slice(stat.lastIndexOf(")")).startsWith(") T"));
    }
  }

  goOn(): void {
    this.#process.kill("SIGCONT");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#exited;
  }
}

const sectorBytes = 512;

/** The possible states of a sector that was written but not synced. */
const fates: Readonly<Record<string, (synced: Buffer, written: Buffer, random: () => number) => Buffer>> = {
  "not there": (synced) => synced,
  "there or not": (synced, written, random) => (random() < 0.5 ? synced : written),
  zeros: (synced, written, random) => (random() < 0.5 ? written : Buffer.alloc(synced.length)),
  flipped: (_, written, random) => {
    const flipped = Buffer.from(written);
    if (random() < 0.5) flipped[Math.floor(random() * flipped.length)]! ^= 1 << Math.floor(random() * 8);
    return flipped;
  },
};

/** Applies the unsynced changes in `live` to the files in `synced`, sector by sector. */
async function tear(synced: string, live: string, fate: string, random: () => number): Promise<void> {
  for (const entry of await readdir(synced, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    const written = join(live, path.slice(synced.length));
    if (!entry.isFile() || !existsSync(written)) continue;
    const [before, after] = [await readFile(path), await readFile(written)];
    const length = Math.max(before.length, after.length);
    const whole = [before, after].map((bytes) => Buffer.concat([bytes, Buffer.alloc(length - bytes.length)]));
    const torn: Buffer[] = [];
    for (let at = 0; at < length; at += sectorBytes) {
      const [old, now] = whole.map((bytes) => bytes.subarray(at, at + sectorBytes)) as [Buffer, Buffer];
      // The bytes before the new ones stay intact, because a disk writes a sector atomically.
      const from = old.findIndex((byte, i) => byte !== now[i]);
      if (from < 0) torn.push(old);
      else torn.push(old.subarray(0, from), fates[fate]!(old.subarray(from), now.subarray(from), random));
    }
    const end = fate === "not there" ? before.length : length;
    await writeFile(path, Buffer.concat(torn).subarray(0, end));
  }
}

// Simulating a disk that loses unsynced data needs a loop device, which needs root.
describe.runIf(canMount)("a power cut at any moment of writing, settling, packing and trimming", () => {
  it.each(["chunks", "segments"])(
    "leaves every acknowledged report, whatever becomes of what was not synced (P1): %s",
    async (layout) => {
      let state = seed;
      const random = (): number => {
        state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
        return state / 2 ** 32;
      };
      const image = await newDisk();
      const disk = await mounted(image);
      await using writing = new Writing(join(disk, "db"), layout);
      for (let cut = 0; cut < cuts; cut++) {
        await writing.ack(1 + Math.floor(random() * 1_500));
        const { acked } = writing;
        await writing.freeze();
        const place = await temporaryDirectory();
        await cp(image, join(place, "disk"));
        await cp(join(disk, "db"), join(place, "live"), { recursive: true });
        const after = await mounted(join(place, "disk"));
        await cp(join(after, "db"), join(place, "left"), { recursive: true });
        await unmount(after);
        for (const fate of Object.keys(fates)) {
          const directory = join(place, fate);
          await cp(join(place, "left"), directory, { recursive: true });
          await tear(directory, join(place, "live"), fate, random);
          const store = await openStore(directory);
          const found = new Set<number>();
          for (const hostId of ["h0", "h1", "h2"]) {
            const { points, missing } = await readAll(store, hostId, { startMs: 0, endMs: 1e12 });
            expect(missing).toEqual([]);
            for (const point of points) if (point.startsWith("n ")) found.add(Number(point.split(" ")[2]));
          }
          expect({ cut, fate, lost: acked.filter((n) => !found.has(n)) }).toEqual({ cut, fate, lost: [] });
          // The manifest and the high-water marks may be torn while they are written. That loses nothing, and is reported.
          const { damage } = await store.stats();
          const harmless = /\/MANIFEST-\d+: .*rebuilt from the tables|HIGHWATER does not pass its checksum/;
          expect(damage.filter((text) => !harmless.test(text))).toEqual([]);
          await store.close();
        }
        // The writer resumes only now, or it would fill the disk while the copy is being checked.
        writing.goOn();
        await rm(place, { recursive: true });
      }
    },
  );
});
