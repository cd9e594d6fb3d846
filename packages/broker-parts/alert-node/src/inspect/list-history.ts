import type { MessageInitShape } from "@bufbuild/protobuf";
import { readAlertHistory } from "@mon/alerts/internal";
import type { ListAlertHistoryRequest, ListAlertHistoryResponseSchema } from "@mon/proto";
import { hostIdOf } from "../host-id.ts";
import { historyMessages } from "./history-message.ts";
import { type ReadLimits, rangeFrom, withRead } from "./limited-read.ts";

const periodsMax = 5_000;

/** Answers `AlertService.ListAlertHistory`. */
export async function listAlertHistory(
  { reads, now }: { readonly reads: ReadLimits; readonly now: () => number },
  request: ListAlertHistoryRequest,
  gone: AbortSignal,
): Promise<MessageInitShape<typeof ListAlertHistoryResponseSchema>> {
  const range = rangeFrom(request, now());
  if (range.startMs > range.endMs) return {};
  return await withRead(reads, gone, async ({ alertSource, missing }) => {
    const fired = (await readAlertHistory(alertSource, range))
      .filter(({ labels }) => request.hostId === "" || hostIdOf(labels) === request.hostId)
      .flatMap(({ labels, periods }) => periods.map((period) => ({ ...period, labels })))
      .filter(({ firedAtMs }) => firedAtMs !== undefined)
      .sort((a, b) => b.firedAtMs! - a.firedAtMs!);
    return {
      alerts: historyMessages(fired.slice(0, periodsMax)),
      omittedPeriods: Math.max(0, fired.length - periodsMax),
      missing: [...missing()],
    };
  });
}
