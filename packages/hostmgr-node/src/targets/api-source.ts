import type { Clock } from "@mon/base/internal";
import { pollingSource, type TargetSink, type TargetSource } from "@mon/hostmgr/targets";
import { type ApiEndpoint, JsonApi } from "./json-api.ts";

/** Creates a source that polls an HTTP API, and keeps its connections while it runs. */
export function apiSource(
  options: ApiEndpoint & { readonly clock: Clock; readonly intervalMs: number },
  refresh: (api: JsonApi, sink: TargetSink, signal: AbortSignal) => Promise<void>,
): TargetSource {
  const { clock, intervalMs } = options;
  return {
    async run(sink, signal) {
      const api = new JsonApi(options, clock);
      try {
        await pollingSource({ clock, intervalMs }, () => refresh(api, sink, signal)).run(sink, signal);
      } finally {
        api.close();
      }
    },
  };
}
