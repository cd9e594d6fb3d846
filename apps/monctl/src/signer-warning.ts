import type { Broker } from "./broker.ts";
import { printable } from "./text.ts";

/** Returns a warning if no broker is known to have the CA's key once this one has gone. */
export async function signerWarning({ admin, call }: Broker, nodeId: string): Promise<string | undefined> {
  const signers = await admin.listSigners({}, call);
  if (signers.nodeIds.some((id) => id !== nodeId)) return undefined;
  const { nodeIds, silentNodeIds } = signers;
  if (nodeIds.length === 0 && !silentNodeIds.includes(nodeId)) return undefined;
  return printable(
    `${nodeId} ${silentNodeIds.length === 0 ? "is" : "may be"} the only broker that has ca.key, without which monctl token join fails: ` +
      "copy the key from its machine or from files.backup to another broker, set cluster.tls.caKeyFile there, and restart that broker",
  );
}
