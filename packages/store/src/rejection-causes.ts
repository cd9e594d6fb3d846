/**
 * The causes for which a write is not stored as it was sent. The broker's status, its API and the starter rules all describe them
 * from this table. It is not part of the API.
 */

/** What happened to a write. */
export type RejectionEffect =
  /** The request or connection was turned away. The same data can be sent again. */
  | "refused"
  /** The data is invalid or exceeds a limit, and is lost. */
  | "rejected"
  /** The sample was stored with the outlier flag. */
  | "marked";

/** The description of a cause. Its texts are phrases without a full stop. */
export interface RejectionAdvice {
  readonly effect: RejectionEffect;
  readonly title: string;
  readonly remedy: string;
}

const withEffect =
  (effect: RejectionEffect) =>
  (title: string, remedy: string): RejectionAdvice => ({ effect, title, remedy });
const refused = withEffect("refused");
const rejected = withEffect("rejected");
const marked = withEffect("marked");

/** The causes by name. The names are values of the label `reason`, so they never change. */
export const rejectionCauses: ReadonlyMap<string, RejectionAdvice> = new Map(
  Object.entries({
    unauthenticated: refused("token missing or invalid", "give the sender a valid token of the role agent"),
    permission_denied: refused(
      "permission denied",
      "give the sender a token of the role agent whose host pattern matches its hosts",
    ),
    tls_handshake: refused(
      "TLS handshake failed",
      "have the sender use https with TLS 1.3, trust the broker's CA, and use a name in the broker's certificate",
    ),
    wrong_protocol: refused(
      "wrong protocol for the port",
      "send gRPC to the gRPC port and HTTP/1.1 to the HTTP port, and use https only if the broker has a certificate",
    ),
    wrong_path: refused(
      "wrong URL path",
      "send remote write to /api/v1/write, OTLP to /v1/metrics, and JSON reports to /mon.v1.MonitorService/Push",
    ),
    name_refused: refused("host name of the URL not allowed", "add the name to listen.hostNames"),
    connection_limit: refused(
      "too many connections",
      "open fewer connections, or raise the limit that was reached: limits.connectionsPerAddressMax, limits.connectionsMax or that on open files",
    ),
    unavailable: refused(
      "broker unavailable or overloaded",
      "check the broker's status and its store; senders retry by themselves",
    ),
    restarting: refused("broker starting or stopping", "have the sender retry, or use another broker"),
    request_timeout: refused(
      "request too slow",
      "check the network and the sender's load, or send smaller batches",
    ),
    headers_too_large: refused(
      "headers too large",
      "remove large headers, such as cookies, at the sender or its proxy",
    ),
    internal_error: refused("internal error", "find the error in the broker's log, and report it as a bug"),
    content_type: rejected(
      "content type or compression unsupported",
      "check the sender's URL, encoding and compression",
    ),
    message_too_large: rejected("request too large", "send smaller batches"),
    malformed: rejected("malformed message", "check the sender's encoding and version"),
    delta_temporality: rejected(
      "delta temporality",
      "set the exporter's temporality to cumulative, or set otlp.nativeDeltas",
    ),
    series_shared: rejected(
      "several senders in one series",
      "give each sender its own service.instance.id, and each metric its own name",
    ),
    histogram_out_of_range: rejected(
      "histogram out of range",
      "set otlp.nativeHistograms, or widen the metric's range in otlp.histogramRanges",
    ),
    native_histogram: rejected("native histogram", "upgrade all brokers of the cluster"),
    histogram_invalid: rejected(
      "native histogram invalid",
      "check the sender's instrumentation library and its version",
    ),
    too_many_buckets: rejected(
      "too many buckets",
      "lower the histogram's resolution at the sender, or raise limits.histogramBucketsMax",
    ),
    no_data: rejected("metric without data", "send a gauge, sum, histogram or summary in each metric"),
    no_value: rejected(
      "data point without a value",
      "set asDouble or asInt in each data point; JSON encoders write NaN as null",
    ),
    host_id_missing: rejected("host id missing", "set hostId in every report"),
    host_id_invalid: rejected(
      "host id invalid",
      "use letters, digits, dot, dash and underscore, at most 128, and start with a letter or digit",
    ),
    host_not_allowed: rejected(
      "host not allowed",
      "use a token or certificate whose host pattern matches the host and the label instance",
    ),
    timestamp_missing: rejected("timestamp missing", "set timestampMs or time in every report"),
    timestamp_too_old: rejected("timestamp too old", "check the sender's clock, or lengthen the retention"),
    timestamp_too_new: rejected("timestamp too far ahead", "check the clocks of the sender and the broker"),
    samples_missing: rejected("no samples", "send at least one sample in each report"),
    too_many_samples: rejected(
      "too many samples",
      "send smaller batches, or raise limits.samplesPerMessageMax",
    ),
    name_invalid: rejected(
      "metric name invalid",
      "use letters, digits, underscore and colon, and do not start with a digit",
    ),
    name_too_long: rejected("metric name too long", "shorten the name at the sender"),
    too_many_labels: rejected("too many labels", "drop labels at the sender, or raise limits.labelsMax"),
    label_name_invalid: rejected(
      "label name invalid",
      "use letters, digits and underscore, and do not start with two underscores",
    ),
    label_value_invalid: rejected("label value invalid", "send valid UTF-8, and shorten long values"),
    label_duplicate: rejected("duplicate label", "use each label name once on a sample"),
    value_nan: rejected("value is NaN", "leave the sample out when there is nothing to report"),
    value_infinite: rejected("value is infinite", "leave the sample out, or send a finite value"),
    value_out_of_range: rejected(
      "value out of range",
      "check the sensor, or widen the metric's range in intake.ranges",
    ),
    duplicate_series: rejected(
      "duplicate series in a report",
      "distinguish the samples by a label, or send one of them",
    ),
    value_conflict: rejected(
      "second value for a timestamp",
      "give each sender its own labels; to correct a value, delete the sample first with monctl delete",
    ),
    series_limit: rejected(
      "too many series",
      "drop labels that hold ids or times, or raise limits.seriesPerHostMax or limits.seriesPerSourceMax",
    ),
    memory_limit: rejected(
      "no memory for more series",
      "send fewer series, add brokers, or give each more memory; beyond 8 GiB, or if it is set, also raise --max-old-space-size in NODE_OPTIONS",
    ),
    kind_invalid: rejected("kind unknown", "use KIND_GAUGE or KIND_COUNTER"),
    field_invalid: rejected(
      "field has the wrong type",
      "send each field with the type that the API defines, and times as RFC 3339",
    ),
    outlier: marked("outlier", "check the sensor, or widen the metric's range in intake.ranges"),
  }),
);

/** Describes a cause. One that only a newer broker knows is shown by its name. */
export function adviceFor(cause: string): RejectionAdvice {
  return rejectionCauses.get(cause) ?? rejected(cause, "see the sender's log");
}
