import { type ClusterMember, type ListMembersResponse, MemberState, PeerHealth } from "@mon/proto";
import type { Command } from "commander";
import { withLoad } from "../cluster-load.ts";
import { type Choose, type Context, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { examples, watchOption } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { removeBroker } from "../removal.ts";
import { signerWarning } from "../signer-warning.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge } from "../time.ts";
import { formatNumber } from "../units.ts";
import type { View } from "../view.ts";
import { addClusterBackup } from "./cluster-backup.ts";
import { addRestartNeeded } from "./cluster-restart.ts";
import { addClusterRestore } from "./cluster-restore.ts";

/** Adds `cluster` and its commands. */
export function addCluster(program: Command, choose: Choose): void {
  const cluster = program
    .command("cluster")
    .summary("list, remove and replace brokers; back up and restore all")
    .description(
      "Lists, removes and replaces brokers of the cluster, and backs it up and restores it. To add a broker, start with monctl token join.",
    )
    .addHelpText(
      "after",
      examples("monctl cluster", "monctl cluster leave mon-3", "monctl cluster remove mon-3"),
    );
  addMembers(cluster, choose);
  addLeave(cluster, choose);
  addRemove(cluster, choose);
  addReplace(cluster, choose);
  addReadmit(cluster, choose);
  addRestartNeeded(cluster, choose);
  addClusterBackup(cluster, choose);
  addClusterRestore(cluster, choose);
}

/** Adds `load`, which is the default, and `members`, which lists nothing else. */
function addMembers(cluster: Command, choose: Choose): void {
  const load = cluster
    .command("load", { isDefault: true })
    .summary("the load, the headroom and the members")
    .description(
      "Shows each broker's load in the last few minutes, what the others would use if the busiest one died, what the loss of each machine would cost, and the members. The console has the history.",
    )
    .addHelpText("after", examples("monctl cluster", "monctl cluster load --json | jq .headroom"));
  const members = cluster
    .command("members")
    .summary("the brokers of the cluster")
    .description(
      "Lists the members: state, health as the queried broker sees it, version, zone, weight and addresses.",
    )
    .addHelpText("after", examples("monctl cluster members", "monctl cluster members --watch=5s"));
  for (const command of [load, members])
    command
      .option("--stale", "show the queried broker's local view, which needs no quorum")
      .addOption(watchOption())
      .action((options: { stale?: boolean; watch?: string }) =>
        choose(commonFormats, (context) => {
          const fetch = async (): Promise<View> => {
            const broker = await context.broker();
            const listed = await broker.admin.listMembers({ stale: options.stale ?? false }, broker.call);
            const view = membersView(listed, context.now());
            return command === load ? await withLoad(view, broker, listed, context.now()) : view;
          };
          return options.watch === undefined
            ? showOnce(context, fetch)
            : showRepeatedly(context, options.watch, fetch);
        }),
      );
}

function addLeave(cluster: Command, choose: Choose): void {
  cluster
    .command("leave")
    .summary("drain a broker's data, and keep it as a member")
    .description(
      "Makes a broker hand over its leadership, its share of the data and its vote. The command does not wait: stop the " +
        "broker when monctl cluster shows it as left.",
    )
    .argument("<broker>", "its id")
    .addHelpText("after", examples("monctl cluster leave mon-3"))
    .action((nodeId: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          const warning = await signerWarning(broker, nodeId);
          const { state } = await broker.admin.leave({ nodeId }, broker.call);
          if (warning !== undefined) context.output.note(warning);
          const note = `keep ${nodeId} running until monctl cluster shows it as left`;
          const notes = state === MemberState.LEAVING ? [printable(note)] : [];
          return { ...outcomeView({ broker: nodeId, state: enumWord(MemberState, state) }), notes };
        }),
      ),
    );
}

function addRemove(cluster: Command, choose: Choose): void {
  cluster
    .command("remove")
    .summary("remove a broker, whether it runs or is dead")
    .description(
      "Removes a broker, and waits until that is done. A running broker first hands over its data and its vote; the data of a dead one is " +
        "copied again from others. The broker cannot come back until cluster readmit. If the command is interrupted run it " +
        "again. It asks before it discards the only copy of reports, or removes the only broker that has ca.key.",
    )
    .argument("<broker>", "its id")
    .option("--no-wait", "do not wait; run the command again later to finish")
    .option("--yes", "do not ask")
    .addHelpText("after", examples("monctl cluster remove mon-3", "monctl cluster remove mon-3 --yes --json"))
    .action((nodeId: string, options: { wait: boolean; yes?: boolean }) =>
      choose(commonFormats, (context: Context) =>
        showOnce(context, async () => {
          const wanted = { wait: options.wait, yes: options.yes ?? false };
          const { state, wasAlive } = await removeBroker(context, nodeId, wanted);
          const notes = [];
          if (state !== "removed") notes.push(`to finish, run monctl cluster remove ${nodeId} again`);
          else if (wasAlive) notes.push(`stop ${nodeId} if it still runs: it is not a member any more`);
          return { ...outcomeView({ broker: nodeId, state }), notes: notes.map(printable) };
        }),
      ),
    );
}

