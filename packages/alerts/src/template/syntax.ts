/** A literal in a template. Integers are bigints, because Go distinguishes them from floats. */
export type Literal = string | number | bigint | boolean;

export type Operand =
  | { readonly kind: "literal"; readonly value: Literal }
  | { readonly kind: "nil" }
  | { readonly kind: "dot" }
  | { readonly kind: "variable"; readonly name: string }
  | { readonly kind: "function"; readonly name: string }
  | { readonly kind: "pipeline"; readonly pipeline: Pipeline }
  | { readonly kind: "field"; readonly of: Operand; readonly name: string };

/** A value, or a function with its arguments. */
export type Command = readonly [first: Operand, ...rest: Operand[]];

/** Commands, each of which gets the value of the one before as its last argument. */
export interface Pipeline {
  /** The variables that the result is assigned to. */
  readonly variables: readonly string[];
  /** True for an assignment to existing variables (`=`), false for a declaration (`:=`). */
  readonly assigns: boolean;
  readonly commands: readonly Command[];
}

/** `if`, `with` and `range`. */
export interface Branch {
  readonly kind: "if" | "range" | "with";
  readonly pipeline: Pipeline;
  readonly body: readonly Node[];
  readonly otherwise: readonly Node[];
}

export type Node =
  | Branch
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "action"; readonly pipeline: Pipeline }
  | { readonly kind: "template"; readonly name: string; readonly pipeline: Pipeline | undefined }
  | { readonly kind: "break" | "continue" };

/** A template's body and the named templates that it defines. */
export interface ParsedTemplate {
  readonly body: readonly Node[];
  readonly defined: ReadonlyMap<string, readonly Node[]>;
}
