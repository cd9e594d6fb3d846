import { Code, ConnectError } from "@connectrpc/connect";
import {
  type BrokerFigures,
  type Headroom,
  headroomOf,
  type LoadFigure,
  layoutOf,
  type MachineLoss,
  machineLossesOf,
  readFigures,
} from "@mon/hostmgr/internal";
import { type ListMembersResponse, MemberState, PeerHealth } from "@mon/proto";
import type { Broker } from "./broker.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatBytes, formatNumber } from "./units.ts";
import type { View } from "./view.ts";

const percent = (share: number): string => `${Math.round(100 * share)} %`;
const latency = (seconds: number): string =>
  seconds >= 1
    ? `${Number(seconds.toPrecision(2))} s`
    : `${formatNumber(Number((1_000 * seconds).toPrecision(2)))} ms`;
const whole = (value: number): string => String(Math.round(value));

const columns: readonly (readonly [title: string, LoadFigure, text: (value: number) => string])[] = [
  ["SAMPLES/S", "samples", whole],
  ["WRITE P99", "writeP99", latency],
  ["QUERY P99", "queryP99", latency],
  ["CPU", "cpu", percent],
  ["MEMORY", "memory", percent],
  ["LIVE SERIES", "series", whole],
  ["DISK", "disk", percent],
  ["NETWORK", "network", (bytes) => `${formatBytes(Math.round(bytes))}/s`],
];
const resourceNames = { cpu: "CPU", memory: "memory", disk: "disk" } as const;

/** Puts the load, the headroom and the cost of losing each machine before a view of the members. A part that fails is left unknown. */
export async function withLoad(
  view: View,
  broker: Broker,
  listed: ListMembersResponse,
  nowMs: number,
): Promise<View> {
  const { admin, promql, targets, call } = broker;
  const notes = [...view.notes];
  const members = listed.members
    .filter(({ state }) => state !== MemberState.LEFT)
    .map(({ facts, state, health }) => ({
      facts,
      isUp: state !== MemberState.DOWN && health <= PeerHealth.ALIVE,
    }));
  const nodeIds = members.map(({ facts }) => facts?.nodeId ?? "");
  const evaluate: Parameters<typeof readFigures>[2] = async (query) => {
    const samples = [];
    for await (const { series } of promql.evaluate(
      { query, startMs: BigInt(nowMs), endMs: BigInt(nowMs) },
      call,
    ))
      for (const { labels, values } of series)
        samples.push({
          labels: Object.fromEntries(labels.map(({ name, value }) => [name, value])),
          value: values[0]!,
        });
    return samples;
  };
  const unknown = (): undefined => undefined;
  const noted = (subject: string) => (error: unknown) => {
    const { code, rawMessage } = ConnectError.from(error);
    const remedy = code === Code.DeadlineExceeded ? "; a longer --timeout waits for it" : "";
    notes.push(`${subject} is not known: ${printable(rawMessage)}${remedy}`);
    return undefined;
  };
  const [read, growth, ring, raft, scrapers, signers, status] = await Promise.all([
    readFigures(nodeIds, "present", evaluate).catch(noted("the load")),
    readFigures(nodeIds, "growth", evaluate).catch(noted("the growth of the load")),
    admin.getRing({ stale: true }, call).catch(unknown),
    admin.getRaftStatus({}, call).catch(unknown),
    targets.listTargets({ omitActive: true, omitDropped: true }, call).catch(unknown),
    // Only admins may ask, and a refusal would be an entry in the audit log.
    broker.access
      .getCaller({}, call)
      .then(({ mayAdminister }) => (mayAdminister ? admin.listSigners({}, call) : undefined))
      .catch(unknown),
    listed.isStoreShared ? admin.status({}, call).catch(unknown) : undefined,
  ]);
  if (signers?.nodeIds.length === 0 && signers.silentNodeIds.length > 0)
    notes.push("no broker that responds has the CA's key, which join tokens need");
  const figures = nodeIds.map(
    (nodeId, i): BrokerFigures => ({ nodeId, ...(members[i]!.isUp && { ...read?.[i], ...growth?.[i] }) }),
  );
  const layout =
    ring &&
    raft &&
    layoutOf({ members, isStoreShared: listed.isStoreShared, voters: raft.voters, ring: ring.ring });
  const headroom = layout && headroomOf(figures, layout);
  const losses = layout
    ? machineLossesOf(layout, {
        nowMs,
        scrapers: scrapers?.missing.length === 0 ? scrapers.agents : undefined,
        signers,
        store: status?.store && { nodeId: status.brokerId, servers: status.store.servers },
      })
    : [];
  return {
    ...view,
    notes,
    document: {
      ...(view.document as object),
      load: figures,
      headroom: headroomDocument(headroom),
      machines: losses,
    },
    // Without headers, a script reads the lines of the members.
    table: (options) => {
      if (!options.headers) return view.table(options);
      const format = { headers: true, styleHeader: (line: string) => options.style("dim", line) };
      const load = formatTable(
        [{ title: "BROKER" }, ...columns.map(([title]) => ({ title, align: "right" as const }))],
        figures.map((row) => [
          printable(row.nodeId),
          ...columns.map(([, figure, text]) => (row[figure] === undefined ? "-" : text(row[figure]))),
        ]),
        format,
      );
      const costs = formatTable(
        ["IF LOST", "COPIES LEFT", "MAJORITY", "SCRAPE TARGETS", "CA KEY"].map((title) => ({ title })),
        losses.map(lossCells),
        format,
      );
      const outlook =
        read && layout ? headroomText(headroom) : "Headroom: not known, because a request failed.\n";
      return [load, outlook, ...(losses.length > 0 ? [costs] : []), view.table(options)].join("\n");
    },
  };
}

