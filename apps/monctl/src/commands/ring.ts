import type { CopyProgress, GetRingResponse, RingState, StoreSize } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatDuration } from "../time.ts";
import { formatBytes, formatNumber, formatValue } from "../units.ts";
import type { View } from "../view.ts";
import { zoneQuorumDocument, zoneQuorumNotes } from "../zone-quorum.ts";
import { addRingPlan } from "./ring-plan.ts";
import { addRingSet } from "./ring-set.ts";

/** Adds `ring show`, `ring plan`, `ring set` and `ring abort`. */
export function addRing(program: Command, choose: Choose): void {
  const ring = program
    .command("ring")
    .summary("shares of the brokers, copies, and what a change would move")
    .description(
      "Shows the brokers' shares of the data, changes copies and weights, and shows what a change would move.",
    )
    .addHelpText(
      "after",
      examples("monctl ring", "monctl ring set --copies 3", "monctl ring plan --add mon-4 --remove mon-1"),
    );
  ring
    .command("show", { isDefault: true })
    .summary("shares of the brokers")
    .description(
      "Shows the ring: its members with their shares, and the next ring while data is copied for it.",
    )
    .option("--stale", "show the queried broker's local view, which needs no quorum")
    .addHelpText("after", examples("monctl ring show", "monctl ring show --json | jq .epoch"))
    .action((options: { stale?: boolean }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          const response = await admin.getRing({ stale: options.stale ?? false }, call);
          // The ring is shown even if the sizes are unavailable.
          const sizes = await admin.listStoreSizes({}, call).catch(() => undefined);
          return ringView(response, sizes?.stores ?? []);
        }),
      ),
    );
  addRingPlan(ring, choose);
  addRingSet(ring, choose);
  ring
    .command("abort")
    .summary("cancel the ring change in progress")
    .description(
      "Cancels the change of the ring that data is being copied for. The current ring remains, and queued changes continue.",
    )
    .addHelpText("after", examples("monctl ring abort"))
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          const { epoch } = await admin.abortHandOver({}, call);
          const { pending } = await admin.getRing({}, call);
          const hasNext = pending !== undefined && pending.epoch > epoch;
          return {
            document: { epoch: jsonInteger(epoch) },
            rows: [{ epoch: jsonInteger(epoch) }],
            ids: [`${epoch}`],
            notes: hasNext
              ? ["a change that was queued has now begun: monctl ring abort cancels it too"]
              : [],
            table: () => `cancelled; the ring that remains has epoch ${epoch}\n`,
          };
        }),
      ),
    );
}

function ringView(response: GetRingResponse, stores: readonly StoreSize[]): View {
  const { ring, pending, undrained, uncopied, waiting, uncleared, zoneQuorum } = response;
  const now = ringDocument(ring);
  const sizes = stores.map(({ nodeId, series, bytes, freeBytes }) => ({
    broker: nodeId,
    series: Number(series),
    bytes: Number(bytes),
    freeBytes: Number(freeBytes),
  }));
  const sizeTitles = sizes.length === 0 ? [] : ["SERIES", "STORED", "FREE"];
  const sizeCells = (broker: string): string[] => {
    const size = sizes.find((one) => one.broker === broker);
    return size
      ? [formatNumber(size.series), formatBytes(size.bytes), formatBytes(size.freeBytes)]
      : sizeTitles.map(() => "-");
  };
  const { shardByHost, shardBucketMs, vnodes, hash } = now.parameters;
  const stay = shardByHost
    ? "stays with its owners"
    : `moves on every ${formatDuration(Number(shardBucketMs))}`;
  const copying = response.copying.map(progressDocument);
  const change = pending && { ...ringDocument(pending), undrained, uncopied, copying };
  return {
    document: {
      ...now,
      pending: change ?? null,
      waiting,
      uncleared,
      ...(zoneQuorum !== undefined && { zoneQuorum: zoneQuorumDocument(zoneQuorum) }),
      ...(sizes.length > 0 && { stores: sizes }),
    },
    rows: now.members,
    ids: now.members.map(({ broker }) => printable(broker)),
    notes: [
      ...zoneQuorumNotes(response),
      ...(change === undefined ? [] : changeNotes(change.epoch, response)),
      ...(waiting.length === 0 ? [] : [`changes that wait: ${printable(waiting.join(", "))}`]),
      ...(uncleared.length === 0
        ? []
        : [`may still hold data that they no longer own: ${printable(uncleared.join(", "))}`]),
    ],
    table: ({ headers, style }) =>
      `epoch ${now.epoch}, ${now.parameters.replicationFactor} copies wanted, a host ${stay}\n` +
      `${vnodes} virtual nodes, hash ${printable(hash)}\n\n` +
      formatTable(
        [
          { title: "BROKER" },
          { title: "SHARE", align: "right" },
          { title: "WEIGHT", align: "right" },
          { title: "ZONE" },
          ...sizeTitles.map((title) => ({ title, align: "right" as const })),
        ],
        now.members.map(({ broker, share, weight, zone }) => [
          printable(broker),
          formatValue(share, "ratio"),
          formatNumber(weight),
          printable(zone) || "-",
          ...sizeCells(broker),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function changeNotes(epoch: number | string, { undrained, uncopied, copying }: GetRingResponse): string[] {
  const head = `data is being handed over to epoch ${epoch}`;
  if (undrained.length > 0)
    return [`${head}; waiting for writes in flight on: ${printable(undrained.join(", "))}`];
  return [`${head}; still to come: ${printable(uncopied.join(", "))}`, ...copying.map(progressNote)];
}

function progressNote(progress: CopyProgress): string {
  const { nodeId, partitions, partitionsTotal, bytes, bytesPerSecond, leftMs, absent, isDone } = progress;
  const done = `${printable(nodeId)}: ${partitions} of ${partitionsTotal} partitions, ${formatBytes(Number(bytes))}`;
  if (isDone)
    return `${done}, done${absent.length === 0 ? "" : ` without the copies on ${printable(absent.join(", "))}`}`;
  const rate = ` at ${formatBytes(bytesPerSecond)}/s`;
  const left = leftMs === undefined ? "" : `, ${formatDuration(Number(leftMs))} left`;
  const missing = absent.length === 0 ? "" : `; without an answer: ${printable(absent.join(", "))}`;
  return `${done}${rate}${left}${missing}`;
}

function progressDocument(progress: CopyProgress) {
  const { nodeId, partitions, partitionsTotal, bytes, bytesPerSecond, leftMs, absent, isDone } = progress;
  return {
    broker: nodeId,
    partitions: jsonInteger(partitions),
    partitionsTotal: jsonInteger(partitionsTotal),
    bytes: jsonInteger(bytes),
    bytesPerSecond,
    leftMs: leftMs === undefined ? null : jsonInteger(leftMs),
    absent,
    isDone,
  };
}

function ringDocument(ring: RingState | undefined) {
  const {
    vnodes = 0,
    hash = "",
    seed = 0,
    shardBucketMs = 0n,
    replicationFactor = 0,
    shardByHost = false,
  } = ring?.parameters ?? {};
  return {
    epoch: jsonInteger(ring?.epoch ?? 0n),
    parameters: {
      vnodes,
      hash,
      seed,
      shardBucketMs: jsonInteger(shardBucketMs),
      replicationFactor,
      ...(shardByHost && { shardByHost }),
    },
    members: (ring?.members ?? []).map(({ nodeId, share, weight, zone }) => ({
      broker: nodeId,
      share,
      weight,
      zone,
    })),
  };
}
