import path from "node:path";
import ts from "typescript";

/** Loads kept declarations. They share one compilation, because each of them imports most of the current sources. */
export function loadDeclarations(files: readonly string[]): ts.Program {
  return ts.createProgram(files, {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2024,
    types: ["node"],
    customConditions: ["@mon/source"],
    allowImportingTsExtensions: true,
    noEmit: true,
  });
}

/**
 * Generates a program that checks every declaration in a kept file against the current module. It type-checks as long as
 * programs written for the released declarations still do.
 *
 * @param module - the import specifier of the current module
 * @param file - kept declarations, see {@link KeptDeclarations}
 * @param program - the result of {@link loadDeclarations}, which includes the file
 */
export function programThatUses(module: string, file: string, program: ts.Program): string {
  const checker = program.getTypeChecker();
  const exports = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!);
  const uses = exports.flatMap((exported) => {
    const isAlias = (exported.flags & ts.SymbolFlags.Alias) !== 0;
    const { declarations = [] } = isAlias ? checker.getAliasedSymbol(exported) : exported;
    const isTypeOnly = exported.declarations!.some(ts.isTypeOnlyExportDeclaration);
    if (declarations[0] === undefined)
      throw new Error(`${file} exports ${exported.name} without a declaration`);
    return usesOf(exported.name, declarations[0], isTypeOnly);
  });
  const helper = uses.some((use) => use.includes("Alike<"))
    ? [
        "",
        "/** Programs read such values, make them, or both: the functions that take or give them say which. */",
        alike,
      ]
    : [];
  return [
    `import * as today from "${module}";`,
    `import type * as released from "./${path.basename(file, ".d.ts")}.js";`,
    ...helper,
    "",
    ...uses,
    "",
  ].join("\n");
}

const alike =
  "type Alike<Released, Today> = [Today] extends [Released] ? true : [Released] extends [Today] ? true : false;";

function usesOf(name: string, declaration: ts.Declaration, isTypeOnly: boolean): string[] {
  if (ts.isClassDeclaration(declaration) && !isTypeOnly) {
    const isValue = `today.${name} satisfies typeof released.${name};`;
    const construct = declaration.members.find(ts.isConstructorDeclaration);
    if (
      ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Abstract ||
      construct?.modifiers !== undefined
    )
      return [isValue];
    // The compiler compares constructor parameters bivariantly, so only an actual call checks them strictly.
    return [
      isValue,
      `(...given: ConstructorParameters<typeof released.${name}>) => new today.${name}(...given);`,
    ];
  }
  const isType = ts.isTypeAliasDeclaration(declaration) || ts.isInterfaceDeclaration(declaration);
  if (isType || ts.isClassDeclaration(declaration)) {
    const { typeParameters = [] } = declaration;
    const args = typeParameters.length === 0 ? "" : `<${typeParameters.map(() => "any").join(", ")}>`;
    const isUnion = ts.isTypeAliasDeclaration(declaration) && ts.isUnionTypeNode(declaration.type);
    if (isUnion) return [`(given: released.${name}${args}): today.${name}${args} => given;`];
    return [`true satisfies Alike<released.${name}${args}, today.${name}${args}>;`];
  }
  return [`today.${name} satisfies typeof released.${name};`];
}
