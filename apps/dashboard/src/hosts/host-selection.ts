import { HostSource } from "@mon/proto";
import type { TableSort } from "../ui/table.tsx";
import {
  byName,
  conditionOf,
  currentValue,
  type FleetHost,
  type FleetUsage,
  hasOnlyOldData,
  isCritical,
  isTroubled,
  RESOURCES,
  type Resource,
  STATES,
} from "./fleet.ts";
import { agentOf, DETAILS, detailOf, type FleetDetails } from "./host-details.ts";

/** A way in which brokers learn of hosts, by its name in URLs. */
export type Source = "report" | "file" | "api" | "scan" | "multicast";

export const SOURCES: Readonly<Record<Source, HostSource>> = {
  report: HostSource.REPORT,
  file: HostSource.FILE,
  api: HostSource.API,
  scan: HostSource.SCAN,
  multicast: HostSource.MULTICAST,
};

export interface HostFilter {
  readonly search: string;
  readonly states: readonly string[];
  readonly source: Source | "";
  /** If it is not empty, only these hosts match. */
  readonly ids: readonly string[];
}

export interface HostGroup {
  /** The value of the label; empty for the hosts without it. */
  readonly value: string;
  readonly hosts: readonly FleetHost[];
}

/** The charts of a comparison have this many colours. */
export const COMPARED_MAX = 8;
/** From this share of a resource on, a healthy host is listed before the others. */
const NEARLY_FULL = 0.9;
const DESCENDING_FIRST: readonly string[] = [...RESOURCES, "since", "diskIo", "reboots"];
const COLUMNS: readonly string[] = [...DESCENDING_FIRST, "host", "state", "seen", ...DETAILS];

/** The columns that do not fit beside the resources. */
export const SYSTEM_COLUMNS: readonly string[] = ["since", "uptime", "reboots", "agent", "seen"];

export function filterFrom(params: URLSearchParams): HostFilter {
  const source = params.get("source") ?? "";
  return {
    search: params.get("q") ?? "",
    states: [
      ...listFrom(params.get("state")),
      ...(params.get("maintenance") === "yes" ? ["maintenance"] : []),
    ],
    source: Object.hasOwn(SOURCES, source) ? (source as Source) : "",
    ids: listFrom(params.get("ids")),
  };
}

export function listFrom(text: string | null): string[] {
  return [...new Set((text ?? "").split(",").filter(Boolean))];
}

/** Reads `cpu`, `cpu:asc` or `host:desc`. The default is the worst state first. */
export function sortFrom(text: string | null): TableSort {
  const [name = "", direction] = (text ?? "").split(":");
  const column = COLUMNS.includes(name) ? name : "state";
  return {
    column,
    isDescending: direction === undefined ? DESCENDING_FIRST.includes(column) : direction === "desc",
  };
}

export function sortText({ column, isDescending }: TableSort): string {
  return isDescending === DESCENDING_FIRST.includes(column)
    ? column
    : `${column}:${isDescending ? "desc" : "asc"}`;
}

/** The search term that finds the hosts with a label. */
export function labelTerm(name: string, value: string): string {
  return `${name}=${/[\s",，=!{}]/.test(value) ? JSON.stringify(value) : value}`;
}

/**
 * All terms of a search, which spaces or commas separate, must match. `name=value` and `name!=value` compare a label, and a value may be in double quotes. Other words
 * are looked for in the id, the addresses and the values of the labels, ignoring case.
 */
export function matcherOf({ search, states, source, ids }: HostFilter): (host: FleetHost) => boolean {
  const terms = termsOf(search).map(termMatcher);
  const listed = new Set(ids);
  return (host) =>
    (states.length === 0 || states.includes(conditionOf(host))) &&
    (source === "" || (host.sourceMask & (1 << SOURCES[source])) !== 0) &&
    (listed.size === 0 || listed.has(host.key)) &&
    terms.every((matches) => matches(host));
}

