/** The exposition formats that the agent reads, by their names in `scrape_protocols`, in Prometheus's order of preference. */
const mediaTypes = {
  "OpenMetricsText1.0.0": "application/openmetrics-text;version=1.0.0",
  "OpenMetricsText0.0.1": "application/openmetrics-text;version=0.0.1",
  "PrometheusText1.0.0": "text/plain;version=1.0.0",
  "PrometheusText0.0.4": "text/plain;version=0.0.4",
} as const;

/** The name of an exposition format. */
export type ScrapeProtocol = keyof typeof mediaTypes;

/** All formats, the preferred one first. */
export const scrapeProtocols: readonly ScrapeProtocol[] = Object.keys(mediaTypes) as ScrapeProtocol[];

/** How an exporter is asked to write names that are not valid in Prometheus 2. */
export const escapingSchemes = ["allow-utf-8", "underscores", "dots", "values"] as const;

/** Returns the `Accept` header that asks for the formats in the given order. */
export function acceptHeader(
  protocols: readonly ScrapeProtocol[] = scrapeProtocols,
  escaping: (typeof escapingSchemes)[number] = "underscores",
): string {
  const types = protocols.map(
    (name) => `${mediaTypes[name]}${name.endsWith("1.0.0") ? `;escaping=${escaping}` : ""}`,
  );
  return [...types, "*/*"].map((type, i) => `${type};q=0.${scrapeProtocols.length + 2 - i}`).join(",");
}

/**
 * Returns whether a response is OpenMetrics, rather than Prometheus's text format.
 *
 * @param fallback - the format of a response whose `Content-Type` is missing or unknown
 * @throws {RangeError} for Protobuf
 */
export function isOpenMetrics(contentType: string, fallback: ScrapeProtocol): boolean {
  const mediaType = contentType.split(";")[0]!.trim().toLowerCase();
  if (mediaType === "application/vnd.google.protobuf")
    throw new RangeError("the target responded with Protobuf, but mon-agent reads only the text formats");
  if (mediaType === "text/plain") return false;
  return mediaType === "application/openmetrics-text" || fallback.startsWith("OpenMetrics");
}
