import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import type { HostWord, HostWordSchema } from "@mon/proto/internal";
import type { HostEvent } from "./host-event.ts";
import { eventMessage, eventOf } from "./host-event-message.ts";
import { hostKinds, hostOrigins } from "./host-message.ts";

/*
 * A fleet causes an event for each report. As a protobuf message, one takes longer to encode and decode than the report takes to store, so the
 * frequent kinds travel as rows of JSON. `TellOfHostsRequest.rows` defines them.
 */

const tags = { report: 1, heartbeat: 2, sighting: 3 } as const;
type Row = readonly [tag: number, key: string, atMs: number, ...rest: (number | string)[]];

/** Returns the fields of a request that hold these events. */
export function packEvents(events: readonly HostEvent[]): {
  readonly rows: string;
  readonly words: MessageInitShape<typeof HostWordSchema>[];
} {
  const rows = events.map(rowOf);
  return { rows: JSON.stringify(rows), words: events.filter((_, i) => rows[i] === null).map(eventMessage) };
}

/**
 * Returns the events of a request, with undefined for those of an unknown kind.
 *
 * @param aheadMs - as for {@link eventOf}
 * @throws {ConnectError} INVALID_ARGUMENT unless the rows are a JSON array
 */
export function unpackEvents(
  { rows, words }: { readonly rows: string; readonly words: readonly HostWord[] },
  aheadMs: number,
): (HostEvent | undefined)[] {
  if (rows === "") return words.map((word) => eventOf(word, aheadMs));
  let next = 0;
  return parseRows(rows).map((row) => {
    if (row !== null) return isRow(row) ? eventOfRow(row, aheadMs) : undefined;
    const word = words[next++];
    return word && eventOf(word, aheadMs);
  });
}

function rowOf(event: HostEvent): Row | null {
  const { key } = event;
  if (event.is === "heartbeat") return [tags.heartbeat, key, event.atMs];
  if (event.is === "report") {
    const { atMs, delayMs = 0, known, isLast } = event.report;
    if (isLast === true) return null;
    return [
      tags.report,
      key,
      atMs,
      Math.round(delayMs),
      Math.ceil(known?.intervalMs ?? 0),
      Math.round(known?.ageMs ?? 0),
    ];
  }
  if (event.is !== "sighting") return null;
  const {
    source,
    hostId,
    address,
    labels,
    agentVersion,
    kind,
    origin,
    sender = "",
    leaseMs = 0,
    atMs,
  } = event.sighting;
  if (
    source !== "report" ||
    hostId !== key ||
    kind === undefined ||
    (address ?? labels ?? agentVersion) !== undefined
  )
    return null;
  return [
    tags.sighting,
    key,
    atMs,
    leaseMs,
    hostKinds.valueOf(kind),
    origin ? hostOrigins.valueOf(origin) : 0,
    sender,
  ];
}

function parseRows(text: string): unknown[] {
  try {
    const rows: unknown = JSON.parse(text);
    if (Array.isArray(rows)) return rows;
  } catch {
    // The error below covers this case too.
  }
  throw new ConnectError(`rows: expected a JSON array, got ${text.slice(0, 40)}`, Code.InvalidArgument);
}

function isRow(row: unknown): row is Row {
  return Array.isArray(row) && typeof row[1] === "string" && row[1] !== "" && Number.isFinite(row[2]);
}

function eventOfRow(row: Row, aheadMs: number): HostEvent | undefined {
  const key = row[1];
  const atMs = row[2] + aheadMs;
  const numberAt = (index: number): number => Number(row[index]) || 0;
  switch (row[0]) {
    case tags.heartbeat:
      return { key, is: "heartbeat", atMs };
    case tags.report: {
      const known = numberAt(4) > 0 ? { intervalMs: numberAt(4), ageMs: numberAt(5) } : undefined;
      return { key, is: "report", report: { atMs, delayMs: numberAt(3), known } };
    }
    case tags.sighting: {
      const kind = hostKinds.nameOf(numberAt(4));
      const origin = hostOrigins.nameOf(numberAt(5));
      const sender = String(row[6] ?? "") || undefined;
      const leaseMs = numberAt(3) || undefined;
      return {
        key,
        is: "sighting",
        sighting: { source: "report", hostId: key, kind, origin, sender, leaseMs, atMs },
      };
    }
    default:
      return undefined;
  }
}
