import { type Host, type HostResources, HostState } from "@mon/proto";
import { type Command, InvalidArgumentError, Option } from "commander";
import { type Broker, eachPage } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { fallbackIdsOf } from "../fallback-ids.ts";
import { examples, watchOption } from "../help.ts";
import {
  fetchResources,
  isResourceName,
  type ResourceName,
  resourceCells,
  resourceNames,
} from "../host-resources.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge } from "../time.ts";
import type { View } from "../view.ts";
import { fetchWatchedHosts, type WatchedRow } from "../watched-hosts.ts";
import { stateOf, stateOption } from "./host-state-option.ts";

/** The values of `--sort`, apart from resources. */
type ListOrder = "state" | "id" | "seen" | "series" | "agent";

interface ListOptions {
  sort: ListOrder | ResourceName;
  all?: boolean;
  label?: string[];
  reverse?: boolean;
  state?: string[];
  watch?: string;
}

/** A host that has stored data, a health state, or both. */
interface ListedHost {
  readonly key: string;
  readonly stored: Host | undefined;
  readonly watched: WatchedRow | undefined;
  /** The host's resource usage, which is fetched only when the list is sorted by a resource. */
  readonly resources?: HostResources | undefined;
}

/** Adds `hosts list`, the default subcommand of `hosts`. */
export function addHostList(hosts: Command, choose: Choose): void {
  hosts
    .command("list", { isDefault: true })
    .summary("hosts and their states")
    .description(
      "Lists hosts, the worst first: the state of each, since when and why, when it was last seen, how many series it has and which agent reports for it.",
    )
    .argument("[prefix]", "only ids that start with this")
    .addOption(
      new Option(
        "--sort <order>",
        "worst first, by id, newest first, most series first, by agent, or by a resource with the highest use first",
      )
        .choices(["state", "id", "seen", "series", "agent", ...resourceNames])
        .default("state"),
    )
    .option("--reverse", "in reverse order")
    .addOption(stateOption("only hosts in this state; may be repeated"))
    .option("--label <name=value>", "only hosts with this label; may be repeated", addLabel)
    .option("--all", "also the names of jobs and senders, under which series without a host are stored")
    .addOption(watchOption())
    .addHelpText(
      "after",
      examples(
        "monctl hosts list",
        "monctl hosts --state down",
        "monctl hosts web- --sort seen",
        "monctl hosts --sort cpu --label region=eu",
        "monctl hosts -q | wc -l",
        "monctl hosts --watch=5s",
      ),
    )
    .action((prefix: string | undefined, options: ListOptions) =>
      choose(commonFormats, (context) => {
        const fetch = (): Promise<View> => fetchHosts(context, prefix ?? "", options);
        return options.watch === undefined
          ? showOnce(context, fetch)
          : showRepeatedly(context, options.watch, fetch);
      }),
    );
}

/** Maximum number of hosts in a listing, which is sorted in memory. */
const hostsMax = 1_000_000;
const pageSize = 10_000;

async function fetchHosts(context: Context, prefix: string, options: ListOptions): Promise<View> {
  const states = new Set((options.state ?? []).map(stateOf));
  const broker = await context.broker();
  const [{ hosts: stored, total }, watched] = await Promise.all([
    storedHosts(broker, prefix),
    fetchWatchedHosts(broker, prefix),
  ]);
  const hosts = new Map<string, ListedHost>(
    stored.map((host) => [host.hostId, { key: host.hostId, stored: host, watched: undefined }]),
  );
  for (const host of watched) {
    const { key, state } = host;
    const data = hosts.get(key)?.stored;
    // Hosts that a scan has only discovered are listed only if `--state` selects them.
    if (data !== undefined || states.size > 0 || !onlyFound.has(state))
      hosts.set(key, { key, stored: data, watched: host });
  }
  const hidden = await fallbackIdsOf(
    broker,
    options.all ? [] : storedIds([...hosts.values()].filter(mayBeNoHost)),
  );
  const { sort, label: labels = [] } = options;
  const matching = [...hosts.values()].filter(
    (host) =>
      !hidden.has(host.key) &&
      (states.size === 0 || states.has(stateOfHost(host))) &&
      hasLabels(host, labels),
  );
  const resources = isResourceName(sort) ? await fetchResources(broker, storedIds(matching)) : undefined;
  const chosen =
    resources === undefined
      ? matching
      : matching.map(({ key, stored, watched }) => ({
          key,
          stored,
          watched,
          resources: resources.byHost.get(key),
        }));
  const compare = isResourceName(sort) ? byResource(sort) : compareHosts[sort];
  chosen.sort((a, b) => compare(a, b) || compareText(a.key, b.key));
  if (options.reverse) chosen.reverse();
  const notes = [
    ...(chosen.length === 0 ? [emptyNote(prefix, options, hidden.size)] : []),
    ...(resources?.missing ?? []).map((reason) => `values may be missing: ${printable(reason)}`),
  ];
  const layout = { hasResources: resources !== undefined, nowMs: context.now() };
  return hostsView(chosen, total - BigInt(hidden.size), notes, layout);
}

function addLabel(label: string, before: readonly string[] = []): string[] {
  if (label.indexOf("=") < 1) throw new InvalidArgumentError("expected name=value, such as region=eu");
  return [...before, label];
}

function hasLabels({ watched }: ListedHost, labels: readonly string[]): boolean {
  return labels.every((label) =>
    Object.entries(watched?.labels ?? {}).some(([name, value]) => label === `${name}=${value}`),
  );
}

/** Whether an id may be a fallback id (see {@link fallbackIdsOf}) and not a host. Such an id never has a known health. */
function mayBeNoHost({ watched }: ListedHost): boolean {
  return watched === undefined || (watched.state === HostState.REGISTERED && watched.isOnlyReported);
}

