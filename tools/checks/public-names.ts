import fs from "node:fs";
import path from "node:path";
import ts from "typescript";
import { publicSubpaths, sourceOf } from "./manifests.ts";
import { readManifest } from "./workspace.ts";

/** A name that a library exports outside `/internal`. */
export interface PublicName {
  /** The import path, such as `@mon/hostmgr/hosts`. */
  readonly from: string;
  readonly name: string;
  /** Why the name is public. It is undefined if there is no reason. */
  readonly reason: "documented" | "needed" | "generated" | undefined;
}

/**
 * Lists the public names of libraries. A name is documented if its library's README has it in code font. A type is needed if a
 * documented declaration of any of the libraries refers to it, directly or through other types.
 *
 * @param folders - the libraries, as absolute paths
 */
export function publicNames(folders: readonly string[]): PublicName[] {
  const { checker, exported } = exportsOf(folders);
  const needed = new Set(exported.filter(({ name, shown }) => shown.has(name)).map(({ target }) => target));
  // The loop also visits the symbols that it adds.
  for (const symbol of needed)
    for (const declaration of symbol.declarations ?? [])
      if (!declaration.getSourceFile().fileName.includes("/node_modules/"))
        for (const name of typeNamesIn(declaration)) {
          const found = checker.getSymbolAtLocation(name);
          if (found !== undefined) needed.add(targetOf(checker, found));
        }
  return exported.map(({ from, name, shown, target }): PublicName => {
    if (target.declarations?.[0]?.getSourceFile().fileName.includes("/src/gen/"))
      return { from, name, reason: "generated" };
    return { from, name, reason: shown.has(name) ? "documented" : needed.has(target) ? "needed" : undefined };
  });
}

/**
 * Lists the types that a documented function, or a documented member of a class or an interface, has in its signature, and that no
 * library exports. A program that returns such a type does not compile with `declaration`.
 */
export function hiddenTypes(folders: readonly string[]): string[] {
  const { checker, exported } = exportsOf(folders);
  const visible = new Set(exported.map(({ target }) => target));
  const hidden = new Set<string>();
  for (const { from, name, shown, target } of exported.filter(({ name, shown }) => shown.has(name)))
    for (const declaration of target.declarations ?? [])
      for (const node of signaturesOf(declaration, shown).flatMap((one) => [...typeNamesIn(one)])) {
        const found = checker.getSymbolAtLocation(node);
        const type = found && targetOf(checker, found);
        const file = type?.declarations?.[0]?.getSourceFile().fileName ?? "/node_modules/";
        if (file.includes("/node_modules/") || type!.flags & ts.SymbolFlags.TypeParameter) continue;
        if (!visible.has(type!)) hidden.add(`${from}: ${type!.name}, which ${name} needs`);
      }
  return [...hidden];
}

function signaturesOf(declaration: ts.Node, shown: ReadonlySet<string>): ts.Node[] {
  if (ts.isFunctionDeclaration(declaration)) return [declaration];
  if (!ts.isClassDeclaration(declaration) && !ts.isInterfaceDeclaration(declaration)) return [];
  return [...declaration.members].filter(
    ({ name }) => name !== undefined && ts.isIdentifier(name) && shown.has(name.text),
  );
}

interface Export {
  readonly from: string;
  readonly name: string;
  /** The names in the library's README. */
  readonly shown: ReadonlySet<string>;
  readonly target: ts.Symbol;
}

function exportsOf(folders: readonly string[]): { checker: ts.TypeChecker; exported: Export[] } {
  const entries = folders.flatMap((folder) => {
    const manifest = readManifest(folder);
    const shown = wordsInCode(fs.readFileSync(path.join(folder, "README.md"), "utf8"));
    return publicSubpaths(manifest).map((subpath) => ({
      from: path.posix.join(manifest.name, subpath),
      file: path.join(folder, sourceOf(subpath)),
      shown,
    }));
  });
  const program = ts.createProgram(
    entries.map(({ file }) => file),
    { module: ts.ModuleKind.NodeNext, customConditions: ["@mon/source"], noLib: true, types: [] },
  );
  const checker = program.getTypeChecker();
  const exported = entries.flatMap(({ from, file, shown }) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!).map((symbol) => ({
      from,
      name: symbol.name,
      shown,
      target: targetOf(checker, symbol),
    })),
  );
  return { checker, exported };
}

/** Returns the identifiers in a page's code blocks and code spans. */
function wordsInCode(markdown: string): Set<string> {
  const code = markdown.match(/^```.*?^```$|`[^`]+`/gms) ?? [];
  return new Set(code.flatMap((text) => text.match(/[\w$]+/g) ?? []));
}

function targetOf(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/** Yields the names of the types in a declaration, without those in its code and in its private members. */
function* typeNamesIn(node: ts.Node): Generator<ts.Node> {
  if (ts.isBlock(node) || isPrivateMember(node)) return;
  if (ts.isTypeReferenceNode(node)) yield node.typeName;
  if (ts.isExpressionWithTypeArguments(node)) yield node.expression;
  if (ts.isTypeQueryNode(node)) yield node.exprName;
  const children: ts.Node[] = [];
  node.forEachChild((child) => void children.push(child));
  const { initializer } = node as Partial<ts.HasInitializer>;
  for (const child of children) if (child !== initializer) yield* typeNamesIn(child);
}

function isPrivateMember(node: ts.Node): boolean {
  if (!ts.isClassElement(node)) return false;
  const hasPrivateName = node.name !== undefined && ts.isPrivateIdentifier(node.name);
  return hasPrivateName || (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) !== 0;
}