function headroomDocument(headroom: Headroom | undefined): object | null {
  if (headroom === undefined) return null;
  return {
    without: headroom.withoutId ?? null,
    resources: headroom.resources.map(({ resource, share, days }) => ({
      resource,
      share,
      isGrowing: days === undefined ? null : Number.isFinite(days),
      days: Number.isFinite(days) ? days : null,
    })),
  };
}

function headroomText(headroom: Headroom | undefined): string {
  const [first] = headroom?.resources ?? [];
  if (headroom === undefined || first === undefined)
    return "Headroom: not known yet. Brokers record their load once a minute.\n";
  const shares = headroom.resources
    .map(({ resource, share }) => `${resourceNames[resource]} ${percent(share)}`)
    .join(", ");
  const subject =
    headroom.withoutId === undefined
      ? "Headroom"
      : `Headroom without ${printable(headroom.withoutId)}, the busiest broker`;
  const name = resourceNames[first.resource];
  let outlook = `At the last day's growth, ${name} runs out first, in about ${Math.ceil(first.days ?? 0)} days.`;
  if (first.days === 0) outlook = `There is not enough ${name}.`;
  if (first.days === Number.POSITIVE_INFINITY) outlook = "None has grown in the last day.";
  if (first.days === undefined)
    outlook = `The least is left of ${name}. When it runs out is not known yet, which needs a day of history.`;
  return `${subject}: up to ${shares}.\n${outlook}\n`;
}

function lossCells({
  machine,
  nodeIds,
  redisServers,
  copiesLeft,
  keepsMajority,
  targets,
  hasOnlyKey,
}: MachineLoss): string[] {
  const scraped =
    targets &&
    [targets.moved > 0 && `${targets.moved} move`, targets.unscraped > 0 && `${targets.unscraped} STOP`]
      .filter(Boolean)
      .join(", ");
  const parts = [...nodeIds, ...redisServers.map((name) => `Redis ${name}`)].join(", ");
  return [
    printable(parts === machine ? machine : `${machine} (${parts})`),
    copiesLeft === undefined ? "shared store" : copiesLeft === 0 ? "NONE of some data" : String(copiesLeft),
    keepsMajority ? "kept" : "LOST",
    scraped === undefined ? "not known" : scraped || "-",
    hasOnlyKey === undefined ? "not known (for admins)" : hasOnlyKey ? "ONLY COPY" : "-",
  ];
}
