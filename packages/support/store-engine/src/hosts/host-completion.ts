import type { SequentialMap } from "@mon/base/internal";
import { type Catalogue, hasInstance } from "@mon/store/internal";
import { HostSegments } from "../query/host-segments.ts";
import { rangeOfWindow } from "../segments/format.ts";
import type { Segment } from "../segments/segment-list.ts";
import { hostOf, type WriterHost } from "../write/writer-host.ts";
import { noteLastValues } from "./host-record.ts";

/** Adds a host's series and last values in a segment to the catalogue, after records were lost. The host must not be evicted. */
export async function completeFromSegment(
  { catalogue, hosts }: { readonly catalogue: Catalogue; readonly hosts: SequentialMap<WriterHost> },
  segment: Segment,
  hostId: string,
  nowMs: number,
): Promise<void> {
  const range = rangeOfWindow(segment.info);
  const stored = await HostSegments.find([segment], hostId, range);
  for await (const column of stored.columns(range)) {
    const host = catalogue.ensureHost(hostId);
    const writerHost = hostOf(hosts, hostId);
    writerHost.change(nowMs);
    const { retired } = host;
    retired?.invalidateCount();
    const isRetired = retired !== undefined && hasInstance(column.series) && !host.series.has(column.series);
    if (isRetired && column.timestampsMs.at(-1)! <= retired.untilMs) continue;
    if (catalogue.addSeries(host, column.series)) writerHost.addUnrecorded([column.series]);
    noteLastValues(catalogue, host, column);
  }
}
