/** What a host id looks like. */
export const hostIdPattern: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
/** The syntax of a metric name, without the length limit. */
export const metricNamePattern: RegExp = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;
/** The syntax of a label name, without the length limit. */
export const labelNamePattern: RegExp = /^(?!__)[a-zA-Z_][a-zA-Z0-9_]*$/;
/** The syntax of OpenTelemetry names that are translated. */
export const openTelemetryPattern: RegExp = /^[a-zA-Z][a-zA-Z0-9_./-]*$/;
