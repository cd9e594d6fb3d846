import type { Partition } from "@mon/store";
import type { Copier } from "./copier.ts";
import type { PartitionsRequest } from "./peer.ts";

/** For each page, a store sorts all partitions of an hour, so pages must be large. One takes at most 2.5 MB. */
export const partitionsPerPage = 16_384;

/** Lists the partitions of another member, page by page. */
export async function* partitionPages(
  copier: Copier,
  source: string,
  first: PartitionsRequest,
): AsyncGenerator<readonly Partition[]> {
  for (let request = first; ; ) {
    const page = await copier.ask(source, (peer) => peer.partitions(request));
    yield page;
    if (page.length < request.limit) return;
    request = { ...first, after: page.at(-1)! };
  }
}
