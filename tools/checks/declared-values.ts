import ts from "typescript";

/**
 * Lists the values that modules declare: the exports that can be imported without `type`, and so must exist at run time.
 *
 * @param file - a module with a line `export * as … from "module"` for each module to examine
 * @returns the names of the values, by module
 */
export function declaredValues(file: string): ReadonlyMap<string, readonly string[]> {
  const { NodeNext } = ts.ModuleKind;
  const moduleResolution = ts.ModuleResolutionKind.NodeNext;
  const program = ts.createProgram([file], {
    module: NodeNext,
    moduleResolution,
    target: ts.ScriptTarget.ES2024,
  });
  const checker = program.getTypeChecker();
  const modules = program
    .getSourceFile(file)!
    .statements.filter(ts.isExportDeclaration)
    .map(({ exportClause, moduleSpecifier }): [string, string[]] => {
      // The type of a module namespace has a property for each value, and none for types.
      const values = checker.getTypeAtLocation((exportClause as ts.NamespaceExport).name).getProperties();
      return [(moduleSpecifier as ts.StringLiteral).text, values.map(({ name }) => name)];
    });
  return new Map(modules);
}
