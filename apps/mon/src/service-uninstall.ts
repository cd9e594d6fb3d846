import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type ServiceName, serviceDataDir, settingsFolder, unitFileOf } from "@mon/runtime/service-files";
import { run } from "./run-command.ts";

export const uninstallUsage: string = `Usage: mon service uninstall <broker|agent> [options]

Stops and disables the service, and removes its unit file. Its data, settings, keys and user stay, so that installing it again
resumes it. To take a broker out of its cluster, first run monctl cluster leave.
--delete-data    also delete the service's folder in /var/lib, but no backups elsewhere
--delete-keys    also delete ${settingsFolder}, with all settings, tokens and keys; the other service must not be installed
--root <folder>  remove the files under this folder, and run no commands
`;

interface Removal {
  readonly name: ServiceName;
  readonly root: string | undefined;
  readonly deletesData: boolean;
  readonly deletesKeys: boolean;
}

/** `mon service uninstall`. @returns the exit code */
export function uninstall(args: readonly string[]): number {
  let removal: Removal | undefined;
  try {
    removal = parseRemoval(args);
    assertRemovable(removal);
    removeUnit(removal);
    removeFiles(removal);
    return 0;
  } catch (error) {
    if (!args.includes("--help")) process.stderr.write(`mon: ${(error as Error).message}\n`);
    if (removal === undefined) process.stderr.write(uninstallUsage);
    return removal === undefined ? 2 : 1;
  }
}

function parseRemoval(args: readonly string[]): Removal {
  const options = {
    root: { type: "string" },
    "delete-data": { type: "boolean" },
    "delete-keys": { type: "boolean" },
  } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [name, ...rest] = positionals;
  if ((name !== "broker" && name !== "agent") || rest.length > 0)
    throw new RangeError(
      `expected "uninstall broker" or "uninstall agent", got "${["uninstall", ...positionals].join(" ")}"`,
    );
  return {
    name,
    root: values.root,
    deletesData: values["delete-data"] ?? false,
    deletesKeys: values["delete-keys"] ?? false,
  };
}

function assertRemovable({ name, root, deletesKeys }: Removal): void {
  if (root === undefined && process.getuid?.() !== 0) throw new Error("run this as root");
  const other = name === "broker" ? "agent" : "broker";
  if (deletesKeys && existsSync(join(root ?? "/", unitFileOf(other))))
    throw new Error(`the ${other} uses ${settingsFolder} too: uninstall it first, or omit --delete-keys`);
}

function removeUnit({ name, root }: Removal): void {
  const id = `mon-${name}`;
  const unit = join(root ?? "/", unitFileOf(name));
  if (!existsSync(unit)) {
    console.log(`${id} is not installed`);
    return;
  }
  const hasSystemd = root === undefined && existsSync("/run/systemd/system");
  if (hasSystemd) run(["systemctl", "disable", "--now", id]);
  rmSync(unit);
  if (hasSystemd) run(["systemctl", "daemon-reload"]);
  console.log(`removed ${unitFileOf(name)}`);
}

function removeFiles({ name, root = "/", deletesData, deletesKeys }: Removal): void {
  const folders = [
    [stateFolders[name], deletesData, "--delete-data"],
    [settingsFolder, deletesKeys, "--delete-keys"],
  ] as const;
  for (const [folder, isDeleted, flag] of folders) {
    if (!existsSync(join(root, folder))) continue;
    if (isDeleted) rmSync(join(root, folder), { recursive: true });
    console.log(isDeleted ? `deleted ${folder}` : `kept ${folder}; ${flag} deletes it`);
  }
  // The drop-ins belong to the settings, and a later installation with those settings needs them.
  if (deletesKeys) rmSync(join(root, `${unitFileOf(name)}.d`), { recursive: true, force: true });
}

/** The `StateDirectory` of each unit. */
const stateFolders = { broker: serviceDataDir, agent: "/var/lib/mon-agent" } as const;
