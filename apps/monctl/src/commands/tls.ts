import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { formatHostAndPort, InvalidInputError, parseHostAndPort } from "@mon/base/internal";
import { Authority, createKeyPair, provePossession } from "@mon/certificates";
import {
  certifiedNameOf,
  createToken,
  type GrantedRole,
  tokenIdBytes,
  tokenSecretBytes,
  uriOf,
} from "@mon/cluster";
import { Argument, type Command } from "commander";
import { fileAt } from "../backup-location.ts";
import { connectBroker } from "../broker.ts";
import { brokerFile, withOwnHosts } from "../broker-files.ts";
import { certifiedHostsIn } from "../certificate-names.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { grantToServices } from "../installed-service.ts";
import { readTextFile } from "../named-file.ts";
import { assertAbsent, type NewFile, newSuffix, type WrittenFiles, writeFiles } from "../pem-files.ts";
import { openSealedFiles, readPassphrase } from "../sealed-files.ts";
import { authorityOf } from "../server-authority.ts";
import { printable } from "../text.ts";
import { parseDuration } from "../time.ts";
import type { View } from "../view.ts";

const day = 86_400_000;
/** The validity of a CA, and the default validity of the certificates that it signs. */
const authorityMs = 3_650 * day;
const certificateMs = 365 * day;

/** The default gRPC port of a broker. */
const agentPort = 7_400;

const forceHelp = "replace existing certificates, keys and tokens; a configuration file is kept";

const roles: Readonly<Record<string, GrantedRole>> = {
  broker: { role: "peer" },
  agent: { role: "agent" },
  reader: { role: "reader" },
  operator: { role: "reader", isOperator: true },
  admin: { role: "admin" },
  metrics: { role: "metrics" },
};

/** Adds `tls init`, `tls issue`, `tls join` and `tls restore`. */
export function addTls(program: Command, choose: Choose): void {
  const tls = program
    .command("tls")
    .summary("certificates: create a CA, sign, join")
    .description(
      "Makes a certificate authority, and certificates for brokers and callers. Only join needs a broker.",
    )
    .addHelpText(
      "after",
      examples("monctl tls init --host mon-1.example.org", "monctl tls issue agent 'web-*' --ca-dir mon-1"),
    );
  addInit(tls, choose);
  addIssue(tls, choose);
  addJoin(tls, choose);
  addRestore(tls, choose);
}

interface BrokerOptions {
  readonly nodeId?: string;
  readonly host?: string[];
  readonly listen: string;
  readonly out?: string;
  readonly force?: boolean;
}

function addInit(tls: Command, choose: Choose): void {
  brokerOptions(tls.command("init"))
    .summary("create a CA and the files of the first broker")
    .description(
      "Makes an authority, the certificate and the configuration of a first broker, and the certificate and token of an " +
        "admin; prints the command that starts it. Keep ca.key secret: anyone who has it can act as any broker or admin.",
    )
    .addHelpText("after", examples("monctl tls init --node-id mon-1 --host mon-1.example.org --out /etc/mon"))
    .action((options: BrokerOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => init(options, context.now()))),
    );
}

async function init(options: BrokerOptions, nowMs: number): Promise<View> {
  const { nodeId, hosts, directory } = brokerOf(options);
  const { authority, privateKey } = Authority.create({ name: "mon", validityMs: authorityMs, nowMs });
  const { text } = createToken("mon", randomBytes(tokenIdBytes + tokenSecretBytes));
  const files: NewFile[] = [
    { name: "ca.pem", text: authority.certificate, isSecret: false },
    { name: "ca.key", text: privateKey, isSecret: true },
    ...certified(authority, "broker", { role: "peer", name: nodeId, hosts: withOwnHosts(hosts), nowMs }),
    ...certified(authority, "admin", { role: "admin", name: "admin", hosts: [], nowMs }),
    { name: "admin.token", text: `${text}\n`, isSecret: true },
    brokerFile({ nodeId, hosts, listen: options.listen, directory, join: [], isFirst: true }),
  ];
  const result = await save(directory, files, options.force ?? false);
  const path = (name: string): string => shellWord(join(directory, name));
  const view = filesView(directory, result, [
    result.startCommand,
    `export MON_BROKER=https://${formatHostAndPort({ host: hosts[0]!, port: agentPort })} MON_CA=${path("ca.pem")} MON_TOKEN_FILE=${path("admin.token")}`,
  ]);
  const keep =
    "copy ca.pem and admin.token to where you work: every broker of the cluster accepts the token. Back ca.key up";
  return { ...view, notes: [...view.notes, keep] };
}

const replaceHostsHelp = "drop the names of the existing certificate that --host does not give";

