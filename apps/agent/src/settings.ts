import { isIP } from "node:net";
import { hostname } from "node:os";
import { InvalidInputError, isLocalAddress, parseDuration } from "@mon/base/internal";
import { type AckDurability, resolveOptions } from "@mon/client/internal";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import type { BeaconGroup } from "./beacon.ts";
import { type CollectorName, collectorNames } from "./collector.ts";
import { hostIdFromName, isHostId } from "./host-id.ts";
import type { ListenAddress } from "./identity-server.ts";

/** Levels of the log, from the quietest. */
const logLevels = ["silent", "fatal", "error", "warn", "info", "debug", "trace"] as const;

/** The agent's settings. */
export interface Settings {
  readonly brokers: readonly string[];
  /** PEM file of the CA that signed the brokers' certificates. If undefined, the default trusted CAs are used. */
  readonly caFile: string | undefined;
  /** PEM files of the agent's own certificate and its key: both or neither. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** The agent's access token, or a file that holds it. The file takes precedence. */
  readonly token: string | undefined;
  readonly tokenFile: string | undefined;
  readonly hostId: string;
  /** The original host name, if it had to be changed to make a valid host id. */
  readonly changedHostName: string | undefined;
  readonly intervalMs: number;
  /** The durability that the agent requires of an acknowledgement. */
  readonly durability: AckDurability;
  /** The directory of the disk buffer. If undefined, reports are buffered only in memory. */
  readonly dataDir: string | undefined;
  readonly bufferBytesMax: number;
  /** The address of the identity server, which answers brokers' scans. If undefined, the server is off. */
  readonly listen: ListenAddress | undefined;
  /** File with the secret that agents and brokers share for beacons; undefined for no beacons. */
  readonly beaconSecretFile: string | undefined;
  readonly beaconGroup: BeaconGroup;
  /** The exporter URLs from `--scrape`. */
  readonly scrape: readonly URL[];
  /** A Prometheus configuration file with further targets. */
  readonly scrapeConfigFile: string | undefined;
  /** The same, but the targets get exactly Prometheus's labels and defaults. */
  readonly prometheusConfigFile: string | undefined;
  /** Agents of the same group divide their targets. If undefined, this agent scrapes all of its own. */
  readonly scrapeGroup: string | undefined;
  /** Whether this host replaces a local address in the label `instance` of the file's targets, or does so once all brokers are upgraded. */
  readonly renamesLocalhost: boolean | "when supported";
  readonly task: "report" | "once" | "print";
  readonly json: boolean;
  readonly collectors: ReadonlySet<CollectorName>;
  readonly logLevel: (typeof logLevels)[number];
}

/** The result of a command line that only printed help, the version or a usage error. */
export interface EarlyExit {
  readonly isUsageError: boolean;
}

interface Flags {
  readonly broker?: string[];
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly tokenFile?: string;
  readonly hostId?: string;
  readonly interval: number;
  readonly durability: AckDurability;
  readonly dataDir?: string;
  readonly bufferSize?: number;
  readonly listen?: ListenAddress;
  readonly beaconSecretFile?: string;
  readonly beaconGroup: BeaconGroup;
  readonly scrape?: URL[];
  readonly scrapeConfig?: string;
  readonly prometheusConfig?: string;
  readonly scrapeGroup?: string;
  readonly renameLocalhost?: boolean;
  readonly once?: boolean;
  readonly print?: boolean;
  readonly json?: boolean;
  readonly include?: string[];
  readonly exclude?: string[];
  readonly logLevel: (typeof logLevels)[number];
}

/** The output streams for help and usage errors. */
export interface Console {
  readonly out: (text: string) => void;
  readonly error: (text: string) => void;
}

const defaultBufferBytesMax = 2 ** 30;
const intervalMsMin = 100;
const intervalMsMax = 86_400_000;

