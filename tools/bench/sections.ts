import process from "node:process";
import { parseArgs } from "node:util";

/** The options of a benchmark that has several sections. */
export interface SectionOptions<Section extends string> {
  readonly wanted: ReadonlySet<Section>;
  readonly quick: boolean;
  readonly write: boolean;
}

/**
 * Reads the command line of a bench whose sections can be run by name.
 *
 * @returns undefined when there is nothing to run: it has printed `help`, and set the exit code
 */
export function readSections<Section extends string>(
  sections: readonly Section[],
  help: string,
): SectionOptions<Section> | undefined {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      help: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      write: { type: "boolean", default: false },
    },
  });
  const unknown = positionals.find((name) => !sections.some((section) => section === name));
  if (values.help || unknown !== undefined) {
    console.log(unknown === undefined ? help : `unknown section ${unknown}\n${help}`);
    process.exitCode = unknown === undefined ? 0 : 64;
    return undefined;
  }
  const wanted = new Set(sections.filter((name) => positionals.length === 0 || positionals.includes(name)));
  return { wanted, quick: values.quick, write: values.write };
}
