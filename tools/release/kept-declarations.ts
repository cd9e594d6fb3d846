import path from "node:path";
import ts from "typescript";

const { factory } = ts;
const printer = ts.createPrinter({ removeComments: true });

/** One published package as it was built. */
export interface BuiltPackage {
  readonly name: string;
  /** The keys of its `exports`, without `./internal`. */
  readonly subpaths: readonly string[];
  /** Its declaration files, including the chunks that several subpaths share. */
  readonly files: readonly ts.SourceFile[];
}

/** A declaration to which later versions may add members without breaking programs. */
type Growing = ts.ClassDeclaration | ts.TypeAliasDeclaration | ts.EnumDeclaration;

/**
 * Rewrites the declarations of a release so that the compiler can compare them with the current packages.
 *
 * Programs can get a class with private members, a protobuf message or an enum only from the package itself, and a union may
 * gain members. Where another declaration refers to such a type, the name therefore resolves to the current type, and the
 * released one is kept as `Name$`. Methods become function-typed properties, because the compiler checks parameters strictly
 * only for those.
 */
export class KeptDeclarations {
  /** For each package, the names that resolve to the current declaration, each with the module that exports it. */
  readonly #current: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly #packages: readonly BuiltPackage[];

  constructor(packages: readonly BuiltPackage[]) {
    this.#packages = packages;
    this.#current = new Map(packages.map((built) => [built.name, growingNames(built)]));
  }

