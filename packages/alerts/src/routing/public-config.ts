import type { ConfigSection } from "@mon/config-file/internal";
import { stringify } from "yaml";

/** The sections of an `alertmanager.yml` in which no field is a secret. */
const publicSections = ["route", "inhibit_rules", "mute_time_intervals", "time_intervals"];

/**
 * Returns a valid `alertmanager.yml` that routes like the given one, for anyone who may read alerts. Receivers have only their names,
 * because any URL, header or template of theirs may contain a secret.
 */
export function publicConfigText(root: ConfigSection): string {
  const content = {
    global: { resolve_timeout: root.section("global").string("resolve_timeout") || undefined },
    ...Object.fromEntries(publicSections.map((name) => [name, root.raw(name) ?? undefined])),
    receivers: root.sections("receivers").map((receiver) => ({ name: receiver.string("name") })),
  };
  // All values were read as strings, and Alertmanager refuses a quoted one for this boolean.
  const typed = (name: unknown, value: unknown): unknown =>
    name === "continue" && /^(true|false)$/i.test(String(value)) ? /^t/i.test(String(value)) : value;
  return stringify(content, typed, { aliasDuplicateObjects: false, lineWidth: 0 });
}
