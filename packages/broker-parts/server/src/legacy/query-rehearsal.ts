import { createClient, createRouterTransport } from "@connectrpc/connect";
import { Aggregation, type QueryRangeResponse, QueryService } from "@mon/proto";
import { StoreSource } from "@mon/query";
import { fragmentFromSamples, Kind, MemoryStore, type MetricStore } from "@mon/store";
import type { QueryDeps } from "../services/query-deps.ts";
import { createQueryService } from "../services/query-service.ts";

const hostId = "rehearsal";

/**
 * Runs a warm-up query at start-up. V8 compiles each function at its first call, and a query calls hundreds, so the first real
 * query would otherwise block the event loop for too long.
 *
 * It queries a small store in memory, as the real source may be on other machines.
 *
 * @param deps - the dependencies of the real service; its source is not used
 * @param ownStore - the store, if it is on this machine. It is warmed up too, by reading a host that it does not have
 * @deprecated Brokers warm up with `loadPromql`.
 */
export async function rehearseQuery(
  deps: QueryDeps,
  ownStore: Pick<MetricStore, "read"> | undefined,
): Promise<QueryRangeResponse[]> {
  const store = new MemoryStore();
  await store.open();
  const sample = { name: "rehearsals", kind: Kind.gauge, labels: [], value: 1, flags: 0 };
  await store.write([fragmentFromSamples(hostId, 1, [sample])]);
  const service = createQueryService({ ...deps, source: new StoreSource(store) });
  const transport = createRouterTransport((router) => {
    router.service(QueryService, service);
  });
  const request = { hosts: [hostId], endMs: 1n, stepMs: 1n, aggregation: Aggregation.AVG };
  const answer: QueryRangeResponse[] = [];
  for await (const message of createClient(QueryService, transport).queryRange(request)) answer.push(message);
  if (ownStore !== undefined) for await (const _ of ownStore.read({ hostId, startMs: 0, endMs: 1 }));
  return answer;
}
