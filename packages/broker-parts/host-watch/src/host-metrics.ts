import type { Host } from "@mon/hostmgr/hosts";
import { Gauge, type Registry } from "prom-client";
import type { HostGuards } from "./host-guards.ts";
import { hostStates } from "./host-message.ts";
import type { HostSilence } from "./host-silence.ts";

/** Above this many hosts `mon_host_up` is omitted, because each host adds a line to every scrape. */
const upHostsMax = 10_000;

/** Returns false for a host that is down, undefined while its health is unknown, and true otherwise. */
export function isHostUp({ state }: Pick<Host, "state">): boolean | undefined {
  const isKnown = state === "healthy" || state === "degraded" || state === "suspect" || state === "down";
  return isKnown ? state !== "down" : undefined;
}

/** Registers the metrics for hosts by state, for the hosts that this broker watches, and for its doubts about them. */
export function addHostMetrics(
  registry: Registry,
  watch: {
    readonly hosts: Iterable<Host>;
    readonly watched: number;
    readonly listProblemCount: number;
    readonly guards: Pick<HostGuards, "ownAlarm">;
    readonly silence: HostSilence;
    isWatched(key: string): boolean;
  },
): void {
  new Gauge({
    name: "mon_hosts",
    help: "Known hosts by state. All brokers of a cluster know the same hosts.",
    labelNames: ["state"],
    registers: [registry],
    collect() {
      const counts = new Map(Array.from(hostStates.all, (state) => [state, { hosts: 0 }]));
      for (const { state } of watch.hosts) counts.get(state)!.hosts++;
      for (const [state, { hosts }] of counts) this.set({ state }, hosts);
    },
  });
  new Gauge({
    name: "mon_hosts_watched",
    help: "Hosts that this broker watches.",
    registers: [registry],
    collect() {
      this.set(watch.watched);
    },
  });
  new Gauge({
    name: "mon_hosts_silent",
    help: "Hosts that are down because their reports stopped. All brokers of a cluster know the same hosts.",
    registers: [registry],
    collect() {
      this.set(watch.silence.outages.reduce((sum, { hosts }) => sum + hosts.length, 0));
    },
  });
  new Gauge({
    name: "mon_hosts_unwatched",
    help: "Machines that this broker does not watch, because it has reached its limit of hosts; at most 10,000.",
    registers: [registry],
    collect() {
      this.set(watch.silence.unwatched.hosts);
    },
  });
  new Gauge({
    name: "mon_sender_late_hosts",
    help: "For each sender that is silent or far behind, the hosts whose reports are missing or old. All brokers of a cluster know the same senders.",
    labelNames: ["sender"],
    registers: [registry],
    collect() {
      this.reset();
      for (const { name, hosts } of watch.silence.lateSenders) this.set({ sender: name }, hosts.length);
    },
  });
  new Gauge({
    name: "mon_host_up",
    help: "0 for each host that is down, and 1 for others whose health is known, of those that this broker watches; none with more than 10,000.",
    labelNames: ["instance"],
    registers: [registry],
    collect() {
      this.reset();
      if (watch.watched > upHostsMax) return;
      for (const host of watch.hosts) {
        const isUp = isHostUp(host);
        if (isUp !== undefined && watch.isWatched(host.key)) this.set({ instance: host.key }, isUp ? 1 : 0);
      }
    },
  });
  new Gauge({
    name: "mon_hosts_file_problems",
    help: "Invalid entries of hosts.file; 1 when the whole file is invalid and the last valid list is in use.",
    registers: [registry],
    collect() {
      this.set(watch.listProblemCount);
    },
  });
  new Gauge({
    name: "mon_hosts_alarm",
    help: "Overdue hosts of a mass failure that this broker keeps suspect, because it may be the cause itself; otherwise 0.",
    registers: [registry],
    collect() {
      this.set(watch.guards.ownAlarm?.failing ?? 0);
    },
  });
  new Gauge({
    name: "mon_broker_isolated",
    help: "1 while this member of a cluster reaches neither other brokers nor hosts, otherwise 0.",
    registers: [registry],
    collect() {
      this.set(watch.silence.isolatedSinceMs === undefined ? 0 : 1);
    },
  });
}