/** Splits a search into terms. It accepts the spaces, commas and braces of a PromQL selector, and a comma within a value. */
function termsOf(search: string): string[] {
  const plain = search
    .replace(/^\s*\{|\}\s*$/g, "")
    .replace(/("(?:\\.|[^"\\])*")|[,，](?=\s|$|[\w.]+\s*!?=)|，/g, (_, quoted = " ") => quoted)
    // In `region= role=db`, the first value is empty.
    .replace(
      /("(?:\\.|[^"\\])*")|\s*(!?=)=?(?:\s+(?![\w.]+\s*!?=|\s))?/g,
      (_, quoted, operator) => quoted ?? operator,
    );
  return plain.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [];
}

function termMatcher(term: string): (host: FleetHost) => boolean {
  const [, name, operator, text = ""] = /^([^=!]+)(!?=)(.*)$/.exec(term) ?? [];
  if (name !== undefined) {
    const value = unquoted(text);
    return ({ labels }) => ((labels[name] ?? "") === value) === (operator === "=");
  }
  const word = unquoted(term).toLowerCase();
  const has = (each: string): boolean => each.toLowerCase().includes(word);
  return ({ key, addresses, labels }) => has(key) || has(addresses) || Object.values(labels).some(has);
}

function unquoted(text: string): string {
  try {
    return text.startsWith('"') ? String(JSON.parse(text)) : text;
  } catch {
    // The user is still typing it.
    return text.slice(1);
  }
}

/** Sorts hosts that are in the order of their names. Hosts without a value come last in both directions. */
export function sorted(
  hosts: readonly FleetHost[],
  usage: FleetUsage | undefined,
  sort: TableSort,
  details?: FleetDetails,
): FleetHost[] {
  const sign = sort.isDescending ? -1 : 1;
  const valueFor = sortKey(hosts, usage, details, sort.column);
  return hosts
    .map((host, index) => {
      const value = sort.column === "host" ? index : valueFor(host);
      return {
        host,
        rank: value === undefined ? Number.MAX_VALUE : sign * Math.min(value, Number.MAX_SAFE_INTEGER),
      };
    })
    .sort((a, b) => a.rank - b.rank)
    .map(({ host }) => host);
}

function sortKey(
  hosts: readonly FleetHost[],
  usage: FleetUsage | undefined,
  details: FleetDetails | undefined,
  column: string,
): (host: FleetHost) => number | undefined {
  const detail = DETAILS.find((each) => each === column);
  if (detail === "agent") {
    const versions = [...new Set(hosts.map((host) => agentOf(host, details)))].filter(Boolean).sort(byName);
    const ranks = new Map(versions.map((version, rank) => [version, rank]));
    return (host) => ranks.get(agentOf(host, details));
  }
  if (detail !== undefined) return (host) => detailOf(host, details, detail);
  if (column === "state") return (host) => healthRank(host, usage);
  if (column === "since") return (host) => host.sinceMs;
  if (column === "seen") return (host) => usage?.byHost.get(host.key)?.lastSeenMs || undefined;
  return (host) => currentValue(host, usage, column as Resource);
}

/** Whether the list shows the system columns instead of the resources. The column by which it is sorted is always shown. */
export function showsSystem(params: URLSearchParams): boolean {
  const { column } = sortFrom(params.get("sort"));
  return column === "state" || column === "host"
    ? params.get("columns") === "system"
    : SYSTEM_COLUMNS.includes(column);
}

/** Troubled hosts come first, then those without recent data, then healthy ones that are nearly out of a resource. */
function healthRank(host: FleetHost, usage: FleetUsage | undefined): number {
  const healthy = STATES.indexOf("healthy");
  const rank = STATES.indexOf(host.state);
  if (isCritical(host)) return STATES.indexOf("down") + 0.5;
  if (isTroubled(host)) return rank;
  if (hasOnlyOldData(host, usage)) return healthy - 0.5;
  const isFull = (resource: Resource): boolean => (currentValue(host, usage, resource) ?? 0) >= NEARLY_FULL;
  return isFull("cpu") || isFull("memory") || isFull("disk") ? healthy - 0.25 : Math.max(rank, healthy);
}

/** Groups hosts by a label, in the order of its values. Hosts without it come last. */
export function grouped(hosts: readonly FleetHost[], label: string): HostGroup[] {
  return [...Map.groupBy(hosts, ({ labels }) => labels[label] ?? "")]
    .map(([value, members]) => ({ value, hosts: members }))
    .sort((a, b) => Number(a.value === "") - Number(b.value === "") || byName(a.value, b.value));
}
