import type { MemberFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";

const checkDisk = "check its disk and the kernel's log";
const texts: Readonly<Record<string, readonly [problem: string, remedy: string]>> = {
  disk_hung: ["its disk does not complete writes", checkDisk],
  disk_failed: ["writes to its disk fail", checkDisk],
  disk_slow: ["its disk is much slower than those of the others", checkDisk],
  certificate_expired: ["its certificate has expired", "replace its cluster.tls.certFile"],
  cpu_starved: [
    "its process gets too little CPU time",
    "check its CPU limit, and its machine for load and swapping",
  ],
  one_way_link: [
    "connections to other brokers work in only one direction",
    "check the firewalls for the peer port",
  ],
  slow_responses: ["its responses are late or missing", "check its network for packet loss, and its disk"],
};

/** Returns one finding for each impaired member, with the cause. */
export function impairmentFindings(members: readonly MemberFacts[]): Finding[] {
  return members.flatMap(({ nodeId, impairment }): Finding[] => {
    if (impairment === undefined) return [];
    const [problem, remedy] = texts[impairment] ?? [impairment, "see its log"];
    return [
      {
        kind: "broker_impaired",
        severity: "warning",
        summary: `broker ${nodeId} is impaired, because ${problem}`,
        meaning: "other brokers do its work where they can",
        remedy: `${remedy}; it returns by itself`,
        brokerIds: [nodeId],
      },
    ];
  });
}
