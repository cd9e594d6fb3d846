import {
  BrokerState,
  Durability,
  type GetDiskSpaceResponse,
  Reason,
  type SegmentStatus,
  type StatusResponse,
  type StoreServer,
} from "@mon/proto";
import type { Command } from "commander";
import { availabilityDocument, availabilityText } from "../availability.ts";
import { backupDocument, backupRows } from "../backup-status.ts";
import { type Choose, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { findingDocument, findingLines, isAboutHosts, isAlert, isTrouble, summaryOf } from "../findings.ts";
import { examples, watchOption } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import type { Style } from "../output.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatDuration, formatInstant } from "../time.ts";
import { counted, formatBytes, formatNumber } from "../units.ts";
import type { View } from "../view.ts";

/** Adds `status`: the health of a broker. It exits with 0 even for a degraded broker, unless `--check` is given. */
export function addStatus(program: Command, choose: Choose): void {
  program
    .command("status")
    .summary("health of the broker and its cluster")
    .description(
      "Shows what is wrong with a broker and its cluster and what to do, and figures on intake, store and process.",
    )
    .addOption(watchOption())
    .option(
      "--check",
      `exit with ${troubleExitCode} when something is wrong with the broker or its cluster, for scripts`,
    )
    .addHelpText(
      "after",
      examples("monctl status", "monctl status --watch=5s", "monctl status --json | jq .findings"),
    )
    .action((options: { watch?: string; check?: true }) =>
      choose(commonFormats, async (context) => {
        let isTroubled = false;
        const fetch = async (): Promise<View> => {
          const broker = await context.broker();
          const status = await broker.admin.status({}, broker.call);
          // A store that is nearly full still works. The alert MonRedisFull makes the check fail if that lasts.
          const findings = status.findings.filter(
            (one) => !isAboutHosts(one) && one.kind !== "store_filling",
          );
          isTroubled = status.state !== BrokerState.SERVING || findings.some(isTrouble);
          // The status is shown even if the disk cannot be measured.
          const disk =
            status.store?.kind === "level"
              ? await broker.admin.getDiskSpace({}, broker.call).catch(() => undefined)
              : undefined;
          return statusView({ ...status, disk: disk?.sizeBytes ? disk : undefined });
        };
        const code = await (options.watch === undefined
          ? showOnce(context, fetch)
          : showRepeatedly(context, options.watch, fetch));
        return code === 0 && options.check && isTroubled ? troubleExitCode : code;
      }),
    );
}

/** The exit code of `status --check` when something is wrong. */
const troubleExitCode = 9;

type Status = StatusResponse & { readonly disk: GetDiskSpaceResponse | undefined };

function statusView(status: Status): View {
  const document = statusDocument(status);
  return {
    document,
    rows: [document],
    ids: [printable(status.brokerId)],
    notes: [],
    table: ({ headers, style }) => statusText(status, headers, style),
  };
}

/** Summarises a broker's health in one sentence: its problems, or its load if it has none. */
function healthSentence(status: StatusResponse): string {
  const { intake, store } = status;
  const isRefusing = status.refusesReports && status.state === BrokerState.DEGRADED;
  const does = isRefusing ? "refuses reports" : `is ${enumWord(BrokerState, status.state)}`;
  const doing = `Broker ${printable(status.brokerId)} ${does}`;
  const { findings } = status;
  // An alert's summary may begin with a host name, so it is not capitalised.
  if (findings[0] !== undefined && isAlert(findings[0])) return `${summaryOf(findings)}. ${doing}.`;
  if (findings.length > 0) return `${doing}: ${summaryOf(findings)}.`;
  if (intake === undefined || store === undefined) return `${doing}.`;
  const work = [
    counted(store.hosts, "host"),
    counted(store.series, "series", "series"),
    `${formatNumber(intake.reportsPerSecond)} reports/s`,
    `${formatNumber(intake.samplesPerSecond)} samples/s`,
  ];
  return `${doing}: ${work.join(", ")}.`;
}

function statusText(status: Status, headers: boolean, style: Style): string {
  const { findings } = status;
  const isHealthy = status.state === BrokerState.SERVING && !findings.some(isTrouble);
  const lines = [
    style(isHealthy ? "good" : "bad", healthSentence(status)),
    ...findings.flatMap(findingLines),
  ];
  const table = formatTable([{ title: "PART" }, { title: "WHAT" }, { title: "VALUE" }], statusRows(status), {
    headers,
    styleHeader: (line) => style("dim", line),
  });
  return `${lines.join("\n")}\n\n${table}`;
}

function statusRows(status: Status): string[][] {
  const { intake, store, process } = status;
  const rows = [
    ["broker", "id", printable(status.brokerId)],
    ["broker", "version", printable(status.version)],
    ["broker", "state", enumWord(BrokerState, status.state)],
    ["broker", "up for", formatDuration(Number(status.uptimeMs))],
    ["broker", "clock", formatInstant(Number(status.timeMs))],
  ];
  if (status.availability !== undefined)
    rows.push(["broker", "took reports", availabilityText(status.availability)]);
  if (status.clusterAvailability !== undefined)
    rows.push(["cluster", "took reports", availabilityText(status.clusterAvailability)]);
  if (intake !== undefined) {
    const latency = intake.ackLatency;
    rows.push(
      ["intake", "reports stored", `${intake.reports} (${formatNumber(intake.reportsPerSecond)}/s)`],
      ["intake", "samples stored", `${intake.samples} (${formatNumber(intake.samplesPerSecond)}/s)`],
      ["intake", "batches", String(intake.batches)],
      ["intake", "repeats", String(intake.reportsRepeated)],
      ["intake", "refused for now", String(intake.reportsRefused)],
      ...intake.rejections.map(({ reason, count }) => [
        "intake",
        `rejected ${enumWord(Reason, reason)}`,
        String(count),
      ]),
      ["intake", "timestamps converted", String(intake.timestampsConverted)],
      ["intake", "in flight", `${bytes(intake.bytesInFlight)} of ${bytes(intake.bytesInFlightMax)}`],
      ["intake", "open streams", String(intake.streams)],
    );
    if (latency !== undefined && latency.count > 0n) {
      const [half, most, all] = [latency.p50Ms, latency.p99Ms, latency.maxMs].map(formatNumber);
      rows.push(["intake", "ack latency", `p50 ${half} ms, p99 ${most} ms, max ${all} ms`]);
    }
  }
  if (store !== undefined) {
    rows.push(
      ["store", "kind", printable(store.kind)],
      ["store", "where", printable(store.location)],
      ["store", "durability", enumWord(Durability, store.durability)],
      ["store", "hosts", String(store.hosts)],
      ["store", "series", String(store.series)],
      ["store", "size", bytes(store.bytes)],
      ...(status.disk === undefined ? [] : [["store", "disk", diskText(status.disk)]]),
      ["store", "kept for", formatDuration(Number(store.retentionMs))],
      ["store", "conflicts", String(store.conflicts)],
      ["store", "series over limit", String(store.seriesOverLimit)],
      ...(store.segments === undefined ? [] : segmentRows(store.segments)),
      ...store.servers.flatMap(serverRows),
    );
    if (store.servers.length > 0) rows.push(["store", "copies", String(store.copies)]);
  }
  if (status.backups !== undefined) rows.push(...backupRows(status.backups, status.timeMs));
  if (process !== undefined) {
    rows.push(
      ["process", "pid", String(process.pid)],
      ["process", "memory", `${bytes(process.residentBytes)}, heap ${bytes(process.heapBytes)}`],
      // The value is 0 if the broker does not report it.
      ...(process.memoryBoundsBytes === 0n
        ? []
        : [
            [
              "process",
              "memory at most",
              `${bytes(process.memoryBoundsBytes + process.queryMemoryBoundsBytes)} of ${bytes(process.memoryLimitBytes)}` +
                (process.queryMemoryBoundsBytes === 0n
                  ? ""
                  : `, with ${bytes(process.queryMemoryBoundsBytes)} for queries`),
            ],
          ]),
      ["process", "processor time", formatDuration(process.cpuSeconds * 1_000)],
      ["process", "event loop delay", `p99 ${formatNumber(process.eventLoopDelayP99Ms)} ms`],
    );
  }
  return rows;
}

/** The percentage is that of `df`, which leaves out the space that the file system reserves, and rounds up. */
function diskText({ sizeBytes, freeBytes, usedBytes = sizeBytes - freeBytes }: GetDiskSpaceResponse): string {
  const percent = Math.ceil((100 * Number(usedBytes)) / Number(usedBytes + freeBytes));
  return `${percent}% used, ${bytes(freeBytes)} free of ${bytes(sizeBytes)}`;
}

function segmentRows(segments: SegmentStatus): string[][] {
  const { mergeBacklog, isConverting, chunkBytes, convertedBytes } = segments;
  const progress = `${bytes(convertedBytes)} of chunks done, ${bytes(chunkBytes)} left`;
  return [
    ["store", "segments", `${segments.count}, of which ${mergeBacklog} wait for a merge`],
    ...(isConverting ? [["store", "converting", progress]] : []),
  ];
}

function serverRows(server: StoreServer): string[][] {
  const { version, replicas, persistence, bytesMax, fragmentation, breaker, connections, connectionsMax } =
    server;
  const memory = `${bytes(server.bytes)}${bytesMax === 0n ? "" : ` of ${bytes(bytesMax)}`}`;
  const facts = [
    `redis ${printable(version)}`,
    memory,
    `fragmentation ${fragmentation.toFixed(2)}`,
    `keeps ${printable(persistence) || "unknown"}`,
    `eviction ${printable(server.evictionPolicy) || "unknown"}`,
    counted(BigInt(replicas), "replica"),
    `${connections} of ${connectionsMax} connections`,
    ...(breaker === "closed" ? [] : [`breaker ${printable(breaker)}`]),
  ];
  return [["server", printable(server.name), facts.join(", ")]];
}

function statusDocument(status: Status): Record<string, unknown> {
  const { intake, store, process } = status;
  const latency = intake?.ackLatency;
  return {
    brokerId: status.brokerId,
    version: status.version,
    state: enumWord(BrokerState, status.state),
    health: healthSentence(status),
    refusesReports: status.refusesReports,
    findings: status.findings.map(findingDocument),
    problems: status.problems,
    timeMs: jsonInteger(status.timeMs),
    uptimeMs: jsonInteger(status.uptimeMs),
    availability: availabilityDocument(status.availability),
    clusterAvailability: availabilityDocument(status.clusterAvailability),
    intake: intake && {
      batches: jsonInteger(intake.batches),
      reports: jsonInteger(intake.reports),
      samples: jsonInteger(intake.samples),
      reportsRepeated: jsonInteger(intake.reportsRepeated),
      reportsRefused: jsonInteger(intake.reportsRefused),
      rejections: Object.fromEntries(
        intake.rejections.map(({ reason, count }) => [enumWord(Reason, reason), jsonInteger(count)]),
      ),
      bytesInFlight: jsonInteger(intake.bytesInFlight),
      bytesInFlightMax: jsonInteger(intake.bytesInFlightMax),
      streams: intake.streams,
      ackLatency: latency && {
        count: jsonInteger(latency.count),
        p50Ms: latency.p50Ms,
        p99Ms: latency.p99Ms,
        maxMs: latency.maxMs,
      },
      reportsPerSecond: intake.reportsPerSecond,
      samplesPerSecond: intake.samplesPerSecond,
      timestampsConverted: jsonInteger(intake.timestampsConverted),
    },
    store: store && {
      kind: store.kind,
      location: store.location,
      durability: enumWord(Durability, store.durability),
      hosts: jsonInteger(store.hosts),
      series: jsonInteger(store.series),
      seriesOverLimit: jsonInteger(store.seriesOverLimit),
      bytes: jsonInteger(store.bytes),
      disk: status.disk && {
        sizeBytes: jsonInteger(status.disk.sizeBytes),
        usedBytes: jsonInteger(status.disk.usedBytes ?? status.disk.sizeBytes - status.disk.freeBytes),
        freeBytes: jsonInteger(status.disk.freeBytes),
      },
      retentionMs: jsonInteger(store.retentionMs),
      conflicts: jsonInteger(store.conflicts),
      damage: store.damage,
      warnings: store.warnings,
      copies: store.copies,
      segments: store.segments && {
        directoryFormat: store.segments.directoryFormat,
        count: store.segments.count,
        mergeBacklog: store.segments.mergeBacklog,
        isConverting: store.segments.isConverting,
        chunkBytes: jsonInteger(store.segments.chunkBytes),
        convertedBytes: jsonInteger(store.segments.convertedBytes),
      },
      servers: store.servers.map(({ $typeName: _, bytes: size, bytesMax, ...server }) => ({
        ...server,
        bytes: jsonInteger(size),
        bytesMax: jsonInteger(bytesMax),
      })),
    },
    backups: status.backups && backupDocument(status.backups),
    process: process && {
      pid: process.pid,
      residentBytes: jsonInteger(process.residentBytes),
      heapBytes: jsonInteger(process.heapBytes),
      cpuSeconds: process.cpuSeconds,
      eventLoopDelayP99Ms: process.eventLoopDelayP99Ms,
      memoryLimitBytes: jsonInteger(process.memoryLimitBytes),
      memoryBoundsBytes: jsonInteger(process.memoryBoundsBytes),
      queryMemoryBoundsBytes: jsonInteger(process.queryMemoryBoundsBytes),
    },
  };
}

function bytes(size: bigint): string {
  return formatBytes(Number(size));
}
