import { isDeepStrictEqual } from "node:util";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { ConfigSection, readHttpClientConfig } from "@mon/config-file/internal";

/** Reads a field that must have one of a list of values. */
export function requiredChoice<const Choice extends string>(
  section: ConfigSection,
  name: string,
  choices: readonly Choice[],
): Choice {
  const choice = section.choice(name, choices);
  if (choice === undefined) throw section.error(name, `expected one of ${choices.join(", ")}, got nothing`);
  return choice;
}

/** Returns whether the settings that were read from a section are those of an empty one. */
export function isDefaultHttp(config: HttpClientConfig): boolean {
  return isDeepStrictEqual(config, readHttpClientConfig(ConfigSection.parse("")));
}
