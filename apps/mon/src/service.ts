import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import {
  accountOf,
  prepareServiceFiles,
  type ServiceName,
  serviceSettings,
  unitFileOf,
} from "@mon/runtime/service-files";
import { isCheckout } from "./programs.ts";
import { run } from "./run-command.ts";
import { type Setting, serviceOptions, settingOf, withSetting } from "./service-options.ts";
import { uninstall, uninstallUsage } from "./service-uninstall.ts";

const usage = `Usage: mon service install <broker|agent> [options]

Installs a broker or an agent as a systemd service: writes its unit file, creates its user and settings file if missing, and
lets that user read the files in /etc/mon that the settings name.
--now            also start or restart the service, and start it at boot
--root <folder>  write the files under this folder, for example to build an image, and run no commands

These options are saved in the settings file, so a later installation keeps them:
broker  --prometheus-config <file>  --alertmanager-config <file>  --backup-dir <folder>
agent   --prometheus-config <file>  --scrape-group <name>  --broker <urls>  --ca <file>  --token-file <file>
        --host-id <id>  --rename-localhost

${uninstallUsage}`;

/** Matches paths in home directories, which a service cannot read. */
const protectedHome = /^\/(?:home|root)\//;
/** Matches the paths that the broker's unit hides, whatever their permissions. */
const hiddenFromBroker = /^\/(?:home|root|tmp|var\/tmp)(?:\/|$)/;

interface Installation {
  readonly name: ServiceName;
  readonly root: string | undefined;
  readonly startsNow: boolean;
  readonly settings: readonly Setting[];
}

/** `mon service`. @returns the exit code */
export function service(args: readonly string[]): number {
  if (args[0] === "uninstall") return uninstall(args.slice(1));
  let installation: Installation | undefined;
  try {
    installation = parseInstallation(args);
    assertInstallable(installation);
    writeFiles(installation);
    if (installation.root === undefined) activate(installation);
    return 0;
  } catch (error) {
    const isUsageError = installation === undefined;
    if (!args.includes("--help")) process.stderr.write(`mon: ${(error as Error).message}\n`);
    if (isUsageError) process.stderr.write(usage);
    return isUsageError ? 2 : 1;
  }
}

function parseInstallation(args: readonly string[]): Installation {
  const flags = Object.entries({ ...serviceOptions.broker, ...serviceOptions.agent });
  const options = {
    ...Object.fromEntries(
      flags.map(([flag, { kind }]) => [
        flag,
        { type: kind === "switch" ? "boolean" : "string", multiple: true } as const,
      ]),
    ),
    root: { type: "string" },
    now: { type: "boolean" },
  } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [action, name, ...rest] = positionals;
  if (action !== "install" || (name !== "broker" && name !== "agent") || rest.length > 0)
    throw new RangeError(`expected "install broker" or "install agent", got "${positionals.join(" ")}"`);
  const { root, now: startsNow = false, ...saved } = values;
  if (root !== undefined && startsNow) throw new RangeError("--now cannot be used with --root");
  const settings = Object.entries<unknown[]>(saved).map(([flag, given]) =>
    settingOf(name, flag, given.map(String)),
  );
  return { name, root, startsNow, settings };
}

function assertInstallable({ name, root, settings }: Installation): void {
  if (isCheckout)
    throw new Error(
      "a service cannot run from a checkout; install the package first: npm install --global @mon/broker",
    );
  if (root !== undefined) return;
  if (!existsSync("/run/systemd/system"))
    throw new Error("systemd is not running on this machine; to build an image, add --root <folder>");
  if (process.getuid?.() !== 0) throw new Error("run this as root");
  const unreadable = [process.execPath, programOf(name)].find((file) => protectedHome.test(file));
  if (unreadable !== undefined)
    throw new Error(
      `a service cannot read ${unreadable}: install Node and this package for all users, as in /usr/local`,
    );
  for (const { kind, value } of settings) {
    if (kind === "file" && !existsSync(value)) throw new Error(`${value} does not exist`);
    if (name === "broker" && hiddenFromBroker.test(value))
      throw new Error(
        `the service cannot use ${value}: choose a path outside the home and temporary directories`,
      );
  }
}

function programOf(name: ServiceName): string {
  return fileURLToPath(new URL(`../../bin/mon-${name}.cjs`, import.meta.url));
}

function writeFiles({ name, root = "/", settings }: Installation): void {
  const file = join(root, serviceSettings[name].file);
  const existing = existsSync(file) ? readFileSync(file, "utf8") : undefined;
  let text = existing ?? serviceSettings[name].initial;
  for (const setting of settings) text = withSetting(name, text, setting);
  // The agent's settings may contain its token, and systemd reads them as root.
  if (text !== existing) write(file, text, name === "agent" ? 0o600 : 0o644);

  const unit = join(root, unitFileOf(name));
  const template = readFileSync(new URL(`../../systemd/mon-${name}.service`, import.meta.url), "utf8");
  // The paths are absolute because systemd's PATH may not include Node.
  const command = `ExecStart=${process.execPath} ${programOf(name)}`;
  write(
    unit,
    template.replace(`ExecStart=/usr/bin/mon-${name}`, () => command),
  );
  // A drop-in outlasts the next installation, which replaces the unit.
  for (const { key, value } of settings.filter(({ kind }) => kind === "folder"))
    write(
      `${unit}.d/${key}.conf`,
      `[Service]\nReadWritePaths=${JSON.stringify(`-${value.replaceAll("%", "%%")}`)}\n`,
    );
}

/** Creates the user, gives it access to its files, and loads the unit. */
function activate({ name, startsNow, settings }: Installation): void {
  // The unit, the user and the group have this name.
  const id = `mon-${name}`;
  run(["systemd-sysusers", "--inline", `u ${id} - "mon ${name}"`]);
  run(["systemctl", "daemon-reload"]);
  console.log(`wrote ${unitFileOf(name)}; the settings are in ${serviceSettings[name].file}`);
  const account = accountOf(name);
  if (account !== undefined) for (const note of prepareServiceFiles(name, account)) console.log(note);
  for (const setting of settings) ensureAccess(id, setting);
  if (startsNow) {
    run(["systemctl", "enable", id]);
    run(["systemctl", "restart", id], `${id} did not start: see journalctl --unit ${id}`);
  }
  console.log(startsNow ? `started ${id}\n` : `\n  start it, now and at boot   systemctl enable --now ${id}`);
  console.log(`  see its log                 journalctl --unit ${id}`);
}

/** Creates a missing folder, and checks that the user has access to the path of a setting. */
function ensureAccess(user: string, { kind, value }: Setting): void {
  const test = ["runuser", "-u", user, "--", "test"];
  if (kind === "file")
    run(
      [...test, "-r", value],
      `the user ${user} cannot read ${value}: change the permissions of the file or its folder`,
    );
  if (kind !== "folder") return;
  if (!existsSync(value)) run(["install", "-d", "-o", user, "-g", user, "-m", "700", value]);
  run([...test, "-w", value], `the user ${user} cannot write to ${value}: run chown ${user} ${value}`);
}

/** @param mode - applies only if the file is new */
function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text, { flush: true, mode });
}