function addIssue(tls: Command, choose: Choose): void {
  tls
    .command("issue")
    .summary("sign a certificate")
    .description(
      "Makes a key and signs a certificate for it: of a broker (its id), an agent (the hosts that it may report for, with * for " +
        "any characters), a reader, an operator, an admin or a scraper of metrics (any name). A broker reads new files by itself.",
    )
    .addArgument(new Argument("<role>", "the role of its holder").choices(Object.keys(roles)))
    .argument("<name>", "the name of its holder")
    .option("--host <name>", "name or address of the broker; repeatable", gather)
    .option("--ca-dir <directory>", "where ca.pem and ca.key are", ".")
    .option("--out <directory>", "where to write <role>.pem and <role>.key", ".")
    .option("--ttl <duration>", "how long it is valid", "365d")
    .option("--force", "replace existing files; a broker's certificate keeps its names")
    .option("--replace-hosts", replaceHostsHelp)
    .addHelpText(
      "after",
      examples(
        "monctl tls issue broker mon-1 --host mon-1.example.org --ca-dir /etc/mon --out /etc/mon --force",
        "monctl tls issue agent 'web-*' --ca-dir /etc/mon --ttl 30d",
      ),
    )
    .action((role: string, name: string, options: IssueOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => issue(role, name, options, context.now()))),
    );
}

interface IssueOptions {
  readonly host?: string[];
  readonly caDir: string;
  readonly out: string;
  readonly ttl: string;
  readonly replaceHosts?: boolean;
  readonly force?: boolean;
}

async function issue(role: string, name: string, options: IssueOptions, nowMs: number): Promise<View> {
  if (role !== "broker" && options.host !== undefined)
    throw new MonctlError("MONCTL_USAGE", `--host is for brokers only, not for the role ${role}`);
  const names = role === "broker" ? await renewedHosts(options.out, name, options) : undefined;
  const hosts = names === undefined ? [] : withOwnHosts(names.hosts);
  if (existsSync(join(options.caDir, "ca.pem")) && !existsSync(join(options.caDir, "ca.key"))) {
    const renewal = `run monctl token join ${name}, and then here the monctl tls join that it prints, with --out ${shellWord(options.out)} --force`;
    throw new MonctlError(
      "MONCTL_USAGE",
      `${options.caDir} has no ca.key, which only the first broker gets`,
      {
        hint:
          role === "broker"
            ? renewal
            : "run this command where ca.key is, or give its directory with --ca-dir",
      },
    );
  }
  const [certificate, key] = await Promise.all([
    readTextFile("--ca-dir", join(options.caDir, "ca.pem")),
    readTextFile("--ca-dir", join(options.caDir, "ca.key")),
  ]);
  const authority = checked(() => Authority.from(certificate, key));
  const validityMs = parseDuration(options.ttl, "--ttl");
  const files = certified(authority, role, { ...roles[role]!, name, hosts, nowMs, validityMs });
  const result = await save(options.out, files, options.force ?? false);
  return filesView(options.out, { ...result, notes: [...result.notes, ...(names?.notes ?? [])] }, []);
}

/** Returns the names for a broker's certificate: the given ones, followed by those of the certificate that it replaces. */
async function renewedHosts(
  directory: string,
  nodeId: string,
  { host: given, replaceHosts }: { readonly host?: readonly string[]; readonly replaceHosts?: boolean },
): Promise<{ readonly hosts: string[]; readonly notes: string[] }> {
  const others = (await certifiedHostsIn(directory, nodeId)).filter((name) => !given?.includes(name));
  const hosts = [...(given ?? []), ...(replaceHosts ? [] : others)];
  const note = replaceHosts
    ? `dropped from the certificate: ${others.join(", ")}`
    : `kept in the certificate: ${others.join(", ")}; --replace-hosts drops names`;
  return { hosts: hosts.length > 0 ? hosts : [hostname()], notes: others.length > 0 ? [note] : [] };
}

function addJoin(tls: Command, choose: Choose): void {
  brokerOptions(tls.command("join"))
    .summary("get a broker's certificate with a join token")
    .description(
      "Makes a key, gets a certificate for it from a broker, and writes both with a configuration. Prints the command that " +
        "starts the broker. monctl token join prints this command.",
    )
    .requiredOption("--token <token>", "the single-use join token")
    .option("--replace-hosts", replaceHostsHelp)
    .requiredOption("--ca-hash <hash>", "SHA-256 of the authority's certificate, to verify the broker")
    .addHelpText(
      "after",
      examples(
        "monctl tls join --broker https://mon-1:7400 --ca-hash 4f…a9 --node-id mon-2 --token monjoin_…",
      ),
    )
    .action((options: BrokerOptions & { token: string; caHash: string }) =>
      choose(commonFormats, (context) => showOnce(context, () => enroll(options, context))),
    );
}

