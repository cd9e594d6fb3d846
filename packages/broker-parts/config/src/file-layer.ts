import { oneLine, shownKind } from "@mon/config-file/internal";
import type { Given } from "./given.ts";
import type { ProblemList } from "./problem-list.ts";
import { isEntry, type Schema, type SchemaEntry, type SchemaGroup } from "./schema.ts";
import { unknownPath } from "./unknown-key.ts";
import { joined, nearestNode, plainValue, readYaml, writtenAt, type YamlNode } from "./yaml-document.ts";

/** A configuration file that the caller has read. */
export interface ConfigFile {
  /** The file's name in problems and origins. */
  readonly path: string;
  /** YAML 1.2. */
  readonly text: string;
}

/** Returns the values that the file sets. */
export function givenByFile<C>(schema: Schema<C>, file: ConfigFile, problems: ProblemList): Given[] {
  const given: Given[] = [];
  const name = oneLine(file.path);
  const place = (line: number) => ({ origin: "file", source: `${name}:${line}` }) as const;

  const takeGroup = (group: SchemaGroup, node: YamlNode): void => {
    // A group is null when all its keys are commented out.
    if (node.content === null && group !== schema.root) return;
    if (!(node.content instanceof Map)) {
      const expected = `a mapping of ${[...group.children.keys()].join(", ")}`;
      const value = shownKind(node.content);
      problems.add({ path: group.path || name, value, expected, ...place(node.line) }, group.path);
      return;
    }
    for (const [childName, childNode] of node.content as ReadonlyMap<string, YamlNode>) {
      const child = memberAt(group, childName);
      if (child === undefined) {
        problems.add(unknownPath(schema, joined(group.path, childName), place(childNode.line)));
      } else if (isEntry(child)) {
        const sourceAt = (path: readonly PropertyKey[]) => place(nearestNode(childNode, path).line).source;
        const value = plainValue(childNode);
        // A quoted number, as templates write it, is accepted as a number.
        const raw =
          typeof value === "string" && !child.secretFile ? child.schemaKey.key.type.fromText(value) : value;
        given.push({
          entry: child,
          raw,
          origin: "file" as const,
          sourceAt,
          writtenAt: (path) => writtenAt(childNode, path),
        });
      } else {
        takeGroup(child, childNode);
      }
    }
  };

  const { root, faults } = readYaml(file.text);
  for (const fault of faults) {
    const { expected, value } = fault;
    problems.add({ path: fault.path || name, value, expected, ...place(fault.line) }, fault.path);
  }
  if (root !== undefined) takeGroup(schema.root, root);
  return given;
}

/** The member of `group` that a name in a file stands for. Dots in the name lead through groups. */
function memberAt(group: SchemaGroup, name: string): SchemaGroup | SchemaEntry | undefined {
  let member: SchemaGroup | SchemaEntry | undefined = group;
  for (const step of name.split(".")) {
    if (member === undefined || isEntry(member)) return undefined;
    member = member.children.get(step);
  }
  return member;
}
