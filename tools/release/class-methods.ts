import ts from "typescript";

/**
 * Lists the public instance methods of the classes in a file, by class. Kept declarations turn methods into properties, so the compiler
 * does not notice when a method becomes one, although that breaks every subclass that overrides it.
 */
export function methodsByClass(file: ts.SourceFile): Map<string, string[]> {
  const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Static | ts.ModifierFlags.Abstract;
  return new Map(
    file.statements.filter(ts.isClassDeclaration).map(({ name, members }) => {
      const names = members
        .filter(ts.isMethodDeclaration)
        .filter(
          (method) => ts.isIdentifier(method.name) && (ts.getCombinedModifierFlags(method) & hidden) === 0,
        )
        .map((method) => method.name.getText(file));
      return [name?.text ?? "", [...new Set(names)]];
    }),
  );
}

/** Returns the lines `subpath Class method…` of `methods.txt`, for the classes that a program of kept declarations uses as values. */
export function methodLines(
  subpath: string,
  program: string,
  methods: ReadonlyMap<string, readonly string[]>,
): string[] {
  return [...program.matchAll(/^today\.(\w+) satisfies/gm)].flatMap(([, name = ""]) =>
    methods.get(name)?.length ? [`${subpath} ${name} ${methods.get(name)!.join(" ")}\n`] : [],
  );
}
