/** A job that exports metrics with the OpenTelemetry SDK for some seconds, and ends. Arguments: the URL, and the resource as JSON. */
import { setTimeout } from "node:timers/promises";
import { OTLPMetricExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";

const [url = "", attributes = "{}"] = process.argv.slice(2);
const reader = new PeriodicExportingMetricReader({
  exporter: new OTLPMetricExporter({ url }),
  exportIntervalMillis: 1_000,
});
const provider = new MeterProvider({
  resource: resourceFromAttributes(JSON.parse(attributes)),
  readers: [reader],
});
provider.getMeter("job").createCounter("items.processed").add(1);
await setTimeout(10_000);
await provider.shutdown();