const examples = `
Examples:
  mon-agent                                        report this machine to 127.0.0.1:7400 every 15 s
  mon-agent --broker http://10.0.0.5:7400 --interval 1s
  mon-agent --broker http://a:7400,http://b:7400   fail over between two
  mon-agent --broker https://a:7400 --ca ca.pem    use TLS with your own CA
  mon-agent --data-dir /var/lib/mon-agent          buffer on disk while no broker responds
  mon-agent --token-file agent.token               authenticate with a token
  mon-agent --scrape http://127.0.0.1:9100/metrics  also scrape node_exporter
  mon-agent --prometheus-config prometheus.yml     scrape the targets of a Prometheus
  mon-agent --listen 0.0.0.0:7410                  let brokers find this agent by a network scan
  mon-agent --listen 0.0.0.0:7410 --beacon-secret-file beacon.secret
  mon-agent --print                                show what would be sent
  mon-agent --once --json                          send one report and print its outcome

Exit codes: 0 done, 1 not everything was stored (--once), 2 usage, 5 no broker answered (--once), 69 cannot listen on --listen, 70 internal error,
73 another agent uses --data-dir.`;

/**
 * Parses the command line and the environment. It prints help, the version and usage errors itself.
 *
 * @param args - the arguments after the program's name
 */
export function settingsFrom(
  args: readonly string[],
  version: string,
  console: Console,
): Settings | EarlyExit {
  const command = new Command("mon-agent")
    .description("Collects the metrics of this machine and reports them to a mon broker.")
    .version(version)
    .addOption(
      new Option("--broker <url>", "broker address; repeat it or separate by commas to fail over")
        .env("MON_AGENT_BROKER")
        .argParser(collectList),
    )
    .addOption(
      new Option("--ca <file>", "PEM file of the CA that signed the brokers' certificates").env(
        "MON_AGENT_CA",
      ),
    )
    .addOption(new Option("--cert <file>", "PEM file of the agent's own certificate").env("MON_AGENT_CERT"))
    .addOption(new Option("--key <file>", "PEM file of the key of --cert").env("MON_AGENT_KEY"))
    .addOption(
      new Option(
        "--token-file <file>",
        "file that holds the agent's token; or set MON_AGENT_TOKEN to the token itself",
      ).env("MON_AGENT_TOKEN_FILE"),
    )
    .addOption(
      new Option("--host-id <id>", "the host to report for (default: the host name)")
        .env("MON_AGENT_HOST_ID")
        .argParser(parseName),
    )
    .addOption(
      new Option("--interval <duration>", "time between two reports: 500ms, 15s, 1m")
        .argParser(parseInterval)
        .default(15_000, "15s"),
    )
    .addOption(
      new Option("--scrape <url>", "scrape this Prometheus exporter as well; repeat it for more")
        .env("MON_AGENT_SCRAPE")
        .argParser(collectUrls),
    )
    .addOption(
      new Option("--prometheus-config <file>", "scrape the targets of this prometheus.yml; SIGHUP reloads it")
        .env("MON_AGENT_PROMETHEUS_CONFIG")
        .conflicts("scrapeConfig"),
    )
    .addOption(
      new Option(
        "--scrape-config <file>",
        "the same, but the label instance names this host instead of localhost",
      ).env("MON_AGENT_SCRAPE_CONFIG"),
    )
    .addOption(
      new Option("--scrape-group <name>", "share the targets with the other agents of this group")
        .env("MON_AGENT_SCRAPE_GROUP")
        .argParser(parseName),
    )
    .addOption(
      new Option(
        "--rename-localhost",
        "replace localhost by the host id in the label instance (default: in a scrape group, or if a broker's address is not local)",
      ).env("MON_AGENT_RENAME_LOCALHOST"),
    )
    .option("--no-rename-localhost", "keep localhost in the label instance")
    .addOption(
      new Option(
        "--listen <host:port>",
        "answer brokers' scans, and readiness probes at /readyz (default: off)",
      )
        .env("MON_AGENT_LISTEN")
        .argParser(parseListen),
    )
    .addOption(
      new Option(
        "--beacon-secret-file <file>",
        "with --listen: announce this agent by multicast; the file holds the secret shared with the brokers",
      ).env("MON_AGENT_BEACON_SECRET_FILE"),
    )
    .addOption(
      new Option("--beacon-group <address:port>", "the multicast group of beacons")
        .env("MON_AGENT_BEACON_GROUP")
        .argParser(parseGroup)
        .default({ address: "239.255.77.79", port: 7_446 }, "239.255.77.79:7446"),
    )
    .addOption(
      new Option(
        "--durability <which>",
        "when a report counts as delivered: once it is stored, or once it is queued for the store",
      )
        .env("MON_AGENT_DURABILITY")
        .choices(["stored", "queued"])
        .default("stored"),
    )
    .addOption(
      new Option(
        "--data-dir <folder>",
        "buffer reports here until a broker has them (default: only in memory)",
      ).env("MON_AGENT_DATA_DIR"),
    )
    .addOption(
      new Option(
        "--buffer-size <size>",
        "with --data-dir: the disk space beyond which the oldest reports are dropped (default: 1GiB)",
      )
        .env("MON_AGENT_BUFFER_SIZE")
        .argParser(parseSize),
    )
    .option("--once", "send one report, wait for its outcome, and exit")
    .addOption(new Option("--print", "show the samples and exit; no broker is needed").conflicts("once"))
    .option("--json", "with --print or --once: print JSON")
    .option("--include <names>", `only these collectors: ${collectorNames.join(", ")}`, collectList)
    .option("--exclude <names>", "all but these collectors", collectList)
    .addOption(new Option("--log-level <level>", "how much to log").choices(logLevels).default("info"))
    .addHelpText("after", examples)
    .configureOutput({ writeOut: console.out, writeErr: console.error })
    .exitOverride();
  // Commander treats an empty variable as a value. The agent treats it as unset.
  for (const [name, value] of Object.entries(process.env))
    if (name.startsWith("MON_AGENT_") && value?.trim() === "") delete process.env[name];
  // It also sets a switch whatever the value of its variable.
  if (/^(false|0|no|off)$/i.test(process.env.MON_AGENT_RENAME_LOCALHOST ?? "")) {
    delete process.env.MON_AGENT_RENAME_LOCALHOST;
    command.setOptionValue("renameLocalhost", false);
  }
  try {
    command.parse([...args], { from: "user" });
    return resolve(command.opts<Flags>(), process.env.MON_AGENT_TOKEN || undefined);
  } catch (error) {
    if (error instanceof CommanderError) return { isUsageError: error.exitCode !== 0 };
    if (error instanceof InvalidInputError) {
      console.error(`error: ${error.message}\n`);
      return { isUsageError: true };
    }
    throw error;
  }
}