async function enroll(
  options: BrokerOptions & { token: string; caHash: string; replaceHosts?: boolean },
  { settings, stop, now }: Context,
): Promise<View> {
  const { nodeId, directory } = brokerOf(options);
  const { hosts, notes } = await renewedHosts(directory, nodeId, options);
  const isRenewal = existsSync(join(directory, "broker.pem"));
  const url = new URL(settings.brokerUrl);
  if (url.protocol !== "https:")
    throw new MonctlError("MONCTL_USAGE", `expected --broker https://…, got ${url.origin}`);
  const ca = await authorityOf(url, options.caHash.toLowerCase(), settings.timeoutMs);
  const { privateKey, publicKey } = createKeyPair();
  const proof = provePossession(privateKey, `mon enroll\n${options.token}`);
  const configOf = (peers: readonly string[]): NewFile =>
    brokerFile({ nodeId, hosts, listen: options.listen, directory, join: peers, isFirst: false });
  const planned = ["ca.pem", "broker.pem", "broker.key"].map((name) => ({ name, text: "" }));
  // Check for existing files before the single-use token is spent.
  if (options.force !== true) await assertAbsent(directory, [...planned, configOf([])]);
  const broker = await connectBroker(settings, { tls: { ca } }, { stop, now, trace: () => {} });
  try {
    const { certificate, peers } = await broker.enroll.enroll(
      { joinToken: options.token, nodeId, hosts: withOwnHosts(hosts), publicKey, proof },
      broker.call,
    );
    const files: NewFile[] = [
      { name: "ca.pem", text: ca, isSecret: false },
      { name: "broker.pem", text: certificate, isSecret: false },
      { name: "broker.key", text: privateKey, isSecret: true },
      configOf(peers),
    ];
    const result = await save(directory, files, options.force ?? false);
    const reload = isRenewal ? ["a broker that is running loads the new certificate by itself"] : [];
    return filesView(directory, { ...result, notes: [...result.notes, ...notes, ...reload] }, [
      result.startCommand,
    ]);
  } finally {
    broker.close();
  }
}

function addRestore(tls: Command, choose: Choose): void {
  tls
    .command("restore")
    .summary("restore the certificates of a backup")
    .description(
      "Decrypts the certificates, keys and tokens that cluster backup --all --files has saved, and writes them to a directory. " +
        "With --node-id it writes the files of another broker instead: a new certificate from the saved CA, and a configuration that " +
        "joins the cluster. Needs no broker.",
    )
    .argument("<file>", "files.backup of the backup: a path or an S3 URL")
    .requiredOption(
      "--out <directory>",
      "where to write them; use their original directory, because the configuration has their paths",
    )
    .requiredOption("--passphrase-file <file>", "file with the passphrase of the backup")
    .option("--node-id <name>", "write the files of this broker, which joins the recovered one")
    .option(
      "--host <name>",
      "with --node-id: its name or address; repeatable (default: as in the backup)",
      gather,
    )
    .option(
      "--join <addresses>",
      "with --node-id: the peer ports of other brokers (default: as in the backup)",
    )
    .option("--listen <address>", "with --node-id: the address that its ports listen on (default: 0.0.0.0)")
    .option("--force", forceHelp)
    .addHelpText(
      "after",
      examples(
        "monctl tls restore /backups/files.backup --out /etc/mon --passphrase-file passphrase",
        "monctl tls restore /backups/files.backup --out /etc/mon --passphrase-file passphrase --node-id mon-2",
      ),
    )
    .action((file: string, options: RestoreOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => restore(context, file, options))),
    );
}

interface RestoreOptions extends Partial<BrokerOptions> {
  readonly out: string;
  readonly passphraseFile: string;
  readonly join?: string;
}

async function restore(context: Context, file: string, options: RestoreOptions): Promise<View> {
  const { out, nodeId, passphraseFile, force = false } = options;
  if (nodeId === undefined && (options.host ?? options.join ?? options.listen) !== undefined)
    throw new MonctlError("MONCTL_USAGE", "--host, --join and --listen need --node-id");
  const passphrase = await readPassphrase(passphraseFile);
  const saved = await openSealedFiles(await buffer(fileAt(context, file).read()), passphrase).catch(
    (cause: Error) => {
      throw new MonctlError("MONCTL_FAILURE", `cannot decrypt ${file}: ${cause.message}`, { cause });
    },
  );
  if (nodeId === undefined) return filesView(out, await save(out, saved, force), []);
  const result = await save(out, joiningFiles(saved, options, context.now()), force);
  return filesView(out, result, [result.startCommand]);
}