function storedIds(hosts: readonly ListedHost[]): string[] {
  return hosts.filter(({ stored }) => stored !== undefined).map(({ key }) => key);
}

/** The highest use first; hosts without a value come last. */
function byResource(name: ResourceName): (a: ListedHost, b: ListedHost) => number {
  return (a, b) => (b.resources?.[name] ?? -1) - (a.resources?.[name] ?? -1);
}

async function storedHosts(broker: Broker, prefix: string): Promise<{ hosts: Host[]; total: bigint }> {
  const hosts: Host[] = [];
  let total = 0n;
  for await (const page of eachPage((pageToken) =>
    broker.query.listHosts({ prefix, pageSize, pageToken }, broker.call),
  )) {
    for (const host of page.hosts) hosts.push(host);
    total = page.hostsTotal;
    if (hosts.length > hostsMax) {
      throw new MonctlError("MONCTL_FAILURE", `there are more than ${hostsMax} hosts`, {
        hint: "choose some of them with a prefix: monctl hosts web-",
      });
    }
  }
  return { hosts, total };
}

function emptyNote(prefix: string, options: ListOptions, hidden: number): string {
  const { state: states = [], label: labels = [] } = options;
  if (labels.length > 0) return `no ${[...states, "host"].join(" ")} has ${printable(labels.join(" and "))}`;
  if (states.length > 0) return `no host is ${states.join(" or ")}`;
  if (hidden > 0) return "the stored series name no host: --all lists the ids that they are stored under";
  return prefix === "" ? "no host has reported yet" : `no host starts with "${prefix}"`;
}

const onlyFound: ReadonlySet<HostState> = new Set([HostState.DISCOVERED, HostState.IDENTIFIED]);

/** From worst to best; hosts that are not watched come last. */
const worstFirst: readonly HostState[] = [
  HostState.DOWN,
  HostState.SUSPECT,
  HostState.DEGRADED,
  HostState.HEALTHY,
  HostState.REGISTERED,
  HostState.IDENTIFIED,
  HostState.DISCOVERED,
  HostState.FORGOTTEN,
  HostState.UNSPECIFIED,
];

function stateOfHost({ watched }: ListedHost): HostState {
  return watched?.state ?? HostState.UNSPECIFIED;
}

const compareHosts: Readonly<Record<ListOrder, (a: ListedHost, b: ListedHost) => number>> = {
  state: (a, b) => worstFirst.indexOf(stateOfHost(a)) - worstFirst.indexOf(stateOfHost(b)),
  id: () => 0,
  seen: (a, b) => lastSeenMs(b) - lastSeenMs(a),
  series: (a, b) => (b.stored?.series ?? 0) - (a.stored?.series ?? 0),
  agent: (a, b) => compareText(agentOf(a), agentOf(b)),
};

interface Layout {
  readonly hasResources: boolean;
  readonly nowMs: number;
}

function hostsView(
  hosts: readonly ListedHost[],
  total: bigint,
  notes: readonly string[],
  layout: Layout,
): View {
  const figures = layout.hasResources ? resourceNames.map((name) => name.toUpperCase()) : [];
  const titles = ["HOST", "STATE", ...figures, "SINCE", "LAST SEEN", "SERIES", "AGENT", "WHY"];
  return {
    get document() {
      return { hosts: this.rows, hostsTotal: jsonInteger(total) };
    },
    get rows() {
      return hosts.map((host) => hostDocument(host, layout));
    },
    get ids() {
      return hosts.map(({ key }) => printable(key));
    },
    notes,
    table: ({ headers, style }) =>
      formatTable(
        titles.map((title) => ({
          title,
          align: title === "SERIES" || figures.includes(title) ? "right" : "left",
        })),
        hosts.map((host) => hostCells(host, layout)),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function hostCells(host: ListedHost, { hasResources, nowMs }: Layout): string[] {
  const { key, stored, watched } = host;
  return [
    printable(key),
    watched === undefined ? "-" : enumWord(HostState, watched.state),
    ...(hasResources ? resourceCells(host.resources) : []),
    watched === undefined ? "-" : formatAge(Number(watched.sinceMs), nowMs),
    formatAge(lastSeenMs(host), nowMs),
    String(stored?.series ?? 0),
    printable(agentOf(host)) || "-",
    printable(watched?.reason ?? "") || "-",
  ];
}

function hostDocument(
  { key, stored, watched, resources }: ListedHost,
  layout: Layout,
): Record<string, unknown> {
  return {
    host: key,
    lastSeenMs: jsonInteger(stored?.lastSeenMs ?? 0n),
    lastHeartbeatMs: jsonInteger(stored?.lastHeartbeatMs ?? watched?.lastHeartbeatMs ?? 0n),
    series: stored?.series ?? 0,
    metadata: stored?.metadata ?? {},
    /** `state`, `sinceMs` and `reason` are null for a host that is not watched. */
    state: watched === undefined ? null : enumWord(HostState, watched.state),
    sinceMs: watched === undefined ? null : jsonInteger(watched.sinceMs),
    reason: watched?.reason ?? null,
    ...(watched !== undefined && Object.keys(watched.labels).length > 0 && { labels: watched.labels }),
    ...(layout.hasResources &&
      Object.fromEntries(resourceNames.map((name) => [name, resources?.[name] ?? null]))),
  };
}

function lastSeenMs({ stored }: ListedHost): number {
  return Number(stored?.lastSeenMs ?? 0n);
}

function agentOf({ stored, watched }: ListedHost): string {
  const { agent_name: name, agent_version: version } = stored?.metadata ?? {};
  return [name, version].filter(Boolean).join(" ") || (watched?.agentVersion ?? "");
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
