import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { certifiedNameOf } from "@mon/cluster";
import { ownHosts } from "./broker-files.ts";

/** Returns the names in the `broker.pem` of a directory, if that is the certificate of this broker. The loopback names are left out. */
export async function certifiedHostsIn(directory: string, nodeId: string): Promise<string[]> {
  let names: string;
  try {
    names = new X509Certificate(await readFile(join(directory, "broker.pem"))).subjectAltName ?? "";
  } catch {
    // Without a readable certificate this is no renewal.
    return [];
  }
  if (certifiedNameOf(names)?.name !== nodeId) return [];
  return [...names.matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g)]
    .map(([, name = ""]) => (name.includes(":") ? new URL(`http://[${name}]`).hostname.slice(1, -1) : name))
    .filter((name) => !ownHosts.includes(name));
}