function resolve(flags: Flags, token: string | undefined): Settings {
  const brokers = flags.broker ?? ["http://127.0.0.1:7400"];
  resolveOptions({ brokers });
  const plain = flags.ca === undefined ? undefined : brokers.find((broker) => !broker.startsWith("https:"));
  if (plain !== undefined) throw new InvalidInputError(`expected https:// brokers with --ca, got ${plain}`);
  if ((flags.cert === undefined) !== (flags.key === undefined))
    throw new InvalidInputError("--cert and --key must be used together");
  const host = flags.listen?.host;
  const isHeard = host !== undefined && (isIP(host) !== 6 || host === "::");
  if (flags.beaconSecretFile !== undefined && !isHeard)
    throw new InvalidInputError(
      "--beacon-secret-file requires --listen with an IPv4 address that brokers can reach",
    );
  if (flags.json && !flags.print && !flags.once)
    throw new InvalidInputError("--json requires --print or --once");
  if (flags.bufferSize !== undefined && !flags.dataDir)
    throw new InvalidInputError("--buffer-size requires --data-dir");
  if (flags.scrapeGroup !== undefined && !(flags.prometheusConfig ?? flags.scrapeConfig ?? flags.scrape))
    throw new InvalidInputError("--scrape-group requires --prometheus-config, --scrape-config or --scrape");
  const task = flags.print ? "print" : flags.once ? "once" : "report";
  const name = hostname();
  const hostId = flags.hostId ?? hostIdFromName(name);
  const isOneOfSeveral = flags.scrapeGroup !== undefined || brokers.some((broker) => !isLocalAddress(broker));
  return {
    brokers,
    caFile: flags.ca,
    certFile: flags.cert,
    keyFile: flags.key,
    token,
    tokenFile: flags.tokenFile,
    hostId,
    changedHostName: flags.hostId === undefined && hostId !== name ? name : undefined,
    intervalMs: flags.interval,
    durability: flags.durability,
    // `--once` and `--print` may run beside the agent that owns the directory.
    dataDir: (task === "report" && flags.dataDir) || undefined,
    bufferBytesMax: flags.bufferSize ?? defaultBufferBytesMax,
    // With `--once` or `--print`, the agent exits before a broker could scan it.
    listen: task === "report" ? flags.listen : undefined,
    beaconSecretFile: flags.beaconSecretFile,
    beaconGroup: flags.beaconGroup,
    scrape: flags.scrape ?? [],
    scrapeConfigFile: flags.scrapeConfig,
    prometheusConfigFile: flags.prometheusConfig,
    // `--once` and `--print` scrape all targets.
    scrapeGroup: task === "report" ? flags.scrapeGroup : undefined,
    renamesLocalhost: flags.renameLocalhost ?? (isOneOfSeveral && "when supported"),
    task,
    json: flags.json ?? false,
    collectors: chosenCollectors(flags.include, flags.exclude),
    logLevel: flags.logLevel,
  };
}

