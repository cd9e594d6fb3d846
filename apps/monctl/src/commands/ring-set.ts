import {
  allowsZoneQuorum,
  type RingState as ClusterRing,
  coverageProblem,
  previewRing,
  ringOf,
} from "@mon/cluster";
import type { ListMembersResponse, ZoneQuorum } from "@mon/proto";
import type { Command } from "commander";
import { confirmed } from "../confirm.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { isAlive } from "../removal-step.ts";
import { printable } from "../text.ts";
import { formatValue } from "../units.ts";
import type { View } from "../view.ts";
import { clusterRing, planView } from "./ring-plan.ts";
import { checkSpace } from "./ring-space.ts";

interface SetOptions {
  copies?: string;
  virtualNodes?: string;
  weight?: string[];
  zone?: string[];
  shardBy?: string;
  zoneQuorum?: string;
  ignoreSpace?: boolean;
  dryRun?: boolean;
  yes?: boolean;
}

/** The requested changes to the ring. */
interface Settings {
  readonly copies: number | undefined;
  readonly vnodes: number | undefined;
  readonly shardByHost: boolean | undefined;
  readonly zoneQuorum: boolean | undefined;
  readonly members: readonly { readonly nodeId: string; readonly weight?: number; readonly zone?: string }[];
}

/** Adds `ring set`. */
export function addRingSet(ring: Command, choose: Choose): void {
  ring
    .command("set")
    .summary("change the copies, virtual nodes, shard key and zone quorum, and weights and zones of brokers")
    .description(
      "Changes how many copies there are of each report, and weights and zones of brokers, all at once. Shows what moves, and asks " +
        "on a terminal before it does. If each broker has its own store, data is then handed over; monctl ring shows the progress.",
    )
    .option("--copies <number>", "copies of each report, from 1 to 5")
    .option(
      "--virtual-nodes <number>",
      "points on the ring for each broker, from 1 to 640; more make the shares more even",
    )
    .option(
      "--weight <broker=percent>",
      "a broker's relative share; the default is 100, which tables show as 1; repeatable",
      gather,
    )
    .option("--zone <broker=name>", "a broker's failure domain; empty for none; repeatable", gather)
    .option(
      "--shard-by <key>",
      "host: a host stays with its owners, so that brokers can divide all queries; time: it moves on",
    )
    .option(
      "--zone-quorum <on|off>",
      "with three zones and three copies, acknowledge only reports that are stored in two zones",
    )
    .option("--ignore-space", "change the shard key even if a broker may lack disk space")
    .option("--dry-run", "show what would move, and change nothing")
    .option("--yes", "do not ask")
    .addHelpText(
      "after",
      examples(
        "monctl ring set --copies 3",
        "monctl ring set --shard-by host --dry-run",
        "monctl ring set --zone-quorum on",
        "monctl ring set --weight mon-3=300 --zone mon-3=east --dry-run",
      ),
    )
    .action((options: SetOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => setRing(context, options))),
    );
}

async function setRing(context: Context, options: SetOptions): Promise<View> {
  const settings = settingsFrom(options);
  const { admin, call } = await context.broker();
  const [{ ring, zoneQuorum, pending }, { isStoreShared, members }] = [
    await admin.getRing({}, call),
    await admin.listMembers({}, call),
  ];
  if (settings.zoneQuorum !== undefined && isStoreShared)
    throw new MonctlError(
      "MONCTL_CONFLICT",
      "--zone-quorum is only for embedded stores: brokers that share a Redis keep no copies",
    );
  const before = clusterRing(ring);
  const after = ringWith(before, settings, isStoreShared);
  const preview = previewRing(ringOf(before), ringOf(after));
  const view = planView(preview);
  const { needs, problems } =
    isStoreShared || after.parameters.shardByHost === before.parameters.shardByHost
      ? { needs: [], problems: [] }
      : checkSpace(await admin.listStoreSizes({}, call), preview, before.parameters.replicationFactor);
  const caveats =
    settings.zoneQuorum && !allowsZoneQuorum(after)
      ? ["the zone quorum applies only once the ring has three zones and three copies"]
      : [];
  const switched =
    settings.zoneQuorum === undefined ? [] : [switchNote(settings.zoneQuorum, zoneQuorum?.isOn)];
  const refusal = zoneQuorum && zoneProblem(before, after, settings, zoneQuorum, members);
  if (options.dryRun) {
    const refusals = refusal === undefined ? [] : [`would be refused: ${refusal}`];
    return {
      ...view,
      notes: [...switched, ...needs, ...problems, ...caveats, ...refusals, "nothing was changed"],
    };
  }
  if (refusal !== undefined) throw new MonctlError("MONCTL_CONFLICT", refusal);
  if (problems.length > 0 && !options.ignoreSpace)
    throw new MonctlError(
      "MONCTL_CONFLICT",
      `cannot confirm that all brokers have room for their new copies: ${problems.join("; ")}`,
      {
        hint: "start all brokers, and free space or shorten the retention; --ignore-space skips this check",
      },
    );
  const isOnlySwitch = switched.length > 0 && preview.moved === 0;
  const moves = isOnlySwitch ? [] : [`${formatValue(preview.moved, "ratio")} of the keys get another holder`];
  const warning = [...switched, ...moves].join("; ");
  if (!options.yes && !(await confirmed(context, warning, "change the ring?")))
    throw new MonctlError("MONCTL_CONFLICT", "the ring was not changed");
  const { isPending } = await admin.setRing(
    {
      ...(settings.copies !== undefined && { copies: settings.copies }),
      ...(settings.vnodes !== undefined && { vnodes: settings.vnodes }),
      ...(settings.shardByHost !== undefined && { shardByHost: settings.shardByHost }),
      ...(settings.zoneQuorum !== undefined && { zoneQuorum: settings.zoneQuorum }),
      members: [...settings.members],
    },
    call,
  );
  const begun = isOnlySwitch ? "the change has begun" : "data is being handed over";
  const progress = pending === undefined ? begun : "the change is queued behind the one in progress";
  const outcome = isPending ? `${progress}: monctl ring shows the progress` : "the change is in force";
  return { ...view, ...(isOnlySwitch && { table: () => "" }), notes: [outcome, ...caveats] };
}

