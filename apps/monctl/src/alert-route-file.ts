import { explainRoute, type RouteExplanation, Routing, readAlertmanagerConfig } from "@mon/alerts/internal";
import { isInvalidDocument } from "@mon/base/internal";
import { ConfigSection } from "@mon/config-file/internal";
import { Labels } from "@mon/promql";
import { problemsError } from "./errors.ts";
import { readTextFile } from "./named-file.ts";

/** Routes an alert by an `alertmanager.yml`, without a broker. `problems` lists what mon does not support in the file. */
export async function explainRouteInFile(
  path: string,
  labels: Readonly<Record<string, string>>,
  atMs: number,
): Promise<RouteExplanation & Record<"labelNotes" | "problems", string[]>> {
  const text = await readTextFile("--alertmanager-config", path);
  try {
    const root = ConfigSection.parse(text);
    const routing = new Routing({ file: readAlertmanagerConfig(root) });
    const unsupported = root.findings.filter(({ kind }) => kind === "unsupported");
    return {
      ...explainRoute(routing, Labels.from(Object.entries(labels)), { atMs }),
      labelNotes: labels.alertname
        ? ["without a broker, the labels of the alert's rule are unknown: add them, such as its severity"]
        : [],
      problems: unsupported.map(({ field, message }) => `${path}: ${field}: ${message}`),
    };
  } catch (error) {
    throw isInvalidDocument(error) ? problemsError([`${path}: ${error.message}`], error) : error;
  }
}
