import { oddityOf } from "@mon/config-file/text";
import { parseYaml } from "@mon/config-file/yaml";
import { LineCounter } from "yaml";

/** Each entry of a file may refer to the same few anchors. */
const aliasCountMax = 100_000;

/** Parses YAML with every scalar as a string or null, so that `1.10` keeps its spelling. An error does not quote the text. */
export function yamlValueOf(text: string): unknown {
  const lineCounter = new LineCounter();
  const document = parseYaml(text, { schema: "failsafe", customTags: ["null"], merge: true, lineCounter });
  const [error] = document.errors;
  if (error === undefined) return document.toJS({ maxAliasCount: aliasCountMax });
  const { line, value } = oddityOf(text) ?? {
    ...lineCounter.linePos(error.pos[0]),
    value: error.message.split(": ")[0],
  };
  throw new SyntaxError(`invalid YAML on line ${line}: ${value}`);
}
