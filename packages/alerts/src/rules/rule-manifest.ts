import { type Field, type Fields, YamlFile } from "./yaml-file.ts";

/** One YAML document of a Kubernetes manifest. */
export interface ManifestDocument {
  readonly file: YamlFile;
  /** The number of lines that precede it. */
  readonly linesBefore: number;
  /** Its PrometheusRule objects, each with `namespace/name` and its `spec`. Objects of other kinds are left out. */
  readonly objects: readonly { readonly name: string; readonly spec: Field }[];
}

/** Splits a manifest into its documents, and finds the PrometheusRule objects in them and in their lists. */
export function readManifest(text: string): ManifestDocument[] {
  let lines = 0;
  return text.split(/(?<=\n)(?=---\s)/).map((part) => {
    const file = new YamlFile(part);
    const linesBefore = lines;
    lines += part.split("\n").length - 1;
    const root = membersOf(file, file.root);
    const items = file.text(root.kind).endsWith("List") ? file.list(root.items) : [file.root];
    const objects = items.flatMap((item) => {
      const { kind, metadata, spec } = membersOf(file, item);
      if (file.text(kind) !== "PrometheusRule") return [];
      const { namespace, name } = membersOf(file, metadata);
      return {
        name: [namespace, name]
          .map((field) => file.text(field))
          .filter(Boolean)
          .join("/"),
        spec,
      };
    });
    return { file, linesBefore, objects };
  });
}

/** Reads a mapping that may have any fields. */
function membersOf(file: YamlFile, field: Field): Fields<string> {
  return Object.fromEntries(file.members(field).map(({ name, value }) => [name, value]));
}
