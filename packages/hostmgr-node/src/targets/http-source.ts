import type { Clock } from "@mon/base/internal";
import type { TargetSource } from "@mon/hostmgr/targets";
import { redactedUrl } from "@mon/http-client/internal";
import { apiSource } from "./api-source.ts";
import { decodeGroups } from "./group-list.ts";
import { readJson } from "./json-api.ts";
import type { HttpSourceConfig } from "./source-config.ts";

/**
 * Creates the source of `http_sd_configs`.
 *
 * @see https://prometheus.io/docs/prometheus/latest/http_sd/
 */
export function httpSource(
  { url, http, refreshIntervalMs: intervalMs = 60_000 }: HttpSourceConfig,
  clock: Clock,
): TargetSource {
  const headers = { "x-prometheus-refresh-interval-seconds": String(intervalMs / 1_000) };
  const timeoutMs = Math.max(intervalMs, 10_000);
  return apiSource({ url, http, clock, intervalMs }, (api, sink, signal) =>
    api.stream({ headers, timeoutMs, signal }, async (response) => {
      const type = response.headers["content-type"] ?? "none";
      if (!/^application\/json\s*(;|$)/i.test(type))
        throw new Error(`expected the content type application/json, got ${type}`);
      sink.update(decodeGroups(await readJson(response), "__meta_url", shownUrl(url)));
    }),
  );
}

/** Returns the URL as it was written, unless it contains a secret: discovered labels are shown to users. */
function shownUrl(written: string): string {
  const url = new URL(written);
  const redacted = redactedUrl(url);
  return redacted + url.hash === url.href ? written : redacted;
}
