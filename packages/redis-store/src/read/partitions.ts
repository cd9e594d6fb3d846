import type { Partition } from "@mon/store";
import { HostBuckets } from "../keys/host-buckets.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, integerOf } from "./ask.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 512;

/** Lists the blocks of hosts that have data in any form. @throws {StoreError} STORE_UNAVAILABLE */
export async function* listPartitions(
  { servers, keys }: BucketDeps,
  hostIds: readonly string[],
): AsyncGenerator<Partition> {
  for (let begin = 0; begin < hostIds.length; begin += hostsPerPage) {
    const page = hostIds.slice(begin, begin + hostsPerPage);
    const replies = await ask(
      servers,
      page.map((hostId) => ({
        slot: slotOf(hostId),
        encode: (commands) => commands.begin(4).text("ZRANGE").text(keys.index(hostId)).text("0").text("-1"),
      })),
    );
    for (const [i, hostId] of page.entries()) {
      const buckets = new HostBuckets(hostId, 1);
      const blocks = new Set(bytesOf(replies[i]![0]).map((start) => buckets.blockOf(integerOf(start))));
      for (const blockStartMs of blocks) yield { hostId, blockStartMs };
    }
  }
}
