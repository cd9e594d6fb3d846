import type { SilenceFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";

/** Maximum number of findings about outages. The hosts of further outages are summarized in the last one. */
const outagesMax = 3;
/** Maximum number of hosts named in a finding. */
const namesMax = 4;
const day = 86_400_000;

/** What is wrong with hosts that report to this broker or its cluster. */
export function hostFindings(facts: SilenceFacts, nowMs: number): readonly Finding[] {
  const { isolatedSinceMs, suspect = [], lateSenders = [], unwatched, mixed = [] } = facts;
  return [
    ...(isolatedSinceMs === undefined ? [] : [isolationFinding(isolatedSinceMs, nowMs)]),
    ...(lateSenders.length === 0 ? [] : [senderFinding(lateSenders)]),
    ...(unwatched === undefined || unwatched.hosts === 0 ? [] : [unwatchedFinding(unwatched)]),
    ...silenceFindings(facts, nowMs),
    ...(suspect.length === 0 ? [] : [suspectFinding(suspect)]),
    ...mixed.map(mixedFinding),
  ];
}

function isolationFinding(sinceMs: number, nowMs: number): Finding {
  return {
    kind: "broker_isolated",
    severity: "critical",
    summary: `this broker has reached neither other brokers nor hosts since ${timeText(sinceMs, nowMs)}`,
    meaning: "it cannot tell whether hosts are down, and shows them as suspect",
    remedy: "check the network of this broker; if the hosts are down, run `monctl hosts force`",
    brokerIds: [],
  };
}

function senderFinding(senders: NonNullable<SilenceFacts["lateSenders"]>): Finding {
  const hosts = senders.flatMap((sender) => sender.hosts);
  const names = listed(senders.map(({ name }) => name));
  return {
    kind: "sender_late",
    severity: "warning",
    summary: `${counted(senders.length, "sender")} of ${counted(hosts.length, "host")} silent or far behind: ${names}`,
    meaning: `nothing current is known of ${listed(hosts)}`,
    remedy: "check that the sender runs, and that its queue to the brokers drains",
    brokerIds: [],
  };
}

function unwatchedFinding({ hosts, hostsMax }: NonNullable<SilenceFacts["unwatched"]>): Finding {
  return {
    kind: "hosts_unwatched",
    severity: "warning",
    summary: `at least ${counted(hosts, "machine")} not watched, because this broker has reached its limit of ${hostsMax} hosts`,
    meaning: "their samples are stored, but no alert fires when they stop",
    remedy:
      "remove the machines that will not return with `monctl hosts remove`, or give the broker more memory",
    brokerIds: [],
  };
}

function suspectFinding(hosts: readonly string[]): Finding {
  return {
    kind: "hosts_suspect",
    severity: "warning",
    summary: `${counted(hosts.length, "host")} suspect: ${listed(hosts)}`,
    meaning: "",
    remedy: "`monctl hosts --state suspect` lists them",
    brokerIds: [],
  };
}

function mixedFinding(hostId: string): Finding {
  return {
    kind: "hosts_mixed",
    severity: "warning",
    summary: `several machines report as the host ${hostId}`,
    meaning: "their data is mixed, and no alert fires when one of them stops",
    remedy:
      "give each its own name: the external label `host_name` in Prometheus, `host.name` in OpenTelemetry, or `mon-agent --host-id`",
    brokerIds: [],
  };
}

function silenceFindings({ outages, unheardSinceMs }: SilenceFacts, nowMs: number): readonly Finding[] {
  const shown = outages.length > outagesMax ? outages.slice(0, outagesMax - 1) : outages;
  const others = outages.slice(shown.length);
  const silent = shown.map(({ hosts, sinceMs, common, commonCount }) => {
    const share = commonCount === undefined ? "all" : `${hosts.length} of ${commonCount}`;
    const shared = common === "" ? "" : ` (${share} ${common})`;
    return `${counted(hosts.length, "host")} silent since ${timeText(sinceMs, nowMs)}${shared}: ${listed(hosts)}`;
  });
  if (others.length > 0) {
    const hosts = others.flatMap((outage) => outage.hosts);
    const sinceMs = Math.min(...others.map((outage) => outage.sinceMs));
    silent.push(
      `${counted(hosts.length, "other host")} silent, the first since ${timeText(sinceMs, nowMs)}: ${listed(hosts)}`,
    );
  }
  const findings = silent.map((summary): Finding => {
    const remedy = "`monctl hosts --state down` lists them";
    return { kind: "hosts_silent", severity: "warning", summary, meaning: "", remedy, brokerIds: [] };
  });
  if (unheardSinceMs === undefined) return findings;
  const unheard: Finding = {
    kind: "hosts_unheard",
    severity: "warning",
    summary: `no reports since ${timeText(unheardSinceMs, nowMs)}`,
    meaning: "all hosts are silent, or this broker is cut off from them",
    remedy: "check the network of this broker; if the hosts are down, run `monctl hosts force`",
    brokerIds: [],
  };
  return [unheard, ...findings];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

function listed(names: readonly string[]): string {
  const more = names.length - namesMax;
  return more > 0 ? `${names.slice(0, namesMax).join(", ")} and ${more} more` : names.join(", ");
}

/** Formats a time as `09:12 UTC`, with the date if it is more than a day ago. */
export function timeText(atMs: number, nowMs: number): string {
  const text = new Date(atMs).toISOString();
  return `${nowMs - atMs < day ? "" : `${text.slice(0, 10)} `}${text.slice(11, 16)} UTC`;
}
