import { parseYaml } from "@mon/config-file/internal";
import type { ConfigEntry } from "./config-entry.ts";
import type { Render } from "./notification-templates.ts";

/** An alias can make a mapping contain itself. */
const depthMax = 32;

/** Removes the fields that Go's `omitempty` would. */
export function withoutEmpty(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value)),
  );
}

/** Appends a path to the base URL of an API. */
export function endpointOf(baseUrl: string, path: string, query: Readonly<Record<string, string>> = {}): URL {
  const url = new URL(baseUrl);
  url.pathname = url.pathname.replace(/\/?$/, "/") + path;
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url;
}

/**
 * Reads a field of any structure whose keys and values are templates. The output of a template that calls `toJson` is decoded.
 *
 * @param decodesYaml - also decodes numbers, booleans, and the output of templates that are written as YAML lists or mappings
 */
export function readPayload(
  entry: ConfigEntry,
  name: string,
  decodesYaml: boolean,
): (render: Render) => unknown {
  const read = (value: unknown, path: string, depth: number): ((render: Render) => unknown) => {
    if (depth > depthMax) throw entry.section.error(name, `it is nested more than ${depthMax} levels deep`);
    if (Array.isArray(value)) {
      const items = value.map((item, i) => read(item, `${path}[${i}]`, depth + 1));
      return (render) => items.map((item) => item(render));
    }
    if (value instanceof Map) {
      const members = Array.from(
        value,
        ([key, member]) =>
          [entry.parse(path, String(key)), read(member, `${path}.${key}`, depth + 1)] as const,
      );
      return (render) => Object.fromEntries(members.map(([key, member]) => [render(key), member(render)]));
    }
    if (typeof value !== "string") return () => null;
    const template = entry.parse(path, value);
    // The template decides, so that a label such as `a: b` stays a string.
    const isStructure =
      /\btoJson\b/.test(value) ||
      (decodesYaml && /^\s*(?:\[|\{(?!\{)|- )|\n\s*\w+: |\{\{-?\s*template\b/m.test(value));
    return (render) => {
      const text = render(template);
      const isScalar = decodesYaml && /^(?:true|false|-?(?:0|[1-9]\d{0,14})(?:\.\d+)?)$/.test(text);
      return isStructure || isScalar ? decoded(text) : text;
    };
  };
  return read(entry.section.raw(name), name, 0);
}

function decoded(text: string): unknown {
  try {
    // This is much faster than parsing the same text as YAML.
    return JSON.parse(text);
  } catch {
    return decodedYaml(text);
  }
}

function decodedYaml(text: string): unknown {
  try {
    const { document } = parseYaml(text);
    const value: unknown = document.errors.length === 0 ? document.toJS({ maxAliasCount: 0 }) : null;
    return value === null || typeof value === "string" ? text : value;
  } catch {
    // Text such as `*bold*` looks like an alias.
    return text;
  }
}