/** Creates the files that `tls join` would write, from the saved CA and the saved addresses of the members. */
function joiningFiles(
  saved: readonly NewFile[],
  { listen = "0.0.0.0", ...options }: RestoreOptions,
  nowMs: number,
): NewFile[] {
  const { nodeId, directory, hosts: given } = brokerOf({ ...options, listen });
  const texts = new Map(saved.map(({ name, text }) => [name, Buffer.from(text).toString()]));
  const [certificate, key] = [texts.get("ca.pem"), texts.get("ca.key")];
  if (certificate === undefined || key === undefined)
    throw new MonctlError("MONCTL_NOT_FOUND", "the backup lacks ca.pem or ca.key, which --node-id needs");
  const { [nodeId]: address = "", ...others }: Record<string, string> = JSON.parse(
    texts.get("peers.json") ?? "{}",
  );
  const peers = options.join?.split(",") ?? Object.values(others);
  if (peers.length === 0)
    throw new MonctlError(
      "MONCTL_USAGE",
      `the backup names no broker that ${nodeId} could join: add --join <host:port>`,
    );
  const savedHost = options.host === undefined ? parseHostAndPort(address)?.host : undefined;
  const hosts = savedHost === undefined ? given : [savedHost];
  const authority = checked(() => Authority.from(certificate, key));
  return [
    { name: "ca.pem", text: certificate, isSecret: false },
    ...certified(authority, "broker", { role: "peer", name: nodeId, hosts: withOwnHosts(hosts), nowMs }),
    brokerFile({ nodeId, hosts, listen, directory, join: peers, isFirst: false }),
  ];
}

function brokerOptions(command: Command): Command {
  return command
    .option("--node-id <name>", "the broker's id (default: the host name)")
    .option(
      "--host <name>",
      "name or address by which others reach it; repeatable (default: the host name)",
      gather,
    )
    .option("--listen <address>", "the address that its ports listen on", "0.0.0.0")
    .option("--out <directory>", "where to write (default: a directory named after the broker's id)")
    .option("--force", forceHelp);
}

function brokerOf({ nodeId = hostname(), host = [hostname()], out = nodeId }: BrokerOptions) {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/.test(nodeId)) {
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected --node-id of letters, digits, dots, dashes and underscores, got "${nodeId}"`,
    );
  }
  return { nodeId, hosts: host, directory: out };
}

/** Creates a key and its certificate as `<file>.key` and `<file>.pem`. The CA's certificate is appended to the latter. */
function certified(
  authority: Authority,
  file: string,
  who: GrantedRole & { name: string; hosts: readonly string[]; nowMs: number; validityMs?: number },
): NewFile[] {
  const { name, hosts, nowMs, validityMs = certificateMs } = who;
  const { privateKey, publicKey } = createKeyPair();
  const uri = uriOf(who);
  if (certifiedNameOf(`URI:${uri}`) === undefined) {
    const expected = "letters, digits, dots, dashes, underscores and at most four stars";
    throw new MonctlError("MONCTL_USAGE", `expected a name of ${expected}, got "${name}"`);
  }
  const certificate = checked(() => authority.issue({ publicKey, name, uri, hosts, validityMs, nowMs }));
  return [
    { name: `${file}.pem`, text: certificate + authority.certificate, isSecret: false },
    { name: `${file}.key`, text: privateKey, isSecret: true },
  ];
}

/** Runs a function, and converts its `InvalidInputError` to a usage error. */
function checked<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (error instanceof InvalidInputError)
      throw new MonctlError("MONCTL_USAGE", error.message, { cause: error });
    throw error;
  }
}

interface SavedFiles extends WrittenFiles {
  readonly notes: readonly string[];
  /** The command that starts a broker with these files. */
  readonly startCommand: string;
}

async function save(directory: string, files: readonly NewFile[], mayReplace: boolean): Promise<SavedFiles> {
  const result = await writeFiles(directory, files, mayReplace);
  const { notes, hasBroker } = grantToServices(directory);
  const startCommand = hasBroker
    ? "systemctl enable --now mon-broker"
    : `mon-broker --config ${shellWord(join(directory, "broker.yaml"))}`;
  return { ...result, notes, startCommand };
}

function filesView(
  directory: string,
  { written, kept, notes }: SavedFiles,
  commands: readonly string[],
): View {
  const pathOf = (name: string): string => resolve(join(directory, name));
  const paths = written.map(pathOf);
  return {
    document: { files: paths, keptFiles: kept.map(pathOf), commands },
    rows: paths.map((file) => ({ file })),
    ids: paths.map(printable),
    notes: [
      `wrote ${written.join(", ") || "nothing"} to ${resolve(directory)}`,
      ...kept.map(
        (name) => `kept the existing ${name}: compare it with ${name}${newSuffix}, and copy what you need`,
      ),
      ...notes,
    ].map(printable),
    table: () => commands.map((line) => `${printable(line)}\n`).join(""),
  };
}

/** Quotes a string for a POSIX shell, if necessary. */
function shellWord(text: string): string {
  return /^[A-Za-z0-9_./:=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
