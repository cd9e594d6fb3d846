/** Waits for the ring of a cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService, type GetRingResponse } from "@mon/proto";

/** The number of consecutive failed requests after which a benchmark gives up. */
const unansweredMax = 100;

/** Polls the ring until the predicate holds. */
export async function untilRing(
  baseUrl: string,
  isWanted: (answer: GetRingResponse) => boolean,
): Promise<GetRingResponse> {
  const admin = createClient(AdminService, createGrpcTransport({ baseUrl }));
  for (let unanswered = 0; ; await sleep(200)) {
    try {
      const answer = await admin.getRing({}, { timeoutMs: 10_000 });
      if (isWanted(answer)) return answer;
      unanswered = 0;
    } catch (error) {
      if (++unanswered === unansweredMax) throw error;
    }
  }
}

/** Waits until the ring has this many members, and no data has to move. */
export function untilFormed(baseUrl: string, members: number): Promise<GetRingResponse> {
  return untilRing(
    baseUrl,
    ({ ring, pending, uncleared }) =>
      ring?.members.length === members && pending === undefined && uncleared.length === 0,
  );
}
