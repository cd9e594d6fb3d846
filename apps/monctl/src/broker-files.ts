import { join, resolve } from "node:path";
import type { NewFile } from "./pem-files.ts";

/** The values from which the configuration file of a secured broker is generated. */
export interface SecuredBroker {
  readonly nodeId: string;
  /** The broker's DNS names and addresses. It advertises the first one. */
  readonly hosts: readonly string[];
  /** The address on which its ports listen. */
  readonly listen: string;
  /** The directory of its files. */
  readonly directory: string;
  /** Peer ports of the cluster to join; empty for the first broker. */
  readonly join: readonly string[];
  /** Whether the broker bootstraps the cluster. Only that broker has the CA key and the first admin token. */
  readonly isFirst: boolean;
}

/** The loopback names, which are added to every broker certificate. */
export const ownHosts: readonly string[] = ["localhost", "127.0.0.1", "::1"];

export function withOwnHosts(hosts: readonly string[]): string[] {
  return [...new Set([...hosts, ...ownHosts])];
}

/** Generates the `broker.yaml` of a secured broker. */
export function brokerFile({
  nodeId,
  hosts,
  listen,
  directory,
  join: peers,
  isFirst,
}: SecuredBroker): NewFile {
  const path = (name: string): string => JSON.stringify(resolve(join(directory, name)));
  const lines = [
    `nodeId: ${JSON.stringify(nodeId)}`,
    `dataDir: ${path("data")}`,
    "listen:",
    `  address: ${JSON.stringify(listen)}`,
    "tls:",
    `  certFile: ${path("broker.pem")}`,
    `  keyFile: ${path("broker.key")}`,
    `  clientCaFile: ${path("ca.pem")}`,
    ...(isFirst ? ["access:", `  adminTokenFile: ${path("admin.token")}`] : []),
    "cluster:",
    `  listenAddress: ${JSON.stringify(listen)}`,
    `  advertisedHost: ${JSON.stringify(hosts[0])}`,
    ...(isFirst ? ["  bootstrap: true"] : []),
    ...(peers.length > 0 ? [`  join: ${JSON.stringify(peers.join(","))}`] : []),
    `  peersFile: ${path("peers.json")}`,
    "  tls:",
    `    certFile: ${path("broker.pem")}`,
    `    keyFile: ${path("broker.key")}`,
    `    caFile: ${path("ca.pem")}`,
    ...(isFirst ? [`    caKeyFile: ${path("ca.key")}`] : []),
  ];
  return { name: "broker.yaml", text: `${lines.join("\n")}\n`, isSecret: false };
}
