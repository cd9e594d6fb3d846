import { redacted } from "@mon/config-file/internal";
import type { LoadedConfig } from "./load.ts";
import { isEntry, type SchemaGroup } from "./schema.ts";
import type { Setting } from "./setting.ts";
import type { ValueType } from "./value-type.ts";
import { keyLines } from "./yaml-lines.ts";

/** How {@link printConfig} writes. */
export interface PrintOptions {
  /** Whether each value is followed by a comment that says where it came from. Default false. */
  readonly origins?: boolean;
  /**
   * Whether a secret is printed as the reference to its file, or as a comment that names its flag or variable. A secret that is
   * in the configuration file itself stays `<redacted>`, so that no program starts without it by mistake. Default false.
   */
  readonly secretReferences?: boolean;
  /** Keys whose default the program adjusts at run time. Unless set, they are printed as comments, because a value would fix them. */
  readonly adjusted?: readonly string[];
}

/**
 * The configuration in force as YAML that {@link loadConfig} takes as a file: every key, durations and sizes in units.
 * Keys without a value are comments. Without `secretReferences` secrets are `<redacted>`, which is refused when loaded.
 */
export function printConfig<C>({ schema, settings }: LoadedConfig<C>, options: PrintOptions = {}): string {
  return `${printedGroup(schema.root, settings, options).join("\n")}\n`;
}

function printedGroup(
  group: SchemaGroup,
  settings: ReadonlyMap<string, Setting>,
  options: PrintOptions,
): string[] {
  return [...group.children].flatMap(([name, member]) => {
    if (!isEntry(member)) {
      const lines = printedGroup(member, settings, options);
      if (lines.every((line) => /^# \w+: not set$/.test(line))) return [`# ${name}: not set`];
      return [`${name}:`, ...lines.map((line) => `  ${line}`)];
    }
    if (member.secretFile) return [];
    const { path, key } = member.schemaKey;
    return printed(name, settings.get(path)!, key.type, options);
  });
}

function printed(name: string, setting: Setting, type: ValueType<unknown>, options: PrintOptions): string[] {
  const { path, value, origin, source, secretFile } = setting;
  const comment = options.origins === true ? ` # ${source}` : "";
  if (value === undefined) return [`# ${name}: not set`];
  if (value === redacted) {
    if (options.secretReferences !== true) return keyLines(name, redacted, comment);
    if (secretFile !== undefined) return keyLines(`${name}File`, secretFile, comment);
    if (origin !== "file") return [`# ${name}: a secret from ${source}; keep that, or set ${name}File`];
    return keyLines(name, redacted, ` # copy it from ${source}, or set ${name}File`);
  }
  const lines = keyLines(name, type.toFile(value), comment);
  const isAdjusted = origin === "default" && options.adjusted?.includes(path) === true;
  return isAdjusted ? lines.map((line) => `# ${line}`) : lines;
}