function addReplace(cluster: Command, choose: Choose): void {
  cluster
    .command("replace")
    .summary("replace the disk of a broker")
    .description(
      "Prepares a broker for another disk, and waits until that is done. A running broker first hands over its data and its vote; the data of a " +
        "dead one is copied again from others. Then start it with an empty data directory. No step reduces the number of " +
        "copies. If the command is interrupted run it again.",
    )
    .argument("<broker>", "its id")
    .option("--no-wait", "do not wait; run the command again later to finish")
    .option("--yes", "do not ask")
    .addHelpText("after", examples("monctl cluster replace mon-3"))
    .action((nodeId: string, options: { wait: boolean; yes?: boolean }) =>
      choose(commonFormats, (context: Context) =>
        showOnce(context, async () => {
          const wanted = { wait: options.wait, yes: options.yes ?? false, mayReturn: true };
          const { state } = await removeBroker(context, nodeId, wanted);
          let note = `to continue, run monctl cluster replace ${nodeId} again`;
          if (state === "left") note = `stop ${nodeId} if it runs, and start it with an empty data directory`;
          if (state === "replaced") note = `${nodeId} has joined with its new disk`;
          return { ...outcomeView({ broker: nodeId, state }), notes: [printable(note)] };
        }),
      ),
    );
}

function addReadmit(cluster: Command, choose: Choose): void {
  cluster
    .command("readmit")
    .summary("let a removed broker join again")
    .description("Lets a removed broker join again, with its old data directory and certificate.")
    .argument("<broker>", "its id")
    .addHelpText("after", examples("monctl cluster readmit mon-3"))
    .action((nodeId: string) =>
      choose(commonFormats, (context: Context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          await admin.readmit({ nodeId }, call);
          return outcomeView({ broker: nodeId, state: "readmitted" });
        }),
      ),
    );
}

function outcomeView(outcome: { broker: string; state: string }): View {
  return {
    document: outcome,
    rows: [outcome],
    ids: [printable(outcome.broker)],
    notes: [],
    table: () => `${printable(outcome.broker)}: ${outcome.state}\n`,
  };
}

function membersView(
  { clusterId, members, leaderId, isStoreShared, removed }: ListMembersResponse,
  nowMs: number,
): View {
  const rows = members.map((member) => memberDocument(member, leaderId));
  return {
    document: {
      clusterId,
      store: isStoreShared ? "shared" : "local",
      leader: leaderId || null,
      members: rows,
      removed: removed.map(({ nodeId, removedAtMs }) => ({
        broker: nodeId,
        removedAtMs: jsonInteger(removedAtMs),
      })),
    },
    rows,
    ids: rows.map(({ broker }) => printable(broker)),
    notes: leaderId === "" ? ["no leader is known"] : [],
    table: ({ headers, style }) =>
      formatTable(
        [
          ...["BROKER", "STATE", "SINCE", "ANSWERS", "VERSION", "ZONE"].map((title) => ({ title })),
          { title: "WEIGHT", align: "right" },
          { title: "AGENTS" },
          { title: "PEERS" },
        ],
        rows.map((row) => [
          `${printable(row.broker)}${row.isLeader ? " (leader)" : ""}`,
          row.state,
          formatAge(Number(row.sinceMs), nowMs),
          row.health ?? "-",
          printable(row.version),
          printable(row.zone) || "-",
          formatNumber(row.weight),
          printable(row.agentAddress),
          printable(row.peerAddress),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function memberDocument({ facts, state, sinceMs, health }: ClusterMember, leaderId: string) {
  const broker = facts?.nodeId ?? "";
  return {
    broker,
    state: enumWord(MemberState, state),
    sinceMs: jsonInteger(sinceMs),
    /** The member's health as the queried broker sees it; null for that broker itself. */
    health: health === PeerHealth.UNSPECIFIED ? null : enumWord(PeerHealth, health),
    isLeader: broker === leaderId && broker !== "",
    version: facts?.version ?? "",
    zone: facts?.zone ?? "",
    weight: facts?.weight ?? 1,
    agentAddress: facts?.agentAddress ?? "",
    peerAddress: facts?.peerAddress ?? "",
    incarnation: facts?.incarnation ?? "",
  };
}