function switchNote(isWanted: boolean, isOn: boolean | undefined): string {
  if (isWanted === isOn) return `the zone quorum is already ${isOn ? "on" : "off"}`;
  return isWanted
    ? "zone quorum from off to on: an acknowledgement needs copies in two zones"
    : "zone quorum from on to off: the loss of a zone can make results partial, and lose acknowledged reports";
}

/** Predicts whether the cluster refuses the change because it depends on the zone quorum now. */
function zoneProblem(
  before: ClusterRing,
  after: ClusterRing,
  settings: Settings,
  { isOn, coveredZones }: ZoneQuorum,
  members: ListMembersResponse["members"],
): string | undefined {
  const applies = (settings.zoneQuorum ?? isOn) && allowsZoneQuorum(after);
  const silent = before.members.filter(({ id }) =>
    members.some((member) => member.facts?.nodeId === id && !isAlive(member)),
  );
  const problem = coverageProblem(
    { ...before, coveredZones },
    applies ? { ...after, zoneQuorum: true } : after,
    silent,
  );
  return problem && printable(problem);
}

/** Parses the options of `ring set`. @throws {MonctlError} MONCTL_USAGE for an invalid value */
function settingsFrom(options: SetOptions): Settings {
  const { copies, virtualNodes, shardBy, zoneQuorum, weight = [], zone = [] } = options;
  if ((copies ?? virtualNodes ?? shardBy ?? zoneQuorum) === undefined && weight.length + zone.length === 0)
    throw new MonctlError(
      "MONCTL_USAGE",
      "missing what to change: --copies, --virtual-nodes, --weight, --zone, --zone-quorum or --shard-by",
    );
  if (shardBy !== undefined && shardBy !== "host" && shardBy !== "time")
    throw new MonctlError("MONCTL_USAGE", `expected --shard-by host or time, got "${shardBy}"`);
  if (zoneQuorum !== undefined && zoneQuorum !== "on" && zoneQuorum !== "off")
    throw new MonctlError("MONCTL_USAGE", `expected --zone-quorum on or off, got "${zoneQuorum}"`);
  if (copies !== undefined && !/^[1-5]$/.test(copies))
    throw new MonctlError("MONCTL_USAGE", `expected --copies from 1 to 5, got "${copies}"`);
  if (virtualNodes !== undefined && !(/^[1-9]\d*$/.test(virtualNodes) && Number(virtualNodes) <= 640))
    throw new MonctlError("MONCTL_USAGE", `expected --virtual-nodes from 1 to 640, got "${virtualNodes}"`);
  const members = new Map<string, { nodeId: string; weight?: number; zone?: string }>();
  const memberOf = (nodeId: string) => members.get(nodeId) ?? { nodeId };
  for (const text of weight) {
    const [nodeId, value] = pairOf("--weight", text);
    const percent = Number(value);
    if (!/^\d+$/.test(value) || percent < 1 || percent > 10_000)
      throw new MonctlError("MONCTL_USAGE", `expected --weight ${nodeId}= from 1 to 10000, got "${value}"`);
    members.set(nodeId, { ...memberOf(nodeId), weight: percent / 100 });
  }
  for (const text of zone) {
    const [nodeId, value] = pairOf("--zone", text);
    members.set(nodeId, { ...memberOf(nodeId), zone: value });
  }
  return {
    copies: copies === undefined ? undefined : Number(copies),
    vnodes: virtualNodes === undefined ? undefined : Number(virtualNodes),
    shardByHost: shardBy && shardBy === "host",
    zoneQuorum: zoneQuorum && zoneQuorum === "on",
    members: [...members.values()],
  };
}

function pairOf(option: string, text: string): [string, string] {
  const at = text.indexOf("=");
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new MonctlError("MONCTL_USAGE", `expected ${option} of <broker>=<value>, got "${text}"`);
}

/** Returns the ring with the changes applied. @throws {MonctlError} MONCTL_NOT_FOUND for a broker that is not in the ring */
function ringWith(
  before: ClusterRing,
  {
    copies,
    vnodes = before.parameters.vnodes,
    members,
    shardByHost = before.parameters.shardByHost ?? false,
  }: Settings,
  isStoreShared: boolean,
): ClusterRing {
  const changed = new Map(before.members.map((member) => [member.id, member]));
  for (const { nodeId, ...settings } of members) {
    const member = changed.get(nodeId);
    if (member === undefined)
      throw new MonctlError("MONCTL_NOT_FOUND", `the ring has no broker ${nodeId}`, {
        hint: `it has ${[...changed.keys()].join(", ")}`,
      });
    changed.set(nodeId, { ...member, ...settings });
  }
  const wanted = copies ?? before.parameters.replicationFactor;
  const replicationFactor = isStoreShared ? wanted : Math.min(wanted, changed.size);
  return {
    ...before,
    members: [...changed.values()],
    parameters: { ...before.parameters, vnodes, replicationFactor, shardByHost },
  };
}
