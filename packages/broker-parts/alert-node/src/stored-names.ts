import { prometheusLabel } from "@mon/intake";
import { Labels } from "@mon/promql";
import { isLabelName } from "@mon/promql/internal";

/** The label of an alert's series that maps stored label names to the alert's own, as a JSON object. */
const originalNamesLabel = "mon_original_names";

/**
 * Converts the labels of a rule's result to Prometheus's classic names. Rules may use any UTF-8 name. As with OpenTelemetry
 * names, invalid characters become underscores. If the result collides with another label, more underscores are appended.
 *
 * @param isReversible - whether {@link originalLabels} must be able to undo the conversion
 */
export function storedLabels(labels: Labels, isReversible: boolean): Labels {
  const metric = labels.get("__name__");
  let stored = isLabelName(metric)
    ? labels
    : labels.with("__name__", metric.replaceAll(/[^\w:]+/g, "_").replace(/^(?=\d)/, "_"));
  const originals: [stored: string, original: string][] = [];
  for (const [name, value] of labels) {
    if (isLabelName(name)) continue;
    let storedName = prometheusLabel(name);
    while (stored.get(storedName) !== "") storedName += "_";
    stored = stored.with(name, "").with(storedName, value);
    originals.push([storedName, name]);
  }
  if (!isReversible || originals.length === 0) return stored;
  return stored.with(originalNamesLabel, JSON.stringify(Object.fromEntries(originals)));
}

/** Undoes {@link storedLabels}, so that an alert that is restored from its series has the labels that its rule gave it. */
export function originalLabels(stored: Labels): Labels {
  const text = stored.get(originalNamesLabel);
  if (text === "") return stored;
  const originals = parseNames(text);
  return Labels.from(
    Array.from(stored.with(originalNamesLabel, ""), ([name, value]) => [originals.get(name) ?? name, value]),
  );
}

function parseNames(text: string): ReadonlyMap<string, string> {
  try {
    return new Map(Object.entries(JSON.parse(text)).map(([stored, original]) => [stored, String(original)]));
  } catch {
    // The value may be invalid, because any sender can write a label with this name.
    return new Map();
  }
}
