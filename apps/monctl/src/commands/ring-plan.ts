import { type RingState as ClusterRing, previewRing, type RingPreview, ringOf } from "@mon/cluster";
import type { RingState } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatBytes, formatValue } from "../units.ts";
import type { View } from "../view.ts";

interface PlanOptions {
  add?: string[];
  remove?: string[];
}

/** Adds `ring plan`. */
export function addRingPlan(ring: Command, choose: Choose): void {
  ring
    .command("plan")
    .summary("what a change of the brokers would move")
    .description(
      "Shows which share of the keys would move, between which brokers, and about how many bytes. Changes nothing.",
    )
    .option(
      "--add <broker>",
      "id, or id:weight, or id:weight:zone; the default weight is 1; repeatable",
      gather,
    )
    .option("--remove <broker>", "id; repeatable", gather)
    .addHelpText(
      "after",
      examples("monctl ring plan --add mon-4", "monctl ring plan --add mon-4:2:zone-b --remove mon-1"),
    )
    .action((options: PlanOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => fetchPlan(context, options))),
    );
}

async function fetchPlan(context: Context, { add = [], remove = [] }: PlanOptions): Promise<View> {
  if (add.length + remove.length === 0) throw new MonctlError("MONCTL_USAGE", "missing --add or --remove");
  const { admin, call } = await context.broker();
  const { ring } = await admin.getRing({}, call);
  const before = clusterRing(ring);
  const members = new Map(before.members.map((member) => [member.id, member]));
  for (const id of remove) {
    if (!members.delete(id))
      throw new MonctlError("MONCTL_NOT_FOUND", `"${id}" is not a member of the ring`, {
        hint: `members are ${[...members.keys()].join(", ")}`,
      });
  }
  for (const text of add) {
    const [id = "", weight = "1", ...zone] = text.split(":");
    if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/.test(id) || !(Number(weight) >= 0.01 && Number(weight) <= 100))
      throw new MonctlError(
        "MONCTL_USAGE",
        `expected --add of id, id:weight or id:weight:zone, got "${text}"`,
      );
    members.set(id, { id, weight: Number(weight), zone: zone.join(":") });
  }
  if (members.size === 0)
    throw new MonctlError("MONCTL_USAGE", "the plan removes all members: at least one must remain");
  const preview = previewRing(ringOf(before), ringOf({ ...before, members: [...members.values()] }));
  // The plan is still useful if the size cannot be estimated.
  const size = await admin.estimateCopySize({}, call).catch(() => undefined);
  return planView(
    preview,
    size?.bytes === undefined ? undefined : Math.round(Number(size.bytes) * preview.copies),
  );
}

/** Converts a ring from its protobuf form to the type that the cluster's ring code uses. */
export function clusterRing(ring: RingState | undefined): ClusterRing {
  const {
    vnodes = 1,
    hash = "",
    seed = 0,
    shardBucketMs = 1n,
    replicationFactor = 1,
    shardByHost = false,
  } = ring?.parameters ?? {};
  return {
    epoch: Number(ring?.epoch ?? 0n),
    members: (ring?.members ?? []).map(({ nodeId: id, weight, zone }) => ({ id, weight, zone })),
    parameters: { vnodes, hash, seed, shardBucketMs: Number(shardBucketMs), replicationFactor, shardByHost },
  };
}

/** Builds the view of the data that a ring change moves. @param bytes - the estimated total size of the transfer */
export function planView({ shares, moved, copies, flows }: RingPreview, bytes?: number): View {
  const rows = shares.map(({ nodeId, before, after }) => {
    const flow = flows.find(({ to }) => to === nodeId);
    return { broker: nodeId, before, after, gains: flow?.share ?? 0, from: flow?.from ?? [] };
  });
  return {
    document: { moved, copies, ...(bytes !== undefined && { bytes }), members: rows },
    rows,
    ids: rows.map(({ broker }) => printable(broker)),
    notes: [],
    table: ({ headers, style }) =>
      `${formatValue(moved, "ratio")} of the keys would get another holder\n` +
      (bytes === undefined ? "\n" : `about ${formatBytes(bytes)} would be transferred\n\n`) +
      formatTable(
        [
          { title: "BROKER" },
          ...["SHARE", "AFTER", "GAINS"].map((title) => ({ title, align: "right" as const })),
          { title: "FROM" },
        ],
        rows.map(({ broker, before, after, gains, from }) => [
          printable(broker),
          ...[before, after, gains].map((share) => formatValue(share, "ratio")),
          printable(from.join(", ")) || "-",
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}