function chosenCollectors(include: readonly string[] | undefined, exclude: readonly string[] | undefined) {
  const chosen = new Set(include === undefined ? collectorNames : include.map(collectorName));
  for (const name of exclude ?? []) chosen.delete(collectorName(name));
  if (chosen.size === 0) throw new InvalidInputError("no collector is left: check --include and --exclude");
  return chosen;
}

function collectorName(name: string): CollectorName {
  const known = collectorNames.find((each) => each === name);
  if (known !== undefined) return known;
  throw new InvalidInputError(`expected a collector (${collectorNames.join(", ")}), got ${name}`);
}

function collectList(value: string, before: readonly string[] | undefined): string[] {
  const items = value.split(",").map((item) => item.trim());
  return [...(before ?? []), ...items.filter((item) => item !== "")];
}

function collectUrls(value: string, before: readonly URL[] | undefined): URL[] {
  // A comma in a query belongs to its URL, unless another URL follows.
  const items = value
    .split(/,(?=\s*(?:https?:\/\/|,|$))/i)
    .flatMap((item) => (item.includes("?") ? [item] : collectList(item, undefined)));
  const urls = items.map((item) => {
    const url = URL.parse(item);
    if (url !== null && /^https?:$/.test(url.protocol)) return url;
    throw new InvalidArgumentError("Expected a URL, such as http://127.0.0.1:9100/metrics.");
  });
  return [...(before ?? []), ...urls];
}

function parseName(value: string): string {
  if (isHostId(value)) return value;
  throw new InvalidArgumentError("Expected 1 to 128 of A-Z a-z 0-9 . _ -, the first a letter or digit.");
}

function parseListen(value: string): ListenAddress {
  const [, bracketed, plain, port = ""] = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(value) ?? [];
  const host = bracketed ?? plain;
  const isAddress =
    bracketed === undefined
      ? host === "" || host === "localhost" || isIP(host ?? "") === 4
      : isIP(bracketed) === 6;
  if (host !== undefined && isAddress && Number(port) <= 65_535) return { host, port: Number(port) };
  throw new InvalidArgumentError(
    "Expected address:port, such as 0.0.0.0:7410 or [::]:7410, or :7410 for all addresses.",
  );
}

function parseGroup(value: string): BeaconGroup {
  const [, address = "", port = ""] = /^((?:22[4-9]|23\d)(?:\.\d{1,3}){3}):(\d{1,5})$/.exec(value) ?? [];
  if (isIP(address) === 4 && Number(port) >= 1 && Number(port) <= 65_535)
    return { address, port: Number(port) };
  throw new InvalidArgumentError("Expected a multicast address and a port, such as 239.255.77.79:7446.");
}

function parseSize(value: string): number {
  const [, number, prefix = " ", unit] = /^(\d+(?:\.\d+)?) ?(?:([KMGT])(B|iB?)|B)?$/.exec(value) ?? [];
  const bytes = Math.floor(Number(number) * (unit === "B" ? 1_000 : 1_024) ** " KMGT".indexOf(prefix));
  if (Number.isSafeInteger(bytes) && bytes >= 1e6) return bytes;
  throw new InvalidArgumentError("Expected a size of at least 1MB, such as 500MB or 2GiB.");
}

function parseInterval(value: string): number {
  const ms = parseDuration(value);
  if (ms !== undefined && ms >= intervalMsMin && ms <= intervalMsMax) return ms;
  throw new InvalidArgumentError("Expected a duration from 100ms to 24h, such as 500ms, 15s or 1m.");
}
