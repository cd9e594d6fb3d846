import { mkdir } from "node:fs/promises";
import { Readable } from "node:stream";
import { isS3Url } from "@mon/backup-storage";
import { decodeStateBackup } from "@mon/cluster";
import { type ClusterMember, MemberState, PeerHealth } from "@mon/proto";
import type { Command } from "commander";
import { fileAt, s3Help, storageAt } from "../backup-location.ts";
import { type Part, runParts } from "../backup-parts.ts";
import type { Broker } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { saveReports } from "../report-backup.ts";
import { readFiles, readPassphrase, sealFiles } from "../sealed-files.ts";
import { printable } from "../text.ts";
import { formatBytes } from "../units.ts";
import type { View } from "../view.ts";

/** The file names in a full backup. If each broker has its own store, there is one file `reports-<id>.backup` for each. */
const stateName = "cluster.backup";
const filesName = "files.backup";

interface BackupOptions {
  readonly all?: boolean;
  readonly force?: boolean;
  readonly files?: string;
  readonly passphraseFile?: string;
}

/** Adds `cluster backup`. */
export function addClusterBackup(cluster: Command, choose: Choose): void {
  cluster
    .command("backup")
    .summary("back up the cluster's state, or with --all its data too")
    .description(
      "Writes the cluster's replicated state to a file: members, ring, token hashes, settings, hosts, boards, applied rules, silences and acknowledgements. " +
        "If all brokers are lost, mon-broker --recover-cluster <file> " +
        "restarts the cluster from it. With --all it writes a directory with the state, the reports of each broker " +
        "or of the shared store, and with --files the certificates and keys of this machine, encrypted. Exits 1 when " +
        `a part could not be saved, and names it; the other parts are still saved. ${s3Help}`,
    )
    .argument("<path>", "the file, or with --all the directory")
    .option("--all", "also back up the reports of all brokers")
    .option(
      "--files <directory>",
      "with --all: also back up the files in this directory, such as /etc/mon with the CA key",
    )
    .option("--passphrase-file <file>", "file with the passphrase that encrypts --files; store it separately")
    .option("--force", "replace existing files")
    .addHelpText(
      "after",
      examples(
        "monctl cluster backup cluster.backup --force",
        "monctl cluster backup --all /backups --files /etc/mon --passphrase-file passphrase --force",
      ),
    )
    .action((path: string, options: BackupOptions) =>
      choose(commonFormats, (context) =>
        options.all ? backUpAll(context, path, options) : backUpState(context, path, options),
      ),
    );
}

async function backUpState(context: Context, file: string, { force, files }: BackupOptions): Promise<number> {
  if (files !== undefined) throw new MonctlError("MONCTL_USAGE", "--files needs --all");
  if (!force) await fileAt(context, file).assertAbsent();
  return await showOnce(context, async () => stateView(await saveState(context, file)));
}

/** Writes the cluster's replicated state to a file, replacing any existing one. */
async function saveState(context: Context, file: string): Promise<SavedState> {
  const { admin, call } = await context.broker();
  const { backup } = await admin.backupCluster({}, call);
  // Accept any state version, because all versions have the fields that are read here.
  const { clusterId, members, tokens } = decodeStateBackup(backup, Number.POSITIVE_INFINITY).state;
  await writeBytes(context, file, backup);
  return { file, clusterId, members: members.size, tokens: tokens.size };
}

async function writeBytes(context: Context, file: string, bytes: Uint8Array): Promise<void> {
  await fileAt(context, file).write(Readable.from([bytes]), async (written) => {
    for await (const _ of written);
  });
}

interface SavedState {
  readonly file: string;
  readonly clusterId: string;
  readonly members: number;
  readonly tokens: number;
}

function stateView(saved: SavedState): View {
  const { file, clusterId, members, tokens } = saved;
  return {
    document: { ...saved },
    rows: [{ ...saved }],
    ids: [file],
    notes: [],
    table: () => `${file}: cluster ${printable(clusterId)}, members (${members}), tokens (${tokens})\n`,
  };
}

async function backUpAll(context: Context, directory: string, options: BackupOptions): Promise<number> {
  const { files, passphraseFile, force = false } = options;
  if ((files === undefined) !== (passphraseFile === undefined))
    throw new MonctlError("MONCTL_USAGE", "--files and --passphrase-file must be used together");
  // Read the passphrase first, so that an invalid one fails before anything is written.
  const passphrase = passphraseFile === undefined ? "" : await readPassphrase(passphraseFile);
  const broker = await context.broker();
  const { members, isStoreShared } = await broker.admin.listMembers({ stale: true }, broker.call);
  const storage = storageAt(context, directory);
  const at = (name: string): string => storage.pathOf(name);
  const parts: Part[] = [
    {
      what: "cluster",
      file: at(stateName),
      run: async () => `${(await saveState(context, at(stateName))).members} members`,
    },
    ...(isStoreShared
      ? [reportsPart(context, at("reports.backup"), "reports", (use) => use(broker))]
      : members.filter(mayHold).map((member) => {
          const { nodeId = "" } = member.facts ?? {};
          const what = `reports of ${nodeId}`;
          return reportsPart(context, at(`reports-${nodeId}.backup`), what, (use) =>
            withBroker(context, member, use),
          );
        })),
  ];
  if (files !== undefined) {
    const run = async (): Promise<string> => {
      const found = await readFiles(files);
      await writeBytes(context, at(filesName), await sealFiles(found, passphrase));
      return `${found.length} files, encrypted`;
    };
    parts.push({ what: `files in ${files}`, file: at(filesName), run });
  }
  if (!isS3Url(directory)) await mkdir(directory, { recursive: true, mode: 0o700 });
  if (!force) for (const { file } of parts) await fileAt(context, file).assertAbsent();
  return await runParts(context, { directory }, parts);
}

/** Whether a member may have data. A joining member has none yet, but one that has left may still have data to hand over. */
function mayHold({ state }: ClusterMember): boolean {
  return state !== MemberState.JOINING;
}

function reportsPart(
  context: Context,
  file: string,
  what: string,
  connect: (use: (broker: Broker) => Promise<string>) => Promise<string>,
): Part {
  const run = (): Promise<string> =>
    connect(async (broker) => {
      const { bytes, hosts, partitions, partitionsDamaged } = await saveReports(context, broker, file);
      if (partitionsDamaged > 0)
        throw new Error(
          `${partitionsDamaged} of ${partitions} partitions could not be read in full; the rest is saved`,
        );
      return `${formatBytes(bytes)}, ${hosts} hosts`;
    });
  return { what, file, run };
}

/** Calls `use` with a connection to a member. It reuses the main connection if that already leads to the member. */
async function withBroker<Result>(
  context: Context,
  { facts, health }: ClusterMember,
  use: (broker: Broker) => Promise<Result>,
): Promise<Result> {
  if (health === PeerHealth.UNSPECIFIED) return await use(await context.broker());
  const broker = await context.brokerAt(facts?.agentAddress ?? "");
  try {
    return await use(broker);
  } finally {
    broker.close();
  }
}
