import { Durability, type RestoreResponse } from "@mon/proto";
import type { BackupSummary } from "@mon/store/backup";
import { enumWord, jsonInteger } from "./json.ts";
import { lossDocument, lossLine, stillLost } from "./loss-view.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatInstant } from "./time.ts";
import { formatBytes } from "./units.ts";
import type { View } from "./view.ts";

/** Builds the view that summarises the content of a backup. */
export function backupView(file: string, summary: BackupSummary): View {
  const { bytes, partitions, partitionsDamaged, fragments, hosts, startMs, endMs, sha256, damage } = summary;
  const { documents, ...header } = summary.header;
  const names = Object.keys(documents ?? {}).filter((name) => name !== "omissions" && name !== "removals");
  const included = names.length === 0 ? undefined : names;
  const unreadable = summary.parts?.unreadable.length ?? 0;
  const omissions = documents?.omissions;
  const range =
    startMs === null || endMs === null ? "" : `${formatInstant(startMs)} to ${formatInstant(endMs)}`;
  const store = header.storeId === "" ? header.storeKind : `${header.storeKind} ${header.storeId}`;
  return view({
    document: {
      file,
      ...header,
      ...(included && { documents: included }),
      ...(omissions && { omissions }),
      bytes,
      partitions,
      partitionsDamaged,
      fragments,
      hosts,
      startMs,
      endMs,
      sha256,
      damage,
      ...(summary.losses && { losses: summary.losses }),
      ...(summary.parts && { parts: summary.parts }),
    },
    id: file,
    rows: [
      ["file", file],
      ["size", `${formatBytes(bytes)}, ${formatBytes(summary.fragmentBytes)} unpacked`],
      ...(summary.parts ? [["parts", `${summary.parts.count}, in the same directory`] as const] : []),
      ["made", formatInstant(header.createdAtMs)],
      ["broker", header.brokerId],
      ["store", store],
      ["hosts", String(hosts)],
      ["partitions", String(partitions)],
      ["reports", String(fragments)],
      ["time range", range],
      ...(included ? [["also includes", included.join(", ")] as const] : []),
      ["sha-256", sha256],
    ],
    notes: [
      ...(partitionsDamaged > unreadable
        ? [
            `${partitionsDamaged - unreadable} of ${partitions} partitions could not be read in full when the backup was made`,
          ]
        : []),
      ...damage.map(printable),
      ...(unreadable > 0
        ? [
            "the other parts can be restored; the next scheduled backup writes the samples of a missing or deleted part again, and one of the next store.backup.keep backups those of a damaged part",
          ]
        : []),
      ...(omissions ? [printable(omissions)] : []),
    ],
  });
}

/** Builds the view of the result of a restore, or of its dry run. */
export function restoreView(file: string, dryRun: boolean, answer: RestoreResponse): View {
  const { fragmentsPastRetention, hostsPastRetention, partitionsDamaged, lossesEnded, lossesOpen } = answer;
  const oldest = Number(answer.keepFromMs);
  const added = Object.entries(answer.added);
  return view({
    document: {
      file,
      dryRun,
      bytes: jsonInteger(answer.bytes),
      partitions: jsonInteger(answer.partitions),
      partitionsDamaged: jsonInteger(partitionsDamaged),
      fragments: jsonInteger(answer.fragments),
      fragmentsPastRetention: jsonInteger(fragmentsPastRetention),
      hosts: jsonInteger(answer.hosts),
      hostsPastRetention: jsonInteger(hostsPastRetention),
      durability: enumWord(Durability, answer.durability),
      keepFromMs: oldest,
      ...(added.length > 0 && { added: answer.added }),
      ...(lossesEnded.length + lossesOpen.length > 0 && {
        lossesEnded: lossesEnded.map(lossDocument),
        lossesOpen: lossesOpen.map(lossDocument),
      }),
    },
    id: file,
    rows: [
      ["file", file],
      [
        dryRun ? "would be restored" : "restored",
        `${answer.fragments} reports in ${answer.partitions} partitions`,
      ],
      ["past retention", `${fragmentsPastRetention} reports before ${formatInstant(oldest)}, left out`],
      ["hosts", `${answer.hosts}, ${hostsPastRetention} left out`],
      ...added.map(
        ([name, count]) => [printable(name), `${count} ${dryRun ? "would be added" : "added"}`] as const,
      ),
      ...lossesEnded.map((loss) => [dryRun ? "would end loss" : "ended loss", lossLine(loss)] as const),
      ["durability", dryRun ? "none: nothing was written" : enumWord(Durability, answer.durability)],
    ],
    notes: [
      ...(partitionsDamaged > 0n
        ? [`${partitionsDamaged} partitions could not be read in full when the backup was made`]
        : []),
      ...stillLost(lossesOpen),
    ],
  });
}

function view(parts: {
  document: Record<string, unknown>;
  id: string;
  rows: readonly (readonly [string, string])[];
  notes: readonly string[];
}): View {
  return {
    document: parts.document,
    rows: [parts.document],
    ids: [printable(parts.id)],
    notes: parts.notes,
    table: ({ headers, style }) =>
      formatTable(
        [{ title: "WHAT" }, { title: "VALUE" }],
        parts.rows.map(([what, value]) => [what, printable(value)]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}
