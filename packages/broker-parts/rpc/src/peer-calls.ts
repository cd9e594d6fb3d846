import type { DescService } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";

/** The members of a cluster, and their clients for one service. */
export interface PeerCluster<Service extends DescService> {
  readonly nodeId: string;
  readonly state: { readonly members: ReadonlyMap<string, { readonly state: string }> };
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  peer(nodeId: string): { client(service: Service): Client<Service> };
}

/** Calls all other members concurrently. It never rejects: `failures` has a sentence for each call that failed. */
export async function callPeers<Service extends DescService, T>(
  cluster: PeerCluster<Service> | undefined,
  service: Service,
  call: (peer: Client<Service>, ownId: string) => Promise<T>,
): Promise<{ responses: T[]; failures: string[] }> {
  const responses: T[] = [];
  const failures: string[] = [];
  if (cluster === undefined) return { responses, failures };
  await Promise.all(
    Array.from(cluster.state.members, async ([id, { state }]) => {
      if (id === cluster.nodeId || state === "left") return;
      try {
        responses.push(await call(cluster.peer(id).client(service), cluster.nodeId));
      } catch (error) {
        const { code, rawMessage } = ConnectError.from(error);
        failures.push(
          code === Code.Unimplemented
            ? `${id} runs an older release: finish the upgrade`
            : `${id} did not respond: ${rawMessage}`,
        );
      }
    }),
  );
  return { responses, failures: failures.sort() };
}
