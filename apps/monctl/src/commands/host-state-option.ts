import { HostState } from "@mon/proto";
import { Option } from "commander";
import { MonctlError } from "../errors.ts";
import { gather } from "../help.ts";

/** The values of `--state`. */
const stateWords: readonly string[] = Object.keys(HostState)
  .filter((name) => !/^(\d+|UNSPECIFIED)$/.test(name))
  .map((name) => name.toLowerCase());

/** Creates the repeatable option `--state`. */
export function stateOption(description: string): Option {
  return new Option("--state <state>", description).choices(stateWords).argParser(gather);
}

/** Parses a value of `--state`. @throws {MonctlError} MONCTL_USAGE for an unknown state */
export function stateOf(word: string): HostState {
  if (!stateWords.includes(word))
    throw new MonctlError("MONCTL_USAGE", `expected --state to be ${stateWords.join(", ")}, got "${word}"`);
  // The valid values are the enum's names in lower case.
  return HostState[word.toUpperCase() as keyof typeof HostState];
}
