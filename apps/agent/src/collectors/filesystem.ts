import { statfs } from "node:fs/promises";
import type { SampleInput } from "@mon/client";
import type { Collector } from "../collector.ts";
import { linesOf, type ProcFs } from "../proc-fs.ts";
import { gauge, ratio } from "../sample.ts";

/** Maximum number of filesystems to report. The ones that were mounted first are kept. */
const filesystemsMax = 64;

/** Timeout of one `statfs` call. The call blocks indefinitely on a network filesystem whose server is unreachable. */
const statfsTimeoutMs = 1_000;

/** The collector fails while this many `statfs` calls hang, because each one occupies a thread of libuv's small pool. */
const hangingMax = 2;

/** Filesystem types without a disk of their own: kernel interfaces, in-memory filesystems, images and overlays. */
const pseudoTypes = new Set(
  `autofs binfmt_misc bpf cgroup cgroup2 configfs debugfs devpts devtmpfs efivarfs fuse.lxcfs fuse.portal fusectl
   hugetlbfs iso9660 mqueue nsfs overlay proc pstore ramfs rpc_pipefs securityfs selinuxfs squashfs sysfs tmpfs tracefs`
    .trim()
    .split(/\s+/),
);

/** Files that container runtimes bind into a container. They say nothing about the filesystem that they come from. */
const containerFiles = new Set(["/dev/termination-log", "/etc/hostname", "/etc/hosts", "/etc/resolv.conf"]);

/** Linux's `PATH_MAX`. */
const pathLengthMax = 4_096;

/** A mounted filesystem. */
export interface Mount {
  /** `major:minor` of the filesystem; bind mounts share it. */
  readonly id: string;
  readonly device: string;
  readonly mountpoint: string;
  readonly type: string;
  /** "ro" if the filesystem itself is read-only, and otherwise "rw". */
  readonly mode: string;
}

/** Sizes of a filesystem, in blocks. */
export interface Blocks {
  readonly bsize: number;
  readonly blocks: number;
  /** Free blocks, including those reserved for the superuser. */
  readonly bfree: number;
  /** Free blocks that unprivileged users can use. */
  readonly bavail: number;
}

/** Reads `/proc/self/mountinfo`, see proc_pid_mountinfo(5). */
export function parseMountinfo(text: string): Mount[] {
  return linesOf(text).map((line) => {
    const [left = "", right = ""] = line.split(" - ", 2);
    const [, , id, , mountpoint, options] = left.split(" ");
    const [type, device, superOptions] = right.split(" ");
    if (
      id === undefined ||
      mountpoint === undefined ||
      options === undefined ||
      !type ||
      device === undefined
    ) {
      throw new Error(`expected a mount in /proc/self/mountinfo, got ${line}`);
    }
    // A disk can fill up although this process sees it through a read-only mount, so the superblock decides. The exception is
    // a container's overlay, which only that container writes to.
    const flags = type === "overlay" ? options : (superOptions ?? options);
    const mode = flags.split(",").includes("ro") ? "ro" : "rw";
    return { id, device: unescapeOctal(device), mountpoint: unescapeOctal(mountpoint), type, mode };
  });
}

/** Decodes a path of `mountinfo`, in which the kernel escapes space, tab, newline and backslash as three octal digits. */
function unescapeOctal(text: string): string {
  const bytes = text.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
  return Buffer.from(bytes, "latin1").toString("utf8");
}

/**
 * Selects the mounts to report: each real filesystem once, at its shortest mount point. An overlay at `/` is included, because
 * it is the root filesystem of a container.
 */
export function realMounts(mounts: readonly Mount[]): Mount[] {
  const byId = new Map<string, Mount>();
  for (const mount of mounts) {
    if (pseudoTypes.has(mount.type) && !(mount.type === "overlay" && mount.mountpoint === "/")) continue;
    const known = byId.get(mount.id);
    if (known === undefined || rankOf(mount) < rankOf(known)) byId.set(mount.id, mount);
  }
  return [...byId.values()].slice(0, filesystemsMax);
}

/** Of the mounts of one filesystem, that with the lowest rank is reported. */
function rankOf({ mountpoint }: Mount): number {
  return mountpoint.length + (containerFiles.has(mountpoint) ? pathLengthMax : 0);
}

/** Returns the samples of a filesystem, or none if it has no blocks. Used, free and reserved bytes add up to the limit. */
export function filesystemSamples(mount: Mount, { bsize, blocks, bfree, bavail }: Blocks): SampleInput[] {
  if (blocks === 0) return [];
  const labels = {
    system_device: mount.device,
    system_filesystem_mode: mount.mode,
    system_filesystem_mountpoint: mount.mountpoint,
    system_filesystem_type: mount.type,
  };
  const states = { used: blocks - bfree, free: bavail, reserved: bfree - bavail };
  const samples = Object.entries(states).flatMap(([state, count]) => {
    const ofState = { ...labels, system_filesystem_state: state };
    return [
      gauge("system_filesystem_usage_bytes", count * bsize, ofState),
      ratio("system_filesystem_utilization_ratio", count, blocks, ofState),
    ];
  });
  return [...samples, gauge("system_filesystem_limit_bytes", blocks * bsize, labels)];
}

/**
 * Collects filesystem usage: mounts from `/proc/self/mountinfo`, and sizes from statfs(2). `systeminformation` is not used
 * because it runs `df`, which hangs for all mounts when one file server is unreachable.
 */
export class FilesystemCollector implements Collector {
  readonly name = "filesystem";
  readonly #proc: ProcFs;
  readonly #hanging = new Set<string>();

  constructor(proc: ProcFs) {
    this.#proc = proc;
  }

  async collect(): Promise<SampleInput[]> {
    const samples: SampleInput[] = [];
    for (const mount of realMounts(parseMountinfo(this.#proc.read("proc/self/mountinfo")))) {
      if (this.#hanging.has(mount.mountpoint)) continue;
      if (this.#hanging.size >= hangingMax) {
        throw new Error(`filesystems are not responding: ${[...this.#hanging].join(", ")}`);
      }
      const blocks = await this.#blocksOf(mount.mountpoint);
      if (blocks !== undefined) samples.push(...filesystemSamples(mount, blocks));
    }
    return samples;
  }

  /** Returns the sizes of a filesystem, or undefined if it was unmounted, access is denied, or the call times out. */
  async #blocksOf(mountpoint: string): Promise<Blocks | undefined> {
    const { promise: late, resolve } = Promise.withResolvers<undefined>();
    const timer = setTimeout(() => resolve(undefined), statfsTimeoutMs);
    this.#hanging.add(mountpoint);
    const answer = statfs(mountpoint)
      .catch(() => undefined) // It was unmounted after it was listed, or access is denied.
      .finally(() => this.#hanging.delete(mountpoint));
    const blocks = await Promise.race([answer, late]);
    clearTimeout(timer);
    return blocks;
  }
}
