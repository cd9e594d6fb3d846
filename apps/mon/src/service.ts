import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { isCheckout } from "./programs.ts";

const services = {
  broker: {
    settings: "/etc/mon/broker.yaml",
    initial: "# All keys: mon-broker --print-config\ndataDir: /var/lib/mon\n",
  },
  agent: {
    settings: "/etc/mon/agent.env",
    initial: "# All variables: mon-agent --help\nMON_AGENT_BROKER=http://127.0.0.1:7400\n",
  },
} as const;
type ServiceName = keyof typeof services;

const usage = `Usage: mon service install <broker|agent> [--root <folder>]

Installs a broker or an agent as a systemd service: writes its unit file, and creates its user and settings file if missing.
--root <folder>  write the files under this folder, for example to build an image, and run no commands
`;

/** Matches paths in home directories, which a service cannot read. */
const protectedHome = /^\/(?:home|root)\//;

/** `mon service`. @returns the exit code */
export function service(args: readonly string[]): number {
  const installation = parseInstallation(args);
  if (installation === undefined) {
    process.stderr.write(usage);
    return 2;
  }
  const problem = problemOf(installation);
  if (problem === undefined) return install(installation);
  process.stderr.write(`mon: ${problem}\n`);
  return 1;
}

interface Installation {
  readonly name: ServiceName;
  readonly root: string | undefined;
}

/** Parses the arguments. @returns undefined if they are invalid */
function parseInstallation(args: readonly string[]): Installation | undefined {
  const options = { root: { type: "string" } } as const;
  try {
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
    const [action, name = "", ...rest] = positionals;
    return action === "install" && isService(name) && rest.length === 0
      ? { name, root: values.root }
      : undefined;
  } catch {
    return undefined;
  }
}

function isService(name: string): name is ServiceName {
  return Object.hasOwn(services, name);
}

/** Returns the reason why the service cannot be installed on this machine, if there is one. */
function problemOf({ name, root }: Installation): string | undefined {
  if (isCheckout)
    return "a service cannot run from a checkout; install the package first: npm install --global @mon/broker";
  if (root !== undefined) return undefined;
  if (!existsSync("/run/systemd/system")) return "systemd is not running on this machine";
  if (process.getuid?.() !== 0) return "run this as root";
  const unreadable = [process.execPath, programOf(name)].find((file) => protectedHome.test(file));
  return unreadable === undefined
    ? undefined
    : `a service cannot read ${unreadable}: install Node and this package for all users, as in /usr/local`;
}

function programOf(name: ServiceName): string {
  return fileURLToPath(new URL(`../../bin/mon-${name}.cjs`, import.meta.url));
}

function install({ name, root }: Installation): number {
  const { settings, initial } = services[name];
  const unit = `/etc/systemd/system/mon-${name}.service`;
  const template = readFileSync(new URL(`../../systemd/mon-${name}.service`, import.meta.url), "utf8");
  // The paths are absolute because systemd's PATH may not include Node.
  const command = `ExecStart=${process.execPath} ${programOf(name)}`;
  write(
    join(root ?? "/", unit),
    template.replace(`ExecStart=/usr/bin/mon-${name}`, () => command),
  );
  if (!existsSync(join(root ?? "/", settings))) write(join(root ?? "/", settings), initial);
  if (root !== undefined) return 0;

  execFileSync("systemd-sysusers", ["--inline", `u mon-${name} - "mon ${name}"`], { stdio: "inherit" });
  execFileSync("systemctl", ["daemon-reload"], { stdio: "inherit" });
  process.stdout.write(`wrote ${unit}; the settings are in ${settings}

  start it, now and at boot   systemctl enable --now mon-${name}
  see its log                 journalctl --unit mon-${name}
`);
  return 0;
}

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