  /** Returns the rewritten text of one declaration file of a package. */
  of(owner: string, file: ts.SourceFile): string {
    // Two subpaths may export different types under one name. In a subpath's file, its own type takes precedence.
    const built = this.#packages.find(({ name }) => name === owner)!;
    const subpaths = built.subpaths.filter((subpath) => fileNameOf(subpath) === file.fileName);
    const current = new Map([...this.#current.get(owner)!, ...growingNames({ ...built, subpaths })]);
    for (const name of interfacesOf(file)) current.delete(name);
    const exported = new Set(exportsOf(file).map(({ propertyName, name }) => (propertyName ?? name).text));
    const used = new Set<string>();
    const statements = file.statements.flatMap((statement): readonly ts.Statement[] => {
      if (ts.isImportDeclaration(statement)) return this.#import(statement, current, exported);
      if (ts.isExportDeclaration(statement)) return [keptExport(statement, current)];
      if (!isGrowing(statement)) return [comparable(statement, used)];
      const name = statement.name!.text;
      if (exported.has(name) && current.has(name)) return [renamed(comparable(statement, used))];
      // The bundler renames a type whose name is taken. Such a type is kept unchanged and compared structurally.
      if (exported.has(name) && !ts.isClassDeclaration(statement)) return [comparable(statement, used)];
      // Programs can only pass on instances of a class that has no public name, so its type becomes `any`.
      return current.has(name) || !ts.isClassDeclaration(statement) ? [] : [anything(name)];
    });
    const imports = [...used]
      .filter((name) => current.has(name))
      .sort()
      .map((name) => importOf([specifier(undefined, name)], current.get(name)!));
    return printer.printFile(factory.updateSourceFile(file, [...imports, ...statements]));
  }

  /** Redirects imports from sibling packages to their kept declarations, except for names that resolve to the current ones. */
  #import(
    statement: ts.ImportDeclaration,
    current: ReadonlyMap<string, string>,
    exported: ReadonlySet<string>,
  ): ts.Statement[] {
    const module = (statement.moduleSpecifier as ts.StringLiteral).text;
    const bindings = statement.importClause?.namedBindings;
    if (bindings === undefined || !ts.isNamedImports(bindings)) return [statement];
    if (module.startsWith("./")) {
      const elements = bindings.elements.flatMap((element) => {
        const local = element.name.text;
        if (!current.has(local)) return [element];
        return exported.has(local)
          ? [specifier((element.propertyName ?? element.name).text, `${local}$`)]
          : [];
      });
      return [importOf(elements, module)];
    }
    const [scope, sibling, subpath = "index"] = module.split("/");
    const names = this.#current.get(`${scope}/${sibling}`);
    if (names === undefined) return [statement];
    const [growing, rest] = [true, false].map((wanted) =>
      bindings.elements.filter(({ propertyName, name }) => names.has((propertyName ?? name).text) === wanted),
    );
    return [importOf(growing!, module), importOf(rest!, `../${sibling}/${subpath}.js`)];
  }
}

function growingNames({ name, subpaths, files }: BuiltPackage): ReadonlyMap<string, string> {
  const growing = new Set(
    files.flatMap(({ statements }) => statements.filter(isGrowing).map((it) => it.name!.text)),
  );
  const names = new Map<string, string>();
  for (const subpath of subpaths) {
    const file = files.find(({ fileName }) => fileName === fileNameOf(subpath))!;
    const interfaces = interfacesOf(file);
    for (const exported of exportsOf(file)) {
      const { text } = exported.name;
      if (interfaces.includes(text)) continue;
      const isRenamed = exported.propertyName?.text.startsWith(`${text}$`) === true;
      if (growing.has(text) && !isRenamed && !names.has(text))
        names.set(text, path.posix.join(name, subpath));
    }
  }
  return names;
}

function interfacesOf({ statements }: ts.SourceFile): string[] {
  return statements.filter(ts.isInterfaceDeclaration).map(({ name }) => name.text);
}

function fileNameOf(subpath: string): string {
  return subpath === "." ? "index.d.ts" : `${path.basename(subpath)}.d.ts`;
}

/** What a file exports, re-exports included. */
function exportsOf({ statements }: ts.SourceFile): readonly ts.ExportSpecifier[] {
  return statements
    .filter(ts.isExportDeclaration)
    .flatMap(({ exportClause }) => (exportClause as ts.NamedExports | undefined)?.elements ?? []);
}

function isGrowing(statement: ts.Statement): statement is Growing {
  if (ts.isEnumDeclaration(statement)) return true;
  if (ts.isClassDeclaration(statement)) return statement.members.some(isPrivate);
  if (!ts.isTypeAliasDeclaration(statement)) return false;
  const { type } = statement;
  if (ts.isUnionTypeNode(type) || ts.isIndexedAccessTypeNode(type)) return true;
  return ts.isIntersectionTypeNode(type) && type.types[0]!.getText().startsWith('Message<"');
}

/** Protected members count too, because the compiler also compares them by their declaration. */
function isPrivate(member: ts.ClassElement): boolean {
  const isMarked =
    (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0;
  return isMarked || (member.name !== undefined && ts.isPrivateIdentifier(member.name));
}

/** Removes private members and turns methods into function properties. Adds the names that the result uses to `used`. */
function comparable<Statement extends ts.Statement>(statement: Statement, used: Set<string>): Statement {
  const visit = (node: ts.Node, context: ts.TransformationContext): ts.Node | undefined => {
    if (ts.isIdentifier(node)) used.add(node.text);
    if (ts.isConstructorDeclaration(node) && isPrivate(node))
      return factory.updateConstructorDeclaration(node, node.modifiers, [anyArguments()], undefined);
    if (ts.isClassElement(node) && isPrivate(node)) return undefined;
    const isOverloaded = (ts.isMethodDeclaration(node) || ts.isMethodSignature(node)) && hasOverload(node);
    const visited = ts.visitEachChild(node, (child) => visit(child, context), context);
    if (isOverloaded) return visited;
    if (ts.isMethodDeclaration(visited))
      return factory.createPropertyDeclaration(
        visited.modifiers,
        visited.name,
        visited.questionToken,
        functionType(visited),
        undefined,
      );
    if (ts.isMethodSignature(visited))
      return factory.createPropertySignature(
        visited.modifiers,
        visited.name,
        visited.questionToken,
        functionType(visited),
      );
    // The value of a constant may change between releases, so its literal type is widened.
    if (ts.isVariableDeclaration(visited) && visited.initializer !== undefined)
      return factory.createVariableDeclaration(visited.name, undefined, wideType(visited.initializer));
    return visited;
  };
  const { transformed } = ts.transform(statement, [(context) => (node) => visit(node, context) as Statement]);
  return transformed[0]!;
}

function hasOverload(method: ts.MethodDeclaration | ts.MethodSignature): boolean {
  const { members } = method.parent as ts.ClassDeclaration | ts.InterfaceDeclaration;
  return [...members].filter(({ name }) => name?.getText() === method.name.getText()).length > 1;
}

function functionType({
  typeParameters,
  parameters,
  type,
}: ts.MethodDeclaration | ts.MethodSignature): ts.TypeNode {
  return factory.createFunctionTypeNode(typeParameters, parameters, type!);
}

function anyArguments(): ts.ParameterDeclaration {
  const never = factory.createKeywordTypeNode(ts.SyntaxKind.NeverKeyword);
  return factory.createParameterDeclaration(
    undefined,
    factory.createToken(ts.SyntaxKind.DotDotDotToken),
    "none",
    undefined,
    never,
  );
}

function wideType(value: ts.Expression): ts.TypeNode {
  const isText = ts.isStringLiteral(value);
  return factory.createKeywordTypeNode(isText ? ts.SyntaxKind.StringKeyword : ts.SyntaxKind.NumberKeyword);
}

function anything(name: string): ts.Statement {
  const any = factory.createKeywordTypeNode(ts.SyntaxKind.AnyKeyword);
  return factory.createTypeAliasDeclaration(undefined, name, undefined, any);
}

function renamed(statement: Growing): ts.Statement {
  const name = factory.createIdentifier(`${statement.name!.text}$`);
  if (ts.isTypeAliasDeclaration(statement)) {
    const { modifiers, typeParameters, type } = statement;
    return factory.updateTypeAliasDeclaration(statement, modifiers, name, typeParameters, type);
  }
  if (ts.isClassDeclaration(statement)) {
    const { modifiers, typeParameters, heritageClauses, members } = statement;
    return factory.updateClassDeclaration(
      statement,
      modifiers,
      name,
      typeParameters,
      heritageClauses,
      members,
    );
  }
  // The compiler treats two enums as different types, so the enum becomes an object type with the same values.
  const values = statement.members.map((member) =>
    factory.createPropertySignature(
      [factory.createModifier(ts.SyntaxKind.ReadonlyKeyword)],
      member.name,
      undefined,
      factory.createLiteralTypeNode(member.initializer as ts.NumericLiteral),
    ),
  );
  const declaration = factory.createVariableDeclaration(
    name,
    undefined,
    factory.createTypeLiteralNode(values),
  );
  return factory.createVariableStatement(
    statement.modifiers,
    factory.createVariableDeclarationList([declaration], ts.NodeFlags.Const),
  );
}

function keptExport(statement: ts.ExportDeclaration, current: ReadonlyMap<string, string>): ts.Statement {
  if (statement.moduleSpecifier !== undefined) return statement;
  const elements = exportsOf({ statements: [statement] } as unknown as ts.SourceFile).map((element) => {
    const local = (element.propertyName ?? element.name).text;
    return current.has(local) ? factory.createExportSpecifier(false, `${local}$`, element.name) : element;
  });
  return factory.createExportDeclaration(
    undefined,
    statement.isTypeOnly,
    factory.createNamedExports(elements),
  );
}

function specifier(exported: string | undefined, local: string): ts.ImportSpecifier {
  return factory.createImportSpecifier(
    false,
    exported === undefined ? undefined : factory.createIdentifier(exported),
    factory.createIdentifier(local),
  );
}

function importOf(elements: readonly ts.ImportSpecifier[], module: string): ts.Statement {
  const clause = factory.createImportClause(undefined, undefined, factory.createNamedImports(elements));
  return factory.createImportDeclaration(undefined, clause, factory.createStringLiteral(module));
}
